// ---- The picture ----

// In a narrow window the picture is small, so what it shows is larger.
const zoom = matchMedia('(max-width: 500px)').matches ? 1.4 : 1;
// More than nine nodes have to shrink to fit on the circle.
const nodeScale = () => (run.nodes > 9 ? 12 / (run.nodes + 2) : zoom);
const radius = () => 50 * nodeScale();
const place = node => {
  if (node === SERVICE) return [380, 312];
  const angle = (2 * Math.PI * node) / run.nodes - Math.PI / 2;
  return [380 + 225 * Math.cos(angle), 312 + 225 * Math.sin(angle)];
};
const lanesWidth = zoom > 1 ? 380 : 760;
let layout;
if (zoom > 1) $('svg').setAttribute('viewBox', '32 -36 696 680');
const layOut = () => {
  const wanted = run.nodes + run.workload + run.service;
  if (layout === wanted) return;
  layout = wanted;
  $('lanes').setAttribute('viewBox', `0 0 ${lanesWidth} ${(run.nodes + (run.service ? 1 : 0)) * 22 + 4}`);
  for (const id of ['links', 'nodes']) $(id).replaceChildren();
  for (let a = 0; a < run.nodes; a++)
    for (let b = a + 1; b < run.nodes; b++) {
      const [[x1, y1], [x2, y2]] = [place(a), place(b)];
      const group = draw('g', {class: 'link', id: `link-${a}-${b}`}, draw('line', {class: 'line', x1, y1, x2, y2}), draw('line', {class: 'hit', x1, y1, x2, y2}));
      $('links').append(makeButton(group, `cut or heal the link between n${a} and n${b}`, () => toggleLink(a, b)));
    }
  for (let node = 0; node < run.nodes; node++) {
    const [x, y] = place(node);
    const group = draw('g', {class: 'node', id: `node-${node}`, transform: `translate(${x} ${y}) scale(${nodeScale()})`},
      draw('circle', {class: 'body', r: 50}), draw('text', {class: 'name', y: -18}, `n${node}`),
      ...[2, 20, 37].map(y => draw('text', {class: 'has', y})));
    $('nodes').append(makeButton(group, `${giftOf()[0].replace('#', node)} (key ${node})`, () => giveValue(node)));
    const [dx, dy] = [(x - 380) / 225, (y - 312) / 225];
    const tools = [
      ['kill', `kill n${node}, or start it again`, 'M0 -7V-1M-4 -4.5A6 6 0 1 0 4 -4.5', () => toggleNode(node), -0.42],
      ['cut', `cut n${node} off, or heal its links`, 'M-7 0H-3M3 0H7M-1 -6L1 6', () => toggleLinks(node), 0.42],
    ];
    // The page shows the values of a set anyway.
    if (run.workload !== 'broadcast') tools.push(['read', `read from n${node}`, 'M-3 -3A3 3 0 1 1 0 1V3M0 6V6.2', () => readFrom(node), 0]);
    for (const [name, title, sign, action, turn] of tools) {
      const [cos, sin] = [Math.cos(turn), Math.sin(turn)];
      const [tx, ty] = [x + (dx * cos - dy * sin) * 72 * nodeScale(), y + (dx * sin + dy * cos) * 72 * nodeScale()];
      const tool = draw('g', {class: 'tool', id: `${name}-${node}`, transform: `translate(${tx} ${ty}) scale(${nodeScale()})`}, draw('circle', {r: 13}), draw('path', {d: sign}));
      $('nodes').append(makeButton(tool, title, action));
    }
  }
};

// The service is in the middle.
const drawService = () => {
  layOut();
  if (run.service && !$('service'))
    $('nodes').append(draw('g', {id: 'service', class: 'node', transform: `translate(380 312) scale(${zoom})`}, draw('circle', {class: 'body', r: 40}), draw('text', {y: 5}, run.service)));
};

