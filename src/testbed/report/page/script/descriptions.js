// Sentences about the events of the run, with the words of `./run.sh trace`.

const withArticle = text => (/^(?!eu|one|uni|us[ae]|uu)[aeiou]/i.test(text) ? 'an ' : 'a ') + text;

const describeMessage = i => {
  const hasItems = [DELTA, RETRANSMISSION].includes(messages.kind[i]);
  const items = hasItems ? ` with ${plural(messages.items[i].length, ITEM)}` : '';
  return kindName(i) + items + (isProbe(i) && isSegment(i) ? ' (probe)' : '');
};

// Returns the reason for which the destination of a message does not receive it.
const describeDrop = event => {
  const {why, t} = events.line[event];
  if (why === 'loss') return 'the network loses it';
  if (why === 'partition') return 'the link is cut';
  const dest = messages.dest[events.index[event]];
  const state = absenceAt(dest, t)?.isDown === false ? 'paused' : 'down';
  return `${nodeName(dest)} is ${state}, and ten messages wait for it already`;
};

const NODE_VERBS = {
  [KILL]: ['crashes', 'crash'],
  [START]: ['restarts', 'restart'],
  [PAUSE]: ['is paused', 'are paused'],
  [RESUME]: ['resumes', 'resume'],
};
const nameVictims = nodes => {
  if (nodes.length === nodeCount) return 'all nodes';
  return nodes.length > 4 ? plural(nodes.length, 'node') : nodes.map(nodeName).join(', ') || 'no node';
};
const describeNodes = (nodes, kind) => `${nameVictims(nodes)} ${NODE_VERBS[kind][nodes.length > 1 ? 1 : 0]}`;

const describeRequest = i => {
  const [client, node] = ['c' + requests.client[i], nodeName(requests.node[i])];
  return requests.type[i] === ADD_REQUEST
    ? `${client} sends ${node} the ${ITEM} ${requests.value[i]}`
    : `${client} sends ${node} a request: ${requests.type[i]}`;
};

const describeReply = i => {
  const {src, dest, type, code, value} = requests.reply[i];
  const sum = data.sums && Number.isSafeInteger(value) ? `, the sum ${value}` : '';
  const name = typeName(type) + (Number.isInteger(code) ? ` ${code}` : '') + sum;
  const shown = requests.shown[i] >= 0 ? `, ${plural(requests.shown[i], ITEM)}` : '';
  return `${src} replies to ${dest}: ${name}${shown}${timeouts[i] ? ', too late' : ''}`;
};

const describeEvent = event => {
  const [kind, i] = [events.kind[event], events.index[event]];
  if (kind === REQUEST) return describeRequest(i);
  if (kind === REPLY) return describeReply(i);
  if (kind === CUT) return `a partition begins: ${cuts[i].kind}`;
  if (kind === HEAL) return 'all cuts end';
  if (kind >= KILL) return describeNodes(nodeChanges[i].nodes, kind);
  const [src, dest] = [nodeName(messages.src[i]), nodeName(messages.dest[i])];
  const message = withArticle(describeMessage(i));
  if (kind === SEND) return `${src} sends ${dest} ${message}`;
  if (kind === DROP) return `${dest} does not receive ${message} from ${src}: ${describeDrop(event)}`;
  const delay = hasWaited(event) ? `, which waited until ${dest} was back` : '';
  return `${dest} receives ${message} from ${src}${delay}`;
};
