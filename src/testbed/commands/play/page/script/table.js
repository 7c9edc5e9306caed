// The table "Who has what".

/** @type {(text: string) => string} A node's output stays text. */
const escapeHtml = text => text.replace(/[&<]/g, sign => (sign === '&' ? '&amp;' : '&lt;'));
/** @type {(item: string, label?: string) => string} */
const whyButton = (item, label = 'why?') => `<button class="text" data-why="${item}">${label}</button>`;
/** @type {(at: number) => boolean} */
const isOverdue = at => t - at > 3 * run.latency;

/** The sum of the increments that have been acknowledged so far. */
const expectedSum = () => run.requests.filter(each => each.confirmed <= t).reduce((sum, each) => sum + each.delta, 0);

/** @type {(given: ClientRequest[]) => string[]} */
const sumRow = given => {
  const sum = expectedSum();
  const sums = allNodes().map(node => (isDownAt(node, t) ? '\u2013' : valuesAt(node, t).values[0] ?? (run.isInferred ? '?' : 0)));
  const wrong = sums.findIndex(each => typeof each === 'number' && each !== sum);
  const last = given.findLast(each => each.kind === 'add' && each.confirmed <= t);
  const result = wrong < 0 ? (sums.includes('?') ? '' : 'all') : last && isOverdue(last.t) ? whyButton(`n${wrong}`) : '';
  return [`<tr><th>sum ${sum}${sums.map(each => `<td class="${each === sum ? 'has' : ''}">${each}`).join('')}<td class="result">${result}`];
};

/** @type {(given: ClientRequest[]) => string[]} */
const txnRows = given => given.map(({node, txn, confirmed}, index) =>
  `<tr><th>T${index}<td>n${node}<td>${escapeHtml(describeTxn(txn, confirmed <= t))}${confirmed <= t ? '' : ' (no reply)'}<td class="result">${whyButton(`T${index}`)}`);

/** @type {(node: number, value: number) => number | undefined} When a node first had a value, if it has by now. */
const firstHad = (node, value) => run.values[node].find(each => each.t <= t && each.values.includes(value))?.t;

/** @type {(given: ClientRequest[]) => string[]} */
const valueRows = given => given.filter(isValueRequest).slice(-8).map(({t: at, value, kind, offset, confirmed}) => {
  // A node that is down neither has a value nor is missing it.
  const has = allNodes().map(node => (isDownAt(node, t) ? null : valuesAt(node, t).values.includes(value)));
  const last = Math.max(...allNodes().filter(node => has[node]).map(node => firstHad(node, value) ?? at));
  const item = kind === 'send' ? `0/${value}` : value;
  const result = has.includes(true) && !has.includes(false) ? whyButton(item, `all, ${Math.round(last - at)} ms`) : isOverdue(at) ? whyButton(item) : '';
  const cells = has.map(each => (each === null ? '<td>\u2013' : each ? '<td class="has">\u25cf' : '<td>\u25cb'));
  const slot = Number.isInteger(offset) && confirmed <= t ? ` <small>offset ${offset}</small>` : '';
  return `<tr><th>${value}${slot}${cells.join('')}<td class="result">${result}`;
});

let tableHtml = '';
const drawTable = () => {
  const given = run.requests.filter(each => each.t <= t);
  const rows = isTxn() ? txnRows(given).slice(-8) : isCounter() ? sumRow(given) : valueRows(given);
  const head = isTxn() ? '' : `<tr><td>${allNodes().map(node => `<th>n${node}`).join('')}<td>`;
  const html = given.length ? `<table>${head}${rows.join('')}</table>` : '<span class="soft small">Nothing yet.</span>';
  if (html !== tableHtml) $('values').innerHTML = tableHtml = html;
  $('inferred').hidden = !run.isInferred || isTxn();
};
