// Checks the playground's sentences about messages, requests and faults, and where they appear.

/** The log's items that are only named: by their field, the facts in a sentence and on a pill. */
const NAMED_ITEMS = {
  roll: ['roll', 'roll'],
  founders: ['founders', 'founders'],
  absent: ['absent', 'absent'],
  hello: ['greeting', 'hello'],
  complete: ['verdict journal', 'verdict'],
  admit: ['admission', 'admit?'],
  gaps: ['gaps', 'gaps'],
  ping: ['ping', 'ping'],
  pong: ['pong', 'pong'],
  way_back: ['back', 'route'],
  answers: ['reply client', 'reply'],
  receipt: ['receipt', 'receipt'],
};

const logItemFacts = item => {
  const named = Object.keys(NAMED_ITEMS).find(field => field in item);
  const name = entries => entries.map(each => each.msg ?? (each.found ? 'cluster' : 'joining'));
  const [entries, commands] = [item.append?.entries, item.commands ?? [item.propose ?? []].flat()];

  if (named) return NAMED_ITEMS[named];
  if (item.entry) return [`offset assigned ${item.msg}`, 'offset'];
  if (entries?.length) return [`${entries[1] ? 'entries' : 'entry'} ${name(entries)}`, 'append'];
  if (entries) return [`commit ${item.commit}`, 'commit'];
  if (item.vote) return [`vote term ${item.term}`, 'vote'];
  if (commands.length) return [`append ${name(commands)}`, 'command'];
  if ('ack' in item) return [`ack ${item.ack} slot${item.ack === 1 ? '' : 's'}`, 'ack'];
  return [`question term ${item.term}`, 'term?'];
};

const isHello = ({body}) => body.yours === 0 && !body.values.length;

/** A message's content in a sentence, and its label on a pill. */
const contentFacts = (truth, message) => {
  const [{body}, payload] = [message, truth.payload(message)];
  const short = payload.length > 4 ? `${payload.slice(0, 3)} ${payload.length - 3}` : `${payload}`;

  if (isHello(message)) return ['hello', 'hello'];
  if (body.type === 'census') return ['cluster', 'census'];
  if (body.type === 'sync') return ['digest', 'digest'];
  if (truth.write === 'send' && body.values?.length) {
    const items = body.values.map(logItemFacts);
    return [distinct(items.map(([facts]) => facts)).join(), short || items.at(-1)[1]];
  }
  if (!payload.length) return Array(2).fill(body.missing ? 'gap' : body.probe ? 'probe' : 'ack');

  const name = {add: 'subtotal', txn: 'write', broadcast: 'value'}[truth.write];
  const noun = payload.length > 1 ? `${name}s` : name;
  return [payload.length > 6 ? `${payload.length} ${noun}` : `${noun} ${payload}`, short];
};

const numberFacts = (truth, {body}) => {
  if (truth.write !== 'broadcast' || body.type === 'sync' || isHello({body})) return '';
  return `${body.values?.length ? `offset ${body.offset}` : ''} ack ${body.ack}`;
};

/** Why no ack could have prevented a star's retransmission; empty unless the latency is to blame. */
const haste = (truth, {at, from, to, original}) => {
  if (!truth.isStar || !(original?.at >= 0) || truth.latency <= 100) return '';

  const [timeout, roundTrip] = [at - original.at, 2 * truth.latency];
  if (timeout < roundTrip) return [Math.round(timeout), roundTrip];

  const isAck = ({at, body}) =>
    at >= original.end && body.yours === original.body.incarnation && body.ack >= endOf(original);
  const ack = original.fate === 'arrived' && truth.deltas(to, from).find(isAck);
  const held = ack ? ack.at - original.end : 0;
  const isBlamed = 200 < timeout - held && timeout - held <= roundTrip;
  return isBlamed ? [Math.round(timeout), `${roundTrip} ${Math.round(held)} n${to} ack`] : '';
};

const mishapFacts = ({isCopy, hasCopy, lateBy, fate}) => {
  if (isCopy) return `copy ${lateBy} behind`;
  if (lateBy) return `delays ${lateBy}`;
  return hasCopy ? 'duplicates' : fate === 'loss' ? 'drops' : '';
};