// A message keeps its element while it moves, so that the mouse can be over it.
const pills = new Map();
const drawPill = (shown, key, className, text, title, [x, y, opacity]) => {
  const known = `${className} ${text}`;
  let pill = pills.get(key);
  if (pill?.known !== known) {
    const width = 14 + 8.2 * String(text).length;
    pill?.remove();
    pill = draw('g', {class: className},
      draw('rect', {class: 'hit', x: -width / 2 - 9, y: -21, width: width + 18, height: 42}),
      draw('rect', {class: 'pill', x: -width / 2, y: -11, width, height: 22, rx: 11}), draw('text', {y: 5}, text));
    if (className.startsWith('message') && !className.endsWith('lost')) makeButton(pill, title, null);
    pill.known = known;
    pill.dataset.id = key;
    pill.id = `message-${key}`;
    pills.set(key, pill);
    $('messages').append(pill);
  }
  pill.setAttribute('transform', `translate(${x} ${y}) scale(${nodeScale()})`);
  pill.setAttribute('opacity', opacity);
  shown.add(key);
};

const drawMessages = () => {
  const [shown, taken] = [new Set(), []];
  for (const message of run.messages) {
    const {from, to, sent, end, fate} = message;
    if (sent > t || end < t - run.latency) continue;
    let progress = (t - sent) / run.latency;
    let stop = 1;
    if (fate === 'loss') stop = end > sent ? (end - sent) / run.latency : (lossPlaces.get(`${from},${to},${Math.floor(sent)}`) ?? 0.35);
    else if (fate === 'partition') stop = 0.5;
    else if (fate === 'arrived' && t >= end) continue;
    const over = fate === 'arrived' ? 0 : progress - stop;
    if (fate && fate !== 'arrived' && over > 0.35) continue;
    progress = Math.min(progress, stop);
    const [[x1, y1], [x2, y2]] = [place(from), place(to)];
    const length = Math.hypot(x2 - x1, y2 - y1);
    const [dx, dy] = [(x2 - x1) / length, (y2 - y1) / length];
    const way = radius() + 12 + (length - 2 * radius() - 24) * progress;
    // On the right side of the line. Messages that were sent together fly side by side.
    let [x, y] = [x1 + dx * way - dy * 12, y1 + dy * way + dx * 12];
    while (taken.some(([otherX, otherY]) => Math.hypot(x - otherX, y - otherY) < 16 * zoom)) [x, y] = [x - dy * 24 * zoom, y + dx * 24 * zoom];
    taken.push([x, y]);
    const isLost = fate && fate !== 'arrived' && over > 0;
    const kind = Math.max(from, to) === SERVICE ? 'service' : 'message';
    drawPill(shown, message.id, `${kind}${message.hasValues ? ' value' : ''}${isLost ? ' lost' : ''}`, (isLost ? '\u2715 ' : '') + message.label,
      `lose this message from n${from} to n${to}: ${JSON.stringify(message.body)}`, [x, y + (isLost ? over * 90 : 0), isLost ? 1 - over / 0.35 : 1]);
  }
  // A client's value falls into its node.
  const time = run.latency * 0.35;
  for (const {t: at, node, value} of run.requests) {
    const age = (t - at) / time;
    if (age < 0 || age > 1) continue;
    const [x, y] = place(node);
    const far = radius() + 60 * (1 - age);
    drawPill(shown, `client ${at}`, 'client', value, 'from a client', [x + ((x - 380) / 225) * far, y + ((y - 312) / 225) * far, 1 - age * 0.5]);
  }
  for (const [key, pill] of pills)
    if (!shown.has(key)) {
      pill.remove();
      pills.delete(key);
    }
};

const drawNodes = () => {
  const cuts = cutsAt(t);
  for (const link of $('links').children) {
    const [a, b] = link.id.split('-').slice(1).map(Number);
    link.classList.toggle('cut', cuts.includes(`${a},${b}`) || cuts.includes(`${b},${a}`));
    link.classList.toggle('used', run.used.get(a * SERVICE + b) <= t);
  }
  for (let node = 0; node < run.nodes; node++) {
    const [group, {t: since, values}] = [$(`node-${node}`), valuesAt(node, t)];
    const isDown = isDownAt(node, t);
    group.classList.toggle('down', isDown);
    group.classList.toggle('new', values.length > 0 && t - since < run.latency * 0.5);
    group.querySelectorAll('.has')[1].classList.toggle('sum', isCounter());
    const rows = isCounter() ? ['', values[0] ?? '', ''] : [0, 1, 2].map(row => values.slice(-9).slice(row * 3, row * 3 + 3).join(' '));
    const texts = isDown ? ['down', '', ''] : rows;
    group.querySelectorAll('.has').forEach((text, row) => { if (text.textContent !== texts[row]) text.textContent = texts[row]; });
  }
};
