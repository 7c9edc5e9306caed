// Reads the lines of the run: those of messages.jsonl, and those of the nodes' logs.
//
// An event, a message, a request, a node or a cut is an index. Each of its properties has an array.
// All times have the unit microseconds, and begin with the run.

// The kinds of events.
const EVENTS = 'send recv drop request reply cut heal kill start pause resume'.split(' ');
const [SEND, RECEIVE, DROP, REQUEST, REPLY, CUT, HEAL, KILL, START, PAUSE, RESUME] = EVENTS.keys();

// The kinds of messages between nodes.
const KIND_NAMES = ['delta', 'ack', 'retransmission', 'other message', 'gap report', 'digest'];
const [DELTA, ACK, RETRANSMISSION, OTHER, HOLE_REPORT, DIGEST] = KIND_NAMES.keys();

const table = names => Object.fromEntries(names.split(' ').map(name => [name, []]));
const addRow = (table, row) => {
  for (const name in table) table[name].push(row[name]);
};

const events = table('t kind index line'); // An arrival or a drop keeps its line.
// `repeats` is how many of a delta's items were sent before.
const messages = table('id text body src dest kind type items repeats');
// `reply` is the message that matches the request, and `answer` the text of any reply.
const requests = table('text answer reply id node client type value shown isDelayed');
const dequeued = new Set(lines.filter(({event}) => event === 'dequeue').map(({id}) => id));
const recordedCuts = [];
const nodeChanges = []; // {kind, nodes, hasJournals} of each kill, start, pause and resume
const logEvents = []; // {t, node, what, peer, detail}; `what` is `log` for a line without an event
let hasNodeLogs = false; // whether the logs show which neighbours a node suspects
const messageTypes = []; // of another program
// The mistakes that the replay can show: [time, text, message or -1, request or -1, item]. The item
// has the story that leads to the mistake, if there is one.
const mistakes = [];

// An item is what the nodes exchange, such as a value or a record. An item that is not an integer
// has a number, and `itemTexts` has its text.
const isNumbered = !data.has_integers;
const itemTexts = [];
const itemNumbers = new Map();
let hasPackets = false; // whether some items are packets of the replicated log
const clip = (text, length = 80) => (text.length > length ? text.slice(0, length) + ' ...' : text);
const numberItem = item => {
  const text = typeof item === 'string' ? item : JSON.stringify(item);
  if (!itemNumbers.has(text)) {
    hasPackets ||= Number.isInteger(item?.to);
    itemNumbers.set(text, itemTexts.length);
    itemTexts.push(clip(text));
  }
  return itemNumbers.get(text);
};

// A line of messages.jsonl is a number. The testbed has found out which messages of another program
// carry which items.
let lineCount = 0;
const messagesByLine = new Map();
const itemsByLine = new Map();
if (isForeign)
  for (const [item, lines] of unpackList(data.carriers))
    for (const line of lines) {
      if (!itemsByLine.has(line)) itemsByLine.set(line, []);
      itemsByLine.get(line).push(isNumbered ? numberItem(item) : Number(item));
    }
const serverIndices = new Map(data.names.map((name, index) => [name, index]));
const messageIndices = new Map(); // by the id in the recording
const waiting = new Map(); // the requests without an answer, by client and msg_id
const streamEnds = new Map(); // by sender, receiver and incarnation of the sender
const killCounts = data.names.map(() => 0); // by node

const addEvent = (t, kind, index, line) => addRow(events, {t, kind, index, line});

// Adds a message from a client, to a client, or between two servers. `text` is its JSON text.
const addMessage = (t, id, {src, dest, body}, text) => {
  // All servers except the nodes are services.
  for (const name of [src, dest])
    if (!isClient(name) && !serverIndices.has(name))
      serverIndices.set(name, data.names.push(name) - 1);
  // A node can write a client's name into `src`.
  if (isClient(src) && (isClient(dest) || typeof body.type !== 'string')) return;
  if (isClient(src)) return addRequest(t, src, dest, body, text, dequeued.has(id));
  if (isClient(dest)) return addReply(t, src, dest, body, text);
  const values = body.values ?? [];
  const ownItems = () => (isNumbered ? values.map(numberItem) : values);
  const items = isForeign ? (itemsByLine.get(lineCount) ?? []) : ownItems();
  const index = messages.id.length;
  const incarnation = isStar ? killCounts[serverIndices.get(src)] : body.epoch;
  const repeats = isForeign ? 0 : countRepeats(body, `${src} ${dest} ${incarnation}`);
  messagesByLine.set(lineCount, index);
  messageIndices.set(id, index);
  addEvent(t, SEND, index);
  addRow(messages, {
    id,
    text,
    body,
    src: serverIndices.get(src),
    dest: serverIndices.get(dest),
    kind: isForeign ? OTHER : kindOf(body, repeats),
    type: isForeign ? typeIndex(body.type) : 0,
    items,
    repeats,
  });
  const isOld = ([node, request]) => node === dest && request === body.in_reply_to;
  if (src !== 'seq-kv' || !data.old_answers.some(isOld)) return;
  // If the node reuses a msg_id, the stale answer is the last one with that ID.
  const item = `${dest}:read`;
  const earlier = mistakes.findIndex(
    each => each[4] === item && messages.body[each[2]].in_reply_to === body.in_reply_to,
  );
  if (earlier >= 0) mistakes.splice(earlier, 1);
  const mistake = `seq-kv answers ${dest} with an old state: ${JSON.stringify(body)}`;
  mistakes.push([t, mistake, index, -1, item]);
};