const sendingFacts = (truth, message) => {
  const {from, to, original} = message;
  const [timeout, roundTrip] = haste(truth, message);
  return [
    `n${from} ${original ? 'retransmits' : 'sends'} ${contentFacts(truth, message)[0]} n${to}`,
    numberFacts(truth, message),
    timeout && `${timeout} reply ${roundTrip}`,
    mishapFacts(message),
  ].join(' ');
};

const dropFacts = ({to, fate}) => ({loss: 'dropped', partition: 'cut', down: `n${to} down`})[fate];

/** What the step says about each event of a message. */
const stepFacts = (truth, message) => {
  const {from, to, isCopy, lateBy} = message;
  const [content, label] = contentFacts(truth, message);
  const name = `${isCopy ? `copy n${from}` : `n${from} ${lateBy ? 'late' : ''}`} ${label}`;
  const arrival = isCopy ? `copy ${content} n${from}` : `${content} n${from}`;
  const lateness = lateBy && !isCopy ? `${lateBy} late` : '';
  return {
    // Without a transcript, a loss has a step of its own.
    send: sendingFacts(truth, truth.transcript.length ? message : {...message, fate: ''}),
    recv: `n${to} receives ${arrival} ${lateness} ${numberFacts(truth, message)}`,
    drop: `${name} never n${to} ${dropFacts(message)}`,
    queue: `n${to} down ${name} queued`,
  };
};

/** A step's words, without the reason that the transcript has for it. */
const withoutNote = ({transcript}, {at, words}) => {
  const notes = transcript.filter(line => line.at / 1000 === at).map(line => line.note ?? '');
  const longest = notes.sort((a, b) => b.length - a.length).find(note => words.includes(note));
  return words.replace(longest ?? '', '');
};

/** The events of a message that must have a step, each with its time. */
const findTold = (truth, {at, index, end, endIndex, fate, isCopy, body}) => {
  const hasTranscript = truth.transcript.length > 0;
  if (hasTranscript && truth.write === 'send' && !body.values && body.type !== 'census') return [];

  const hasEnd = fate && endIndex < (truth.firstFinalRead ?? Infinity);
  return [
    !isCopy && index < (truth.firstFinalRead ?? Infinity) && ['send', at],
    hasEnd && fate === 'arrived' && ['recv', end],
    hasEnd && fate !== 'arrived' && !(hasTranscript && fate === 'loss') && ['drop', end],
  ].filter(Boolean);
};

/** The lives that the step about an event of a star's delta names, and the one that its ack is for. */
const findLives = (truth, message, event) => {
  if (!truth.isStar || !['send', 'recv'].includes(event)) return [[], ''];

  // The recording can have a life's last deltas after the next one's start, but not its first reply.
  const {to, index, endIndex, body} = message;
  const isInit = ({message}) => message?.body.type === 'init_ok';
  const findInit = delta =>
    truth.events.findLast(
      it => it.index < delta.index && isInit(it) && it.message.src === delta.src,
    );
  const now = event === 'send' ? index : endIndex;
  const nameSender = delta => truth.life(delta.from, findInit(delta).index, now);

  const owner = truth.messages.find(
    each => each.from === to && each.body.incarnation === body.yours,
  );
  const ackFor = owner && nameSender(owner) !== truth.life(to, now) ? nameSender(owner) : '';
  const ends =
    event === 'send' ? [nameSender(message)] : [truth.life(to, now), nameSender(message)];
  return [[...ends, ackFor].filter(name => /\d[a-z]/.test(name)), ackFor];
};

const ACK_FOR = / for (n\d+[a-z])/;
const readAckFor = text => text.match(ACK_FOR)?.[1] ?? '';
const withoutAckFor = text => text.replace(ACK_FOR, '');

const checkLives = (truth, words, message, event) => {
  const [lives, ackFor] = findLives(truth, message, event);
  expect('life', words.match(/n\d+[a-z]/g) ?? [], lives);
  expect('ack for', readAckFor(words), ackFor);
};

