// The details of a picked request.

const REQUEST_MEANINGS = {
  broadcast: 'It adds a value, which must reach all nodes.',
  read: isNumbered ? 'It requests the current value.' : 'It requests all values that the node has.',
  write: 'It sets the value of a key.',
  cas: 'It changes the value of a key, if that is the expected one.',
  init: 'It contains the name of the node, and those of all nodes.',
  topology: 'It suggests neighbours.' + (isHubcast ? ' hubcast ignores them.' : ''),
  stats: 'It requests the counters of the node\u2019s links.',
  add: 'It adds a value.',
  echo: 'It requests a reply with the same content.',
  generate: 'It requests an id that no other request gets.',
  send: 'It appends a message to the log of a key.',
  poll: 'It requests the messages of some logs, from these offsets on.',
  commit_offsets: 'It states up to which offsets the client has processed the logs.',
  list_committed_offsets: 'It requests the highest offsets that clients have committed.',
  txn: 'It contains several operations, which the node executes together.',
};

const requestDetails = i => {
  const [type, client, node] = [
    requests.type[i],
    'c' + requests.client[i],
    nodeName(requests.node[i]),
  ];
  const fields = [
    ['src', client, 'The client. It sends all its requests to this node, one after the other.'],
    ['dest', node, 'The node that must reply.'],
    ['type', type, REQUEST_MEANINGS[type] ?? 'Another request.'],
    ['msg_id', requests.id[i], 'The reply contains this number as in_reply_to.'],
  ];
  const isAdd = type === ADD_REQUEST;
  if (isAdd) {
    const name = type === 'add' ? 'element' : 'message';
    fields.push([name, requests.value[i], 'The value that must reach all nodes.']);
  }
  const timeout = timeouts[i] ? ` The client gave up at ${formatSeconds(timeouts[i])}.` : '';
  const parts = [
    pickedHeading(`Client ${client}: ${type}`, seekButton('go there', requestTimes[i])),
    paragraph(`Sent at ${formatSeconds(requestTimes[i])}. ${describeOutcome(i)}${timeout}`),
    jsonText([requests.text[i], requests.answer[i]].join('\n').trim()),
    ...logAfter(requests.node[i], requestEvents[i]),
    fieldList(fields),
  ];
  if (isAdd) {
    const item = requests.value[i];
    const button = element('button', {type: 'button', textContent: `Follow ${ITEM} ${item}`});
    button.onclick = () => pickItem(item);
    button.style.marginTop = '10px';
    parts.push(button);
  }
  return parts;
};

const describeOutcome = i => {
  if (replyTimes[i] < Infinity) {
    const shown = requests.shown[i] >= 0 ? ` with ${plural(requests.shown[i], ITEM)}` : '';
    return `The reply came after ${formatMillis(replyTimes[i] - requestTimes[i])}${shown}.`;
  }
  return requests.answer[i]
    ? 'The reply has no integer in_reply_to, so the client still waits.'
    : 'This report has no reply with its msg_id as in_reply_to.';
};
