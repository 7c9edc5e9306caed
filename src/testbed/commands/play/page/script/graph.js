// Draws the nodes, their links and the messages in flight. The origin is the centre of the graph.

const narrowScreen = matchMedia('(max-width: 600px)');
const nodeScale = () => Math.min(1, (narrowScreen.matches ? 8 : 9) / (run.nodes + 3));
const isHubCentred = () => hasHub() && run.nodes > 3;

/** @type {number[][]} The position of each node. */
let places = [];
/** @type {(node: number) => number[]} */
const place = node => places[node] ?? [0, 0];

/** @type {(width: number, height: number) => number[][]} Spreads the nodes on a ring that fills these half-extents. */
const arrange = (width, height) => {
  const count = run.nodes - Number(isHubCentred());
  const turn = isHubCentred() || count === 2 ? 0.5 : 0;
  const angles = Array.from({length: count}, (_, index) => (2 * Math.PI * (index + turn)) / count);
  const points = angles.map(angle => [Math.sin(angle), -Math.cos(angle)]);
  const [maxX, maxY] = [0, 1].map(axis => Math.max(0.1, ...points.map(point => Math.abs(point[axis]))));
  const ring = points.map(([x, y]) => [(x * width) / maxX, (y * height) / maxY]);
  return isHubCentred() ? [[0, 0], ...ring] : ring;
};

/**
 * The control point of a link's curve. A link between two leaves bends around the hub.
 * @type {(a: number, b: number) => number[]}
 */
const bendOf = (a, b) => {
  const [[x1, y1], [x2, y2]] = [place(Math.min(a, b)), place(Math.max(a, b))];
  const [x, y, length] = [(x1 + x2) / 2, (y1 + y2) / 2, Math.hypot(x2 - x1, y2 - y1)];
  const [normalX, normalY] = [(y1 - y2) / length, (x2 - x1) / length];
  const distance = x * normalX + y * normalY;
  const detour = isHubCentred() && a && b ? Math.max(0, 85 * nodeScale() - Math.abs(distance)) * (distance > 1 ? 2 : -2) : 0;
  return [x + normalX * detour, y + normalY * detour];
};

/** @type {(node: number) => void} */
const addNode = node => {
  const [x, y] = place(node);
  const transform = `translate(${x} ${y}) scale(${nodeScale()})`;
  // The buttons face outwards, and the status inwards.
  const isLow = y > 1;
  const group = draw('g', {class: 'node', id: `node-${node}`, transform},
    draw('circle', {class: 'body', r: 48}), draw('text', {class: 'name', y: -16}, `n${node}`),
    ...[3, 20, 36].map(y => draw('text', {class: 'has', y})),
    draw('g', {class: 'role'}, draw('rect', {y: -58, height: 20, rx: 10}), draw('text', {y: -43})));
  $('nodes').append(makeButton(group, `n${node}: ${clickAction()[0]}${node < 10 ? ` (key ${node})` : ''}`, () => giveValue(node)));
  $('labels').append(draw('g', {class: 'status', id: `status-${node}`, transform}, ...(isLow ? [-66, -84] : [67, 85]).map(y => draw('text', {y}))));
  /** @type {[string, string, () => unknown][]} */
  const tools = [['kill', `kill or restart n${node}`, () => toggleNode(node)], ['cut', `cut n${node} off, or heal its links`, () => toggleLinks(node)]];
  // Broadcast nodes show their values anyway.
  if (run.workload !== 'broadcast') tools.push(['read', `read from n${node}`, () => readFrom(node)]);
  for (const [index, [name, title, action]] of tools.entries()) {
    const offset = `translate(${(index - (tools.length - 1) / 2) * 57} ${isLow ? 70 : -78})`;
    const tool = draw('g', {class: 'tool', id: `${name}-${node}`, transform: `${transform} ${offset}`},
      draw('rect', {x: -27, y: -17, width: 54, height: 34, rx: 7}), draw('text', {y: 5}, name));
    $('nodes').append(makeButton(tool, title, action));
  }
};

