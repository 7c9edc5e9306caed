// The clients' requests and the nodes' replies.

/**
 * @typedef {object} ClientRequest
 * @property {number} t
 * @property {number} node
 * @property {string} kind
 * @property {any} value What it gives the node.
 * @property {number} delta
 * @property {any[]} txn
 * @property {number} confirmed When the node acknowledged it; `Infinity` until then.
 * @property {number} [offset]
 */

/** @type {(txn: any[], isReply?: boolean) => string} */
const describeTxn = (txn, isReply) =>
  txn.map(([kind, key, value]) => (kind === 'w' ? `w ${key} ${value}` : isReply ? `r ${key}: ${value ?? 'nothing'}` : `r ${key}`)).join(', ');

/**
 * For each type of request, its label and its sentence.
 * @type {Record<string, (body: any, node: number) => [any, string]>}
 */
const REQUESTS = {
  broadcast: (body, node) => [body.message, `a client sends n${node} the value ${body.message}`],
  send: (body, node) => [body.msg, `a client sends n${node} the message ${body.msg}`],
  add: (body, node) => [body.delta < 0 ? String(body.delta) : `+${body.delta}`, `a client adds ${body.delta} at n${node}`],
  txn: (body, node) => [describeTxn(body.txn), `a client sends n${node} the transaction ${describeTxn(body.txn)}`],
  read: (_, node) => ['?', `a client reads from n${node}`],
  poll: (_, node) => ['?', `a client reads the log from n${node}`],
};

/** @type {(request: ClientRequest) => boolean} */
const isValueRequest = ({kind}) => kind === 'broadcast' || kind === 'send';

/** @type {(at: number, client: number, node: number, body: any) => void} */
const addRequest = (at, client, node, body) => {
  // Each node's ninth client reads for "why?".
  if (!REQUESTS[body.type] || client >= 8 * run.nodes) return;
  run.lastInput[node] = at;
  const [value, words] = REQUESTS[body.type](body, node);
  const request = {t: at, node, value, kind: body.type, delta: body.delta ?? 0, txn: body.txn, confirmed: Infinity};
  run.requests.push(request);
  inferValues(at, node, body);
  run.waiting.set(`${client} ${body.msg_id}`, request);
  tell(at, words);
};

/**
 * Credits a node with the clients' values that appear in a message to it, if nobody polls the nodes.
 * @type {(at: number, node: number, body: object) => void}
 */
const inferValues = (at, node, body) => {
  if (!run.isInferred || node === SERVICE) return;
  const content = JSON.stringify({...body, msg_id: undefined, in_reply_to: undefined});
  const numbers = new Set(content.match(/(?<!\w)-?\d+/g)?.map(Number));
  const known = valuesAt(node, at).values;
  const added = run.requests.filter(each => isValueRequest(each) && numbers.has(each.value) && !known.includes(each.value));
  if (added.length) run.values[node].push({t: at, values: [...new Set([...known, ...added.map(each => each.value)])]});
};

/**
 * A reply gets a sentence only if it says more than ok.
 * @type {(at: number, client: number, node: number, body: any) => void}
 */
const addReply = (at, client, node, body) => {
  if (Number.isInteger(body.value)) run.values[node].push({t: at, values: [body.value]});
  const request = run.waiting.get(`${client} ${body.in_reply_to}`);
  if (!request) return;
  run.waiting.delete(`${client} ${body.in_reply_to}`);
  if (body.type === 'error') {
    tell(at, `n${node} replies with an error: ${body.text ?? body.code}`);
    return;
  }
  [request.confirmed, request.offset] = [at, body.offset];
  if (body.txn) {
    request.txn = body.txn;
    const known = new Map(valuesAt(node, at).values.map(each => /** @type {[string, string]} */ (String(each).split('='))));
    for (const [, key, value] of body.txn) if (value !== null) known.set(String(key), value);
    run.values[node].push({t: at, values: [...known].map(each => each.join('='))});
    tell(at, `n${node} replies: ${describeTxn(body.txn, true)}`);
  }
  if (body.value !== undefined) tell(at, `n${node} replies: ${body.value}`);
  if (body.messages) tell(at, `n${node} replies: ${body.messages.join(' ') || 'no values'}`);
  if (body.msgs) tell(at, `n${node} replies: ${Object.values(body.msgs).flat().map(each => each[1]).join(' ') || 'no messages'}`);
  if (body.offset !== undefined) tell(at, `n${node} replies that ${request.value} has offset ${body.offset}`);
};
