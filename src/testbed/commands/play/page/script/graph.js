// Draws the state of the nodes and links, and the messages in flight.

/** @type {Map<string, SVGElement>} A message keeps its element while it moves, so that it can be hovered and focused. */
const pills = new Map();
/** @typedef {{key: string, kind: string, text: string, note?: string, x: number, y: number, opacity: number, message?: Message}} Pill */

/** @type {(pill: Pill) => void} */
const drawPill = ({key, kind, text, note, x, y, opacity, message}) => {
  let pill = pills.get(key);
  if (!pill || pill.dataset.look !== kind + text) {
    const width = 14 + 8.2 * text.length;
    pill?.remove();
    pill = draw('g', {class: kind, id: `message-${key}`, 'data-id': key, 'data-look': kind + text},
      draw('rect', {class: 'hit', x: -width / 2 - 9, y: -21, width: width + 18, height: 42}),
      draw('rect', {class: 'pill', x: -width / 2, y: -11, width, height: 22, rx: 11}), draw('text', {y: 5}, text));
    if (note) pill.append(draw('text', {class: 'numbers', y: 26}, note));
    if (message) makeButton(pill, describeSending(message), null);
    pills.set(key, pill);
    $('messages').append(pill);
  }
  pill.setAttribute('transform', `translate(${x} ${y}) scale(${Math.max(0.6, nodeScale())})`);
  pill.setAttribute('opacity', String(opacity));
};

/** @type {(message: Message) => string} The class that gives a message its colour. */
const colourOf = ({original, payload}) => (original ? 'again' : payload.length ? 'value' : 'plain');

/** In a larger cluster, offsets and acks under the pills would cover each other. */
const MAX_NODES_WITH_NOTES = 9;

/** @type {(message: Message) => {text: string, note: string}} The text in a message's pill, and under it. */
const labelPill = ({label, numbers}) => {
  if (label === 'ack') return {text: clip(numbers || label, 24), note: ''};
  return {text: label, note: run.nodes <= MAX_NODES_WITH_NOTES ? clip(numbers, 24) : ''};
};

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
  const length = Math.hypot(x2 - x1, y2 - y1) || 1;
  const margin = Math.min(0.45, (48 * nodeScale() + 12) / length);
  const share = margin + (1 - 2 * margin) * Math.min(progress, stop);
  /** @type {(start: number, bend: number, finish: number) => number} */
  const along = (start, bend, finish) => (1 - share) ** 2 * start + 2 * share * (1 - share) * bend + share ** 2 * finish;
  // Messages keep to the right of their link, side by side if they were sent together.
  const [sideX, sideY] = [(12 * (y1 - y2)) / length, (12 * (x2 - x1)) / length];
  let [x, y] = [along(x1, bendX, x2) + sideX, along(y1, bendY, y2) + sideY];
  const {text, note} = labelPill(message);
  /** @type {(pill: {text: string, note?: string}) => number} In characters. */
  const widthOf = pill => Math.max(pill.text.length, pill.note?.length ?? 0);
  /** @type {(other: Pill) => boolean} */
  const overlaps = other => Math.abs(y - other.y) < (note || other.note ? 36 : 16) && Math.abs(x - other.x) < 8 + 4 * (widthOf({text, note}) + widthOf(other));
  for (let tries = 0; tries < 6 && others.some(overlaps); tries++) [x, y] = [x + 2 * sideX, y + 2 * sideY];
  const kind = `message ${fall ? 'lost' : colourOf(message)}`;
  return {key: String(message.id), kind, text: (fall ? '\u2715 ' : '') + text, note, x, y: y + 30 * fall, opacity: 1 - fall, message};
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
    shown.push({key: `client-${index}`, kind: 'client', text: clip(String(value), 24), x: x + (x < -1 ? -1 : 1) * (70 - 30 * age) * nodeScale(), y, opacity: 1 - age * 0.5});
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
  return [0, 1, 2].map(row => last.slice(row * perRow, (row + 1) * perRow).join(' ')).map(row => clip(row, 14));
};

/** @type {(a: number, b: number) => boolean} Whether the nodes are expected to use a link. */
const isMainLink = (a, b) => {
  if (b === SERVICE) return true;
  return hasHub ? a === 0 : run.topology?.has(linkId(a, b)) ?? !run.service;
};

const drawLinks = () => {
  for (const link of $('links').children) {
    const [a, b] = endsOf(link);
    const isUsed = (run.used.get(link.id) ?? Infinity) <= t;
    link.classList.toggle('cut', isCutAt(a, b, t));
    link.classList.toggle('armed', isArmedAt(link.id, t));
    link.classList.toggle('used', isUsed);
    // hubcast's leaves fall back on their other links. Any other program's appear once it uses them.
    link.classList.toggle(isHubcast ? 'spare' : 'absent', !isMainLink(a, b) && !isUsed);
  }
};

const drawNodes = () => {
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
    // Elsewhere, the node's "heal" button shows this.
    if (isSaved && hasCutLink(node, t) && isCutOff(node, t)) status.push('cut off');
    $(`status-${node}`).querySelectorAll('text').forEach((text, row) => setText(text, status[row] ?? ''));
    if (isSaved) continue;
    setText($(`kill-${node}`).children[1], isDownAt(node, t) ? 'start' : 'kill');
    setText($(`cut-${node}`).children[1], isCutOff(node, t) ? 'heal' : 'cut');
  }
};