let layout = '';
const layOut = () => {
  const wanted = [run.nodes, run.workload, run.service, narrowScreen.matches].join();
  if (layout === wanted) return;
  layout = wanted;
  const [width, height] = narrowScreen.matches ? [140, run.nodes > 3 ? 190 : 130] : [280, run.nodes > 7 ? 210 : 135];
  places = arrange(width, height);
  const heights = places.map(([, y]) => y);
  const [top, bottom] = [Math.min(...heights) - 98, Math.max(...heights) + 92];
  $('svg').setAttribute('viewBox', `${-width - 88} ${top} ${2 * width + 176} ${bottom - top}`);
  for (const id of ['links', 'nodes', 'labels']) $(id).replaceChildren();
  for (const a of allNodes())
    for (const b of allNodes().slice(a + 1)) {
      const d = `M${place(a)}Q${bendOf(a, b)} ${place(b)}`;
      const group = draw('g', {class: hasHub() && a > 0 ? 'link spare' : 'link', id: `link-${a}-${b}`}, draw('path', {class: 'line', d}), draw('path', {class: 'hit', d}));
      // The hub's links come last, so they are on top.
      $('links').prepend(makeButton(group, `cut or heal the link between n${a} and n${b}`, () => toggleLink(a, b)));
    }
  allNodes().forEach(addNode);
  if (run.service) $('nodes').append(draw('g', {id: 'service', class: 'node'}, draw('circle', {class: 'body', r: 38}), draw('text', {y: 5}, run.service)));
  $('legend').dataset.shows = [DATA.program, run.workload === 'kafka' ? 'log' : 'gossip'].join(' ');
};

/** @type {Map<string, SVGElement>} A message keeps its element while it moves, so that it can be hovered and focused. */
const pills = new Map();
/** @typedef {{key: string, kind: string, text: string, x: number, y: number, opacity: number, message?: Message}} Pill */

/** @type {(pill: Pill) => void} */
const drawPill = ({key, kind, text, x, y, opacity, message}) => {
  let pill = pills.get(key);
  if (!pill || pill.dataset.look !== kind + text) {
    const width = 14 + 8.2 * text.length;
    pill?.remove();
    pill = draw('g', {class: kind, id: `message-${key}`, 'data-id': key, 'data-look': kind + text},
      draw('rect', {class: 'hit', x: -width / 2 - 9, y: -21, width: width + 18, height: 42}),
      draw('rect', {class: 'pill', x: -width / 2, y: -11, width, height: 22, rx: 11}), draw('text', {y: 5}, text));
    if (message) makeButton(pill, describeSending(message), null);
    pills.set(key, pill);
    $('messages').append(pill);
  }
  pill.setAttribute('transform', `translate(${x} ${y}) scale(${Math.max(0.6, nodeScale())})`);
  pill.setAttribute('opacity', String(opacity));
};

/** @type {(message: Message) => string} The class that gives a message its colour. */
const colourOf = ({original, payload}) => (original ? 'again' : payload.length ? 'value' : 'plain');