/**
 * Advances a stream past a delta, and returns how many of its items were sent before. Each
 * incarnation of a node begins new streams.
 * @type {(body: {type: string, offset: number, values?: unknown[]}, stream: string) => number}
 */
const countRepeats = ({type, offset, values = []}, stream) => {
  if (type !== 'delta') return 0;
  const before = streamEnds.get(stream) ?? 0;
  streamEnds.set(stream, Math.max(before, offset + values.length));
  return Math.max(0, Math.min(values.length, before - offset));
};

// A delta without new items is a retransmission.
const kindOf = ({type, missing, values = []}, repeats) => {
  if (type === 'sync') return DIGEST;
  if (type === 'ack') return missing ? HOLE_REPORT : ACK;
  if (type !== 'delta') return OTHER;
  // The star has only one message type.
  if (isStar && !values.length) return ACK;
  return repeats === values.length ? RETRANSMISSION : DELTA;
};

const typeName = type => (typeof type === 'string' ? clip(type) : 'no type');
const typeIndex = type => {
  const name = typeName(type);
  if (!messageTypes.includes(name)) messageTypes.push(name);
  return messageTypes.indexOf(name);
};

const addRequest = (t, src, dest, {type, msg_id: id, message, element}, text, isDelayed) => {
  const index = requests.id.length;
  waiting.set(src + ' ' + JSON.stringify(id), index);
  addEvent(t, REQUEST, index);
  const value = [message, element].find(Number.isInteger) ?? -1;
  const [client, node] = [+src.slice(1), serverIndices.get(dest)];
  addRow(requests, {text, answer: '', id, node, client, type, value, shown: -1, isDelayed});
};

const unusableReplies = new Set(unpackList(data.unusable_replies).map(([client, t]) => `c${client} ${t}`));

// The recording replaces all fields of a long reply with a count. Its text must show that. If the
// client found no list, the count is the node's own.
const addReply = (t, src, dest, body, recorded) => {
  const {type, in_reply_to: id, count, ...others} = body;
  const hasList = /^(read|poll|txn)_ok$/.test(typeName(type)) && !unusableReplies.has(`${dest} ${t}`);
  const isShortened = data.long_field && hasList && Number.isInteger(count) && !Object.keys(others).length;
  const gap = () => `"${data.long_field}":\u2039${plural(count, 'item')}, not shown\u203A`;
  const text = isShortened ? recorded.replace(`"count":${count}`, gap) : recorded;
  if (!Number.isInteger(id)) return addUselessReply(t, src, dest, text);
  const request = waiting.get(dest + ' ' + id);
  if (!waiting.delete(dest + ' ' + id)) return;
  requests.answer[request] = text;
  requests.reply[request] = {src, dest, type, code: body.code, value: body.value};
  if (isShortened && !isNumbered) requests.shown[request] = count;
  addEvent(t, REPLY, request);
};

// The first reply without `in_reply_to` to each type of request is a mistake. The client still
// waits.
const addUselessReply = (t, src, dest, text) => {
  const request = requests.client.lastIndexOf(+dest.slice(1));
  if (waiting.get(dest + ' ' + JSON.stringify(requests.id[request])) !== request) return;
  requests.answer[request] = text;
  const isKnown = mistakes.some(each => requests.type[each[3]] === requests.type[request]);
  const mistake = `${src} answers ${dest} without an integer in_reply_to: ${clip(text, 120)}`;
  if (!isKnown) mistakes.push([t, mistake, -1, request]);
};

// A line of a log, such as `n3 t=8.496123 level=warn event=suspect peer=n0 unacked=12`. Other programs
// write any text.
const LOG_LINE = /^(\S+) t=([\d.]+) ?(.*)$/;
const LOG_EVENT = /^level=(\w+) event=(\S+)(?: peer=(\S+))?(?: (.*))?$/;
const addLogLine = line => {
  const [, name, seconds, text] = line.match(LOG_LINE) ?? [];
  const [, level, what, peer, detail = ''] = text?.match(LOG_EVENT) ?? [];
  const [t, node] = [Math.round(seconds * 1e6), serverIndices.get(name)];
  if (what === 'init') hasNodeLogs = !isStar;
  else if (!what && text) logEvents.push({t, node, what: 'log', peer: -1, detail: clip(text, 200)});
  // The other events of the level `debug` are visible in the messages.
  else if (what && (level !== 'debug' || what === 'from-the-past'))
    logEvents.push({t, node, what, peer: serverIndices.get(peer) ?? -1, detail: clip(detail)});
};

const addLine = line => {
  if (typeof line === 'string') return addLogLine(line);
  const {t, event, id, message, kind, src_dest: pairs, nodes, journals: hasJournals, text} = line;
  if (event === 'kill') for (const node of nodes) killCounts[node]++;
  if (event === 'send') addMessage(t, id, message, text.slice(text.indexOf('"message":') + 10, -1));
  else if (event === 'recv' || event === 'drop') {
    if (messageIndices.has(id)) addEvent(t, EVENTS.indexOf(event), messageIndices.get(id), line);
  } else if (event === 'cut') addEvent(t, CUT, recordedCuts.push({kind, pairs}) - 1);
  else if (event === 'heal') addEvent(t, HEAL, recordedCuts.length - 1);
  else if (nodes) addEvent(t, EVENTS.indexOf(event), nodeChanges.push({kind, nodes, hasJournals}) - 1);
  lineCount++;
};
lines.forEach(addLine);
