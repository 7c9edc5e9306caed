// The table "Who has what". While a node is down, a row gives a count, such as "2 of 3", instead of
// a time.

/** How many rows the table has at most, unless more values than that are missing. */
const MAX_ROWS = 8;

/** @type {(item: string | number, label?: string) => HTMLElement} */
const whyButton = (item, label = 'why?') =>
  html('button', {class: 'text', 'data-why': item}, label);
/** @type {(text: string, isMarked?: boolean) => HTMLElement} */
const cell = (text, isMarked) => html('td', isMarked ? {class: 'has'} : {}, text);
/** @type {(name: (Node | string)[], cells: HTMLElement[], result: Node | string) => HTMLElement} */
const tableRow = (name, cells, result) =>
  html('tr', {}, html('th', {}, ...name), ...cells, html('td', {class: 'result'}, result));
/** @type {(at: number) => boolean} Whether what was sent then has had its time to spread. */
const isOverdue = at => t - at > 3 * run.latency || (!DATA.isLive && isAtEnd());

/**
 * The result once every running node has something. While a node is down it is a count, because a
 * time that leaves that node out would look like a speed-up.
 * @type {(ifAllRun: string) => string}
 */
const describeReach = ifAllRun => {
  const running = runningNodes().length;
  return running < run.nodes ? `${running} of ${run.nodes}` : ifAllRun;
};

/** @type {(node: number) => boolean} Whether no read has shown yet what its journal restored. */
const isUnread = node => hasJournals() && !isDown(node) && Boolean(valuesOf(node).isKill);

/** @type {(isPast?: IsPast) => number} The sum of the increments that have been acknowledged. */
const expectedSum = (isPast = hasHappened) =>
  run.requests
    .filter(each => each.confirmed && isPast(each.confirmed))
    .reduce((sum, each) => sum + each.delta, 0);

/** @type {(given: ClientRequest[]) => HTMLElement[]} */
const sumRow = given => {
  const sum = expectedSum();
  const sums = allNodes().map(node =>
    isDown(node)
      ? '\u2013'
      : (valuesOf(node).values[0] ?? (run.isInferred || isUnread(node) ? '?' : 0)),
  );
  const wrong = sums.findIndex(each => typeof each === 'number' && each !== sum);
  const last = given.findLast(each => each.kind === 'add' && hasHappened(each.confirmed));
  const result =
    wrong < 0
      ? sums.includes(sum) && !sums.includes('?')
        ? describeReach('all')
        : ''
      : last && isOverdue(last.t)
        ? whyButton(`n${wrong}`)
        : '';
  return [
    tableRow(
      [`sum ${sum}`],
      sums.map(each => cell(String(each), each === sum)),
      result,
    ),
  ];
};

/** @type {(given: ClientRequest[]) => HTMLElement[]} */
const txnRows = given =>
  given.map(({node, txn, confirmed}, index) =>
    tableRow(
      [`T${index}`],
      [
        cell(`n${node}`),
        cell(
          describeTxn(txn, hasHappened(confirmed)) + (hasHappened(confirmed) ? '' : ' (no reply)'),
        ),
      ],
      whyButton(`T${index}`),
    ),
  );

/**
 * When a node first had a value, if it has by now.
 * @type {(node: number, value: number) => number | undefined}
 */
const firstHad = (node, value) =>
  [...run.values[node].filter(hasHappened), valuesOf(node)].find(each =>
    each.values.includes(value),
  )?.t;

/** @type {(node: number, value: number) => HTMLElement} */
const valueCell = (node, value) => {
  // A node that is down neither has a value nor is missing it.
  if (isDown(node)) return cell('\u2013');
  if (isUnread(node)) return cell('?');
  if (valuesOf(node).values.includes(value)) return cell('\u25cf', true);
  return html('td', {class: 'lacks'}, '\u25cb');
};

/** @typedef {Partial<ClientRequest> & {t: number}} Given A request, or a value of `warm`. */

/** @type {(request: Given) => Node | string} How far its value has spread since. */
const valueResult = ({t: at, value}) => {
  const running = runningNodes();
  if (running.some(isUnread)) return '';

  const item = run.workload === 'kafka' ? `0/${value}` : value;
  if (!running.length || findMissing(value).length) return isOverdue(at) ? whyButton(item) : '';

  const last = Math.max(...running.map(node => firstHad(node, value) ?? at));
  return whyButton(item, describeReach(`all, ${Math.round(last - at)} ms`));
};

/**
 * Picks every missing value, even one of `warm`, and as many of the latest others as there is room for.
 * @type {(given: ClientRequest[]) => Given[]}
 */
const pickValues = given => {
  const held = runningNodes().map(node => new Set(valuesOf(node).values));
  /** @type {(request: Given) => boolean} */
  const isMissing = ({value}) => !held.length || held.some(values => !values.has(value));
  const all = [...run.warmValues.map(value => ({t: 0, value})).filter(isMissing), ...given];

  let surplus = all.length - MAX_ROWS;
  return all.filter(each => isMissing(each) || surplus-- <= 0);
};

/** @type {(picked: Given[], given: ClientRequest[]) => HTMLElement[]} */
const valueRows = (picked, given) =>
  picked.map(request => {
    const {value, offset, confirmed} = request;
    const slot =
      offset !== undefined && hasHappened(confirmed)
        ? [' ', html('small', {}, `offset ${offset}`)]
        : [];
    const cells = allNodes().map(node => valueCell(node, value));
    // A value that is sent twice spreads from its first request on.
    const first = given.find(each => each.value === value) ?? request;
    return tableRow([String(value), ...slot], cells, valueResult(first));
  });

let hasOverdueRow = false;

/** Keeps the first overdue value in view. Once there is none, returns to the newest. */
const scrollTable = () => {
  const names = $('values').querySelector('.names')?.getBoundingClientRect();
  const overdue = $('values').querySelector('tr:has(.lacks):has(button)')?.getBoundingClientRect();
  if (names && overdue) $('values').scrollTop += Math.min(0, overdue.top - names.bottom);
  else if (hasOverdueRow) $('values').scrollTop = 0;
  hasOverdueRow = Boolean(overdue);
};

/** @type {(table: HTMLElement) => void} An item's button keeps the focus. */
const replaceTable = table => {
  const item = document.activeElement?.getAttribute('data-why');
  $('values').replaceChildren(table);
  scrollTable();
  const buttons = [...table.querySelectorAll('button')];
  buttons.find(button => button.dataset.why === item)?.focus({preventScroll: true});
};

const drawTable = () => {
  const given = pastRequests();
  const values = given.filter(isValueRequest);
  const picked = pickValues(values);
  const rows = isTxn()
    ? txnRows(given).slice(-MAX_ROWS)
    : isCounter()
      ? sumRow(given)
      : valueRows(picked, values);
  const omitted = isTxn()
    ? given.length - rows.length
    : values.length - picked.filter(each => each.kind).length;

  const names = isTxn() ? [cell(''), cell('')] : allNodes().map(node => html('th', {}, `n${node}`));
  const note = html('td', {class: 'soft'}, omitted ? `${omitted} not shown` : '');
  const head = isTxn() && !omitted ? [] : [html('tr', {class: 'names'}, cell(''), ...names, note)];
  const table =
    given.length || picked.length
      ? html('table', {}, ...head, ...rows)
      : html('span', {class: 'soft small'}, 'Nothing yet.');
  // A button that is replaced between press and release gets no click.
  if (!table.isEqualNode($('values').firstChild)) replaceTable(table);
  $('polled').hidden = run.isInferred || isTxn();
  $('inferred').hidden = !run.isInferred || isTxn();
};
