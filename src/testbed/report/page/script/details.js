// The elements of which the details of a picked message, request, node or item consist.

const paragraph = textContent => element('p', {className: 'small soft', textContent});

// Returns a button that looks like a link.
const textButton = (textContent, onclick) =>
  element('button', {type: 'button', className: 'text', textContent, onclick});
const seekButton = (text, t) => textButton(text, () => seek(t));

// Returns the button that shows the rest of a long list, or hides it.
const moreButton = (count, isOpen, toggle) => {
  const button = textButton(isOpen ? 'fewer' : `and ${count} more`, toggle);
  button.dataset.more = 1;
  button.setAttribute('aria-expanded', isOpen);
  return button;
};

const pickedHeading = (textContent, button = '') =>
  element(
    'div',
    {className: 'pickedhead'},
    element('h3', {textContent, id: 'pickedtitle'}),
    button,
  );

const jsonText = textContent => element('pre', {textContent, id: 'json'});

// Returns what a node has logged after it received this message or request, and before the next one.
// A real node's lines may come a little late.
const logAfter = (node, event) => {
  const isArrival = (kind, i) =>
    (kind === RECEIVE && messages.dest[i] === node) ||
    (kind === REQUEST && requests.node[i] === node);
  const start = eventTimes[event];
  let next = event + 1;
  while (next < eventTimes.length && !isArrival(events.kind[next], events.index[next])) next++;
  const end = Math.max(eventTimes[next] ?? Infinity, start + 2000);
  const lines = notes
    .slice(upperBound(noteTimes, start - 1), upperBound(noteTimes, end))
    .filter(note => note.node === node && note.what === 'log')
    .map(note => note.detail);
  if (!lines.length) return [];
  return [
    paragraph(`${nodeName(node)}\u2019s log after this:`),
    element('pre', {textContent: lines.join('\n'), id: 'log'}),
  ];
};

// Returns a list of the fields of a message, each with its explanation.
const fieldList = fields =>
  element(
    'dl',
    {className: 'fields'},
    ...fields.flatMap(([name, value, explanation]) => [
      element('dt', {textContent: `${name}: ${value}`}),
      element('dd', {textContent: explanation}),
    ]),
  );

// Returns a table in a box that scrolls. Numbers are on the right. A cell is a text, a number or an
// element.
const scrollingTable = (id, columns, rows) => {
  const cell = (tag, content) => {
    const isElement = content instanceof Element;
    const isNumber = !isElement && /^[+\d\u2013]/.test(content);
    return element(tag, {className: isNumber ? 'n' : ''}, content);
  };
  const body = rows.map(cells => element('tr', {}, ...cells.map(content => cell('td', content))));
  const head = element('tr', {}, ...columns.map(content => cell('th', content)));
  [...head.children].forEach((each, k) => {
    each.scope = 'col';
    // A word among numbers, such as "interrupted", is aligned with them.
    const cells = body.map(row => row.children[k]);
    if (cells.some(cell => cell.className)) for (const cell of [each, ...cells]) cell.className = 'n';
  });
  const table = element('table', {id}, element('thead', {}, head), element('tbody', {}, ...body));
  return element('div', {className: 'scroll'}, table);
};
