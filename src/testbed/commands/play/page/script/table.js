let tableText = '';
const whyButton = (item, word) => `<button data-why="${item}">${word}</button>`;
const isLate = (at, time) => time - at > 3 * run.latency;
// The rows of the table: for a counter its sum, and otherwise what the clients gave to the nodes.
const sumRow = (given, nodes) => {
  const additions = given.filter(each => each.kind === 'add' && each.confirmed <= t);
  const sum = additions.reduce((all, each) => all + each.delta, 0);
  const sums = nodes.map(node => (isDownAt(node, t) ? '\u2013' : valuesAt(node, t).values[0] ?? (run.isInferred ? '?' : 0)));
  const wrong = nodes.find(node => !isDownAt(node, t) && sums[node] !== sum && sums[node] !== '?');
  const result = wrong === undefined ? (sums.includes('?') ? '<td>' : '<td class="all">all') : isLate(additions.at(-1)?.t, t) ? `<td>${whyButton(`n${wrong}`, 'why?')}` : '<td>';
  return [`<tr><th>sum ${sum}${sums.map(each => `<td class="${each === sum ? 'has' : ''}">${each}`).join('')}${result}`];
};
// What a node answers stays text.
const inHtml = text => text.replace(/[&<]/g, sign => (sign === '&' ? '&amp;' : '&lt;'));
const txnRows = given =>
  given.map((each, index) => `<tr><th>T${index}<td>n${each.node}<td>${inHtml(inWords(each.txn, each.confirmed <= t))}${each.confirmed <= t ? '' : ' (no answer)'}<td>${whyButton(`T${index}`, 'why?')}`).slice(-8);
const valueRows = (given, nodes) =>
  given.filter(each => /^(broadcast|send)$/.test(each.kind)).slice(-8).map(({t: at, value, kind}) => {
    const times = nodes.map(node => run.values[node].find(each => each.t <= t && each.values.includes(value))?.t);
    // A node that is down has nothing, and lacks nothing.
    const has = nodes.map(node => (isDownAt(node, t) ? null : valuesAt(node, t).values.includes(value)));
    const hasAll = has.includes(true) && !has.includes(false);
    const last = Math.max(...times.filter((_, node) => has[node]));
    const item = kind === 'send' ? `0/${value}` : value;
    const result = hasAll ? `<td class="all">${whyButton(item, `all, ${Math.round(last - at)} ms`)}` : isLate(at, t) ? `<td>${whyButton(item, 'why?')}` : '<td>';
    return `<tr><th>${value}${has.map(has => (has === null ? '<td>\u2013' : has ? '<td class="has">\u25cf' : '<td>\u25cb')).join('')}${result}`;
  });
const drawTable = () => {
  const given = run.requests.filter(each => each.t <= t);
  const nodes = [...Array(run.nodes).keys()];
  const isTxn = run.workload.startsWith('txn');
  const rows = isTxn ? txnRows(given) : isCounter() ? sumRow(given, nodes) : valueRows(given, nodes);
  const head = isTxn ? '' : `<tr><th>${nodes.map(node => `<th>n${node}`).join('')}`;
  const text = given.length ? `<table>${head}${rows.join('')}</table>` : `<span class="soft">Nothing yet. Click a node to ${giftOf()[0].replace('n#', 'it').replace('at it', 'there')}.</span>`;
  $('inferred').hidden = !run.isInferred || isTxn;
  if (text !== tableText) $('values').innerHTML = tableText = text;
};