/** @type {(message: Message, others: Pill[]) => Pill | undefined} */
const placeMessage = (message, others) => {
  const {from, to, sent, end, fate} = message;
  if (sent > t || end < t - run.latency || (fate === 'arrived' && t >= end) || isQueuedAt(message, t)) return undefined;
  const progress = (t - sent) / run.latency;
  let stop = fate === 'partition' ? 0.5 : 1;
  if (fate === 'loss') stop = end > sent ? (end - sent) / run.latency : (dropPoints.get(dropKey(message)) ?? 0.35);
  // A dropped message falls and fades.
  const fall = isDropped(message) ? Math.max(0, progress - stop) / 0.35 : 0;
  if (fall > 1) return undefined;
  const [[x1, y1], [bendX, bendY], [x2, y2]] = [place(from), bendOf(from, to), place(to)];
  const length = Math.hypot(x2 - x1, y2 - y1);
  const margin = Math.min(0.45, (48 * nodeScale() + 12) / length);
  const share = margin + (1 - 2 * margin) * Math.min(progress, stop);
  /** @type {(start: number, bend: number, finish: number) => number} */
  const along = (start, bend, finish) => (1 - share) ** 2 * start + 2 * share * (1 - share) * bend + share ** 2 * finish;
  // Messages keep to the right of their link, side by side if they were sent together.
  const [sideX, sideY] = [(12 * (y1 - y2)) / length, (12 * (x2 - x1)) / length];
  let [x, y] = [along(x1, bendX, x2) + sideX, along(y1, bendY, y2) + sideY];
  /** @type {(other: Pill) => boolean} */
  const overlaps = other => Math.abs(y - other.y) < 16 && Math.abs(x - other.x) < 8 + 4 * (message.label.length + other.text.length);
  for (let tries = 0; tries < 6 && others.some(overlaps); tries++) [x, y] = [x + 2 * sideX, y + 2 * sideY];
  const kind = `message ${fall ? 'lost' : colourOf(message)}`;
  return {key: String(message.id), kind, text: (fall ? '\u2715 ' : '') + message.label, x, y: y + 30 * fall, opacity: 1 - fall, message};
};

const drawMessages = () => {
  /** @type {Pill[]} */
  const shown = [];
  for (const message of run.messages) {
    const pill = placeMessage(message, shown);
    if (pill) shown.push(pill);
  }
  // A client's request slides into its node.
  for (const [index, {t: at, node, value}] of run.requests.entries()) {
    const age = (t - at) / (run.latency * 0.35);
    if (age < 0 || age > 1) continue;
    const [x, y] = place(node);
    shown.push({key: `client-${index}`, kind: 'client', text: String(value), x: x + (x < -1 ? -1 : 1) * (70 - 30 * age) * nodeScale(), y, opacity: 1 - age * 0.5});
  }
  shown.forEach(drawPill);
  const keys = new Set(shown.map(each => each.key));
  for (const [key, pill] of pills)
    if (!keys.has(key)) {
      pill.remove();
      pills.delete(key);
    }
};

/** @type {(node: number) => string[]} The three lines of text inside a node. */
const contentsOf = node => {
  if (isDownAt(node, t)) return ['down', '', ''];
  const {values} = valuesAt(node, t);
  if (isCounter()) return ['', String(values[0] ?? ''), ''];
  const hasOffsets = isHubcast && run.workload === 'kafka';
  const items = hasOffsets ? values.map((value, offset) => `${offset}:${value}`) : values;
  const perRow = hasOffsets || isTxn() ? 2 : 3;
  // The third row is narrower, because the node is round.
  const last = items.slice(1 - 3 * perRow);
  return [0, 1, 2].map(row => last.slice(row * perRow, (row + 1) * perRow).join(' '));
};

const drawNodes = () => {
  for (const link of $('links').children) {
    const [a, b] = link.id.split('-').slice(1).map(Number);
    link.classList.toggle('cut', isCutAt(a, b, t));
    link.classList.toggle('used', (run.used.get(link.id) ?? Infinity) <= t);
  }
  for (const [node, {role, status}] of findNodeStates().entries()) {
    const [group, {t: since, values}, contents] = [$(`node-${node}`), valuesAt(node, t), contentsOf(node)];
    group.classList.toggle('down', isDownAt(node, t));
    group.classList.toggle('counter', isCounter());
    group.classList.toggle('new', values.length > 0 && since >= 0 && t - since < run.latency * 0.5);
    group.querySelectorAll('.has').forEach((text, row) => setText(text, contents[row]));
    const [box, label] = group.querySelectorAll('.role > *');
    const width = role ? 20 + 7.6 * role.length : 0;
    box.setAttribute('x', String(-width / 2));
    box.setAttribute('width', String(width));
    setText(label, role);
    $(`status-${node}`).querySelectorAll('text').forEach((text, row) => setText(text, status[row] ?? ''));
    setText($(`kill-${node}`).children[1], isDownAt(node, t) ? 'start' : 'kill');
    setText($(`cut-${node}`).children[1], hasCutLink(node, t) ? 'heal' : 'cut');
  }
};
