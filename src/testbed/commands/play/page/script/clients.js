// ---- The clients ----

const signed = number => (number < 0 ? String(number) : `+${number}`);
const inWords = (txn, isAnswer) => txn.map(([kind, key, value]) => (kind === 'w' ? `w ${key} ${value}` : isAnswer ? `r ${key}: ${value ?? 'nothing'}` : `r ${key}`)).join(', ');
// For each type of request: what it gives to the node, and the sentence about it.
const REQUESTS = {
  broadcast: (body, node) => [body.message, `a client gives n${node} the value ${body.message}`],
  send: (body, node) => [body.msg, `a client sends n${node} the message ${body.msg}`],
  add: (body, node) => [signed(body.delta), `a client adds ${body.delta} at n${node}`],
  txn: (body, node) => [inWords(body.txn), `a client sends n${node} the transaction ${inWords(body.txn)}`],
  read: (_, node) => ['?', `a client reads from n${node}`],
  poll: (_, node) => ['?', `a client reads the log from n${node}`],
};
const addRequest = (run, at, client, node, body) => {
  // The ninth client of a node reads for "why?".
  if (!REQUESTS[body.type] || client >= 8 * run.nodes) return;
  run.fed[node] = at;
  const [value, words] = REQUESTS[body.type](body, node);
  const request = {t: at, node, value, kind: body.type, delta: body.delta ?? 0, txn: body.txn};
  run.requests.push(request);
  inferValues(run, at, node, body);
  run.waiting.set(`${client} ${body.msg_id}`, request);
  tell(run, at, node, words);
};
/**
 * Credits a node with the clients' values that appear in a message to it, if nobody polls the nodes.
 * @param {object} run
 * @param {number} at
 * @param {number} node
 * @param {object} body
 */
const inferValues = (run, at, node, {msg_id, in_reply_to, ...body}) => {
  if (!run.isInferred || node === SERVICE) return;
  const numbers = new Set(JSON.stringify(body).match(/(?<!\w)-?\d+/g)?.map(Number));
  const known = valuesAt(node, at, run).values;
  const added = run.requests.filter(each => /^(broadcast|send)$/.test(each.kind) && numbers.has(each.value) && !known.includes(each.value));
  if (added.length) run.values[node].push({t: at, values: [...new Set([...known, ...added.map(each => each.value)])]});
};
// A reply is told if it says more than ok.
const addReply = (run, at, client, node, body) => {
  // Each read shows what the node has now.
  if (Number.isInteger(body.value)) run.values[node].push({t: at, values: [body.value]});
  const request = run.waiting.get(`${client} ${body.in_reply_to}`);
  if (!request) return;
  run.waiting.delete(`${client} ${body.in_reply_to}`);
  if (body.type === 'error') return tell(run, at, node, `n${node} answers with an error: ${body.text ?? body.code}`);
  request.confirmed = at;
  if (body.txn) {
    request.txn = body.txn;
    const known = new Map(valuesAt(node, at, run).values.map(each => String(each).split('=')));
    for (const [, key, value] of body.txn) if (value !== null) known.set(String(key), value);
    run.values[node].push({t: at, values: [...known].map(each => each.join('='))});
    tell(run, at, node, `n${node} answers: ${inWords(body.txn, true)}`);
  }
  if (body.value !== undefined) tell(run, at, node, `n${node} answers: ${body.value}`);
  if (body.messages) tell(run, at, node, `n${node} answers: ${body.messages.join(' ') || 'no value'}`);
  if (body.msgs) tell(run, at, node, `n${node} answers: ${Object.values(body.msgs).flat().map(each => each[1]).join(' ') || 'no message'}`);
  if (body.offset !== undefined) tell(run, at, node, `n${node} answers: it has the offset ${body.offset}`);
};
// The page describes the events itself if the testbed has not.
const tell = (run, at, node, words) => run.isTold || run.sentences.push([at, node, words]);