const checkMessageSteps = truth => {
  for (const message of truth.shown) {
    const steps = run.sentences.filter(each => each.message?.id === message.id);
    const facts = stepFacts(truth, message);
    for (const step of steps) {
      const [words, event] = [withoutNote(truth, step), eventOf(step)];
      expectFacts('step', withoutAckFor(words), facts[event]);
      checkLives(truth, words, message, event);
    }

    for (const [event, at] of findTold(truth, message)) {
      const times = steps.filter(step => eventOf(step) === event).map(step => step.at);
      expect('time', [event, message.id, ...times], [event, message.id, at]);
    }
  }
};
const eventOf = ({key}) => key.split(' ')[0];

const txnFacts = (txn, isReply) =>
  txn.map(([kind, key, value]) => `${kind} ${key} ${value ?? (isReply ? 'nothing' : '')}`).join();

const requestFacts = ({to, body: {type, message, msg, delta, txn}}) => {
  if (type === 'add') return `client adds ${delta} n${to}`;
  if (type === 'read' || type === 'poll') return `client reads n${to}`;
  return `client sends n${to} ${txn ? txnFacts(txn) : (message ?? msg)}`;
};

/** What a reply says beyond ok, if anything. */
const replyFacts = ({body: {msg}, reply: {body}}) => {
  if (body.type === 'error') return `error ${body.text}`;
  if (body.type === 'send_ok') return `${msg} offset ${body.offset}`;
  if (body.type === 'txn_ok') return txnFacts(body.txn, true);
  if (body.type === 'poll_ok') return (body.msgs[0] ?? []).map(([, each]) => each).join() || 'no';
  return body.type === 'read_ok' ? `${body.value ?? body.count}` : '';
};

/** The steps that the page words itself if there is no transcript, other than those of messages. */
const findOwnSteps = truth => {
  const requests = truth.requests.filter(({at}) => at >= 0);
  const replies = requests.filter(each => each.reply && replyFacts(each));
  const outages = truth.faults.filter(({nodes}) => nodes);
  const kill = `killed ${truth.hasJournals ? 'but not journal' : ''}`;
  return [
    ...requests.map(each => [each, requestFacts(each)]),
    ...replies.map(each => [each.reply, `n${each.to} replies ${replyFacts(each)}`]),
    ...outages.map(each => [each, `n${each.nodes} ${each.event === 'kill' ? kill : 'restarts'}`]),
  ].sort(([a], [b]) => a.index - b.index);
};

const checkSteps = truth => {
  checkMessageSteps(truth);

  const others = run.sentences.filter(each => !each.message);
  const shown = others.map(({at, words}) => [at, words]);
  if (truth.transcript.length) {
    const lines = truth.transcript.filter(each => each.message === null);
    const isKept = ({at, words, sendsTo}) =>
      sendsTo === undefined || others.some(each => each.at === at / 1000 && each.words === words);
    const recorded = lines.filter(isKept).map(({at, words}) => [at / 1000, words]);
    return expect('transcript', shown, recorded);
  }

  const own = findOwnSteps(truth);
  expect('time', shown.length, own.length);
  for (const [index, [{at}, facts]] of own.entries())
    expectFacts('step', `${shown[index]}`, `${at},${facts}`);
};

/** The list of events, the headline, the clock and the note on a slow network. */
const checkLog = truth => {
  const past = run.sentences.filter(({at}) => at <= t);
  const listed = past.slice(-60).map(({at, words}) => inSeconds(at) + words);
  expect('log', textsOf('#log li:has(time)'), listed);
  expect(
    'log',
    textsOf('#log button').join().replace(/\D/g, ''),
    String(past.length - listed.length || ''),
  );
  expect('headline', $('say').textContent, past.at(-1).words);

  const sent = truth.sent().filter(each => !each.isCopy);
  expectFacts('clock', $('clock').textContent, `${inSeconds(t)} ${sent.length}`);

  const early = sent.find(each => haste(truth, each));
  const [timeout, roundTrip] = early ? haste(truth, early) : [];
  const note = early ? `n${early.from} retransmitted ${timeout} not down ${roundTrip}` : '';
  expectFacts('slow', $('slow').hidden ? '' : $('slowtext').textContent, note);
};
