// Draws the messages in flight, each as a pill on its link.

/**
 * @typedef {{text: string, note: string, heading?: number}} PillLabel The text in a pill and under
 *   it, and the angle of its arrow in degrees.
 * @typedef {{x: number, y: number, halfWidth: number, halfHeight: number}} Box
 * @typedef {PillLabel & Box & {key: string, kind: string, opacity: number, message?: Message}} Pill
 */

/**
 * A message keeps its element while it moves, so that it can be hovered and focused.
 * @type {Map<string, SVGElement>}
 */
const pills = new Map();
/** @type {(message: Message) => boolean} A dropped message has one until it has faded. */
const hasPill = ({id}) => pills.has(String(id));

let pillScale = 1;
/** The graph shrinks to fit the window, but a small star's pills stay as legible as its streams. */
const findPillScale = () => {
  if (!isSmallStar()) return Math.max(0.6, nodeScale());

  const graph = /** @type {SVGSVGElement} */ (document.querySelector('#svg'));
  const zoom = graph.getScreenCTM()?.a || 1;
  const [wanted, own] = ['streams', 'messages'].map(id =>
    parseFloat(getComputedStyle($(id)).fontSize),
  );
  return Math.max(1, Math.ceil(wanted / zoom) / own);
};

const ARROW_WIDTH = 14;
/** @type {(text: string, heading?: number) => number} */
const pillWidth = (text, heading) =>
  14 + 8.2 * text.length + (heading === undefined ? 0 : ARROW_WIDTH);
const NOTE_HEIGHT = 18;

/**
 * The room for a pill and its note, with a margin.
 * @type {(label: PillLabel) => {halfWidth: number, halfHeight: number}}
 */
const measurePill = ({text, note, heading}) => ({
  halfWidth: (pillScale * (4 + Math.max(pillWidth(text, heading), 7 * note.length))) / 2,
  halfHeight: (pillScale * (26 + (note ? NOTE_HEIGHT : 0))) / 2,
});

/** @type {(pill: Pill) => void} */
const drawPill = ({key, kind, text, note, heading, x, y, opacity, message}) => {
  const look = [kind, text, note, heading, message?.names?.sender].join();
  let pill = pills.get(key);
  if (!pill || pill.dataset.look !== look) {
    const width = pillWidth(text, heading);
    const hasFocus = pill === document.activeElement;
    pill?.remove();
    pill = draw(
      'g',
      {class: kind, id: `message-${key}`, 'data-id': key, 'data-look': look},
      draw('rect', {class: 'hit', x: -width / 2 - 9, y: -21, width: width + 18, height: 42}),
      draw('rect', {class: 'pill', x: -width / 2, y: -11, width, height: 22, rx: 11}),
      draw('text', {x: message ? ARROW_WIDTH / 2 : 0, y: 5}, text),
    );
    if (message)
      pill.append(
        draw('path', {
          class: 'arrow',
          d: 'M8 0L0 -5.5V-1.5H-7V1.5H0V5.5Z',
          transform: `translate(${11 - width / 2} 0) rotate(${heading})`,
        }),
      );
    if (note) pill.append(draw('text', {class: 'numbers', y: 26}, note));
    if (message) makeButton(pill, describeSending(message) + describeMishap(message), null);
    pills.set(key, pill);
    $('messages').append(pill);
    if (hasFocus) pill.focus({preventScroll: true});
  }
  pill.setAttribute(
    'transform',
    `translate(${x} ${y}) scale(${pillScale}) translate(0 ${note ? -NOTE_HEIGHT / 2 : 0})`,
  );
  pill.setAttribute('opacity', String(opacity));
};

/** @type {(message: Message) => string} The class that gives a message its colour. */
const colourOf = ({original, payload}) => (original ? 'again' : payload.length ? 'value' : 'plain');

/** In a larger cluster, offsets and acks under the pills would cover each other. */
const MAX_NODES_WITH_NOTES = 7;

/** @type {(message: Message, isLost: boolean) => PillLabel} */
const labelPill = (message, isLost) => {
  const {from, to, label, names} = message;
  const numbers = message.numbers && withAckFor(clip(message.numbers, 24), names);
  const [[x1, y1], [x2, y2]] = [place(from), place(to)];
  const heading = (Math.atan2(y2 - y1, x2 - x1) * 180) / Math.PI;
  const content = (label === 'ack' && numbers) || label;
  const hasNote = label !== 'ack' && run.nodes <= MAX_NODES_WITH_NOTES;
  return {
    text: [isLost && '\u2715', tagOf(message), content].filter(Boolean).join(' '),
    note: hasNote ? numbers : '',
    heading,
  };
};

/** @type {(a: Box, b: Box) => boolean} */
const overlaps = (a, b) =>
  Math.abs(a.x - b.x) < a.halfWidth + b.halfWidth &&
  Math.abs(a.y - b.y) < a.halfHeight + b.halfHeight;
/** @type {(box: Box, node: number) => boolean} */
const coversNode = ({x, y, halfWidth, halfHeight}, node) => {
  const [nodeX, nodeY] = place(node);
  const gaps = [Math.abs(x - nodeX) - halfWidth, Math.abs(y - nodeY) - halfHeight];
  return Math.hypot(...gaps.map(gap => Math.max(0, gap))) < 58 * nodeScale();
};

/** @type {(box: Box) => boolean} */
const isInPicture = ({x, y, halfWidth}) =>
  Math.abs(x) + halfWidth < ringSize()[0] + 92 && Math.abs(y) < ringSize()[1] + 40;

/** The places along a link that a pill tries, from 0 to 1. */
const SHARES = Array.from({length: 51}, (_, step) => step / 50);
/** The distances from its link that it tries, to the right and to the left. */
const ASIDES = Array.from({length: 17}, (_, step) => 6 + 12 * step).flatMap(aside => [
  aside,
  -aside,
]);

/**
 * Where a message is after this much of its way, from 0 to 1. It makes room for the `others` by
 * moving along its link, and leaves the link only if that is full.
 * @type {(message: Message, label: PillLabel, progress: number, others: Pill[]) => Box}
 */
const findRoom = ({from, to, lateBy}, label, progress, others) => {
  const [[x1, y1], [bendX, bendY], [x2, y2]] = [place(from), bendOf(from, to), place(to)];
  const [length, size] = [Math.hypot(x2 - x1, y2 - y1) || 1, measurePill(label)];
  /** @type {(share: number, aside?: number) => Box} Messages keep to the right. */
  const boxAt = (share, aside = 6) => {
    /** @type {(start: number, bend: number, finish: number) => number} */
    const along = (start, bend, finish) =>
      (1 - share) ** 2 * start + 2 * share * (1 - share) * bend + share ** 2 * finish;
    return {
      ...size,
      x: along(x1, bendX, x2) + (aside * (y1 - y2)) / length,
      y: along(y1, bendY, y2) + (aside * (x2 - x1)) / length,
    };
  };
  const obstacles = isSmallStar() ? allNodes() : [from, to];
  /** @type {(box: Box) => boolean} */
  const isBetweenNodes = box => !obstacles.some(node => coversNode(box, node));

  const way = SHARES.filter(share => isBetweenNodes(boxAt(share)));
  const [first, last] = [way[0] ?? 0.5, way.at(-1) ?? 0.5];
  const wanted = first + (last - first) * progress;
  const nearest = [wanted, ...way].sort((a, b) => Math.abs(a - wanted) - Math.abs(b - wanted));

  // Making room should not look like overtaking.
  const earlier = others.filter(
    ({message}) => !lateBy && message?.from === from && message.to === to && !isDropped(message),
  );
  /** @type {(box: Box) => boolean} */
  const isInOrder = ({x, y}) =>
    earlier.every(other => (x - other.x) * (x2 - x1) + (y - other.y) * (y2 - y1) < 1);
  for (const shares of [nearest.filter(share => isInOrder(boxAt(share))), nearest])
    for (const aside of ASIDES) {
      const room = shares
        .map(share => boxAt(share, aside))
        .find(
          box =>
            !others.some(other => overlaps(box, other)) && isBetweenNodes(box) && isInPicture(box),
        );
      if (room) return room;
    }
  return boxAt(wanted);
};

/** @type {(message: Message) => number} How far along its way a message stops. */
const stopOf = message => {
  const {fate, sent, end} = message;
  if (fate !== 'loss') return fate === 'partition' ? 0.5 : 1;
  return end > sent ? (end - sent) / run.latency : (dropPoints.get(dropKey(message)) ?? 0.35);
};

/**
 * How far along its way a message would be by now. A late one waits halfway, which is also where a
 * copy appears.
 * @type {(message: Message) => number}
 */
const progressOf = ({sent, lateBy = 0}) =>
  Math.max(Math.min(0.5, (t - sent) / run.latency), (t - sent - lateBy) / run.latency);

/** @type {(message: Message) => boolean} Whether it has been dropped, or has run into a cut. */
const isShownDropped = message => {
  const {fate, from, to} = message;
  const hasStopped = progressOf(message) > stopOf(message);
  const isBlocked = hasStopped && (fate !== 'partition' || isCut(from, to));
  return isDropped(message) && (isSettled(message) || isBlocked);
};

/** @type {(message: Message, others: Pill[]) => Pill | undefined} */
const placeMessage = (message, others) => {
  const {id, end, fate, lateBy = 0} = message;
  // A message stays until the step that ends its way has shown it.
  const isEnding = end === t && !isSettled(message);
  const isSubject =
    isEnding || (shownEvent !== null && run.sentences[shownEvent]?.message === message);
  const isGone =
    end < t - run.latency || (fate === 'arrived' && isSettled(message)) || isQueued(message);
  if (!isSent(message) || (isGone && !isSubject)) return undefined;

  const progress = progressOf(message);
  if (message.isCopy && progress < 0.5) return undefined;

  // A dropped message falls and fades.
  const stop = stopOf(message);
  const isLost = isShownDropped(message);
  const fall = isLost && !isSubject ? Math.max(0, progress - stop) / 0.35 : 0;
  if (fall > 1) return undefined;

  const label = labelPill(message, isLost);
  // A central hub's links are too short for a waiting message's note beside another message.
  if (lateBy && progress === 0.5 && isHubCentred()) label.note = '';
  const onLink = others.filter(it => it.message && linkIdOf(it.message) === linkIdOf(message));
  if (onLink.length > 1 && !isSubject) label.note = '';
  const box = findRoom(message, label, Math.min(progress, stop), others);
  const kind = `message ${isLost ? 'lost' : colourOf(message)}${fall ? ' falling' : ''}`;
  return {
    ...label,
    ...box,
    key: String(id),
    kind,
    y: box.y + 30 * fall,
    opacity: 1 - fall,
    message,
  };
};

/** @type {(request: ClientRequest) => Pill[]} A client's request fades beside its node. */
const placeRequest = ({id, t: at, node, value}) => {
  const age = (t - at) / (run.latency * 0.35);
  if (age > 1) return [];

  const label = {text: clip(String(value), 24), note: 'client'};
  const [[x, y], size] = [place(node), measurePill(label)];
  return [
    {
      ...label,
      ...size,
      key: `client-${id}`,
      kind: 'client',
      x: x + (x < -1 ? -1 : 1) * 82 * nodeScale(),
      y,
      opacity: 1 - age * 0.5,
    },
  ];
};

/** @type {(scale: number) => Pill[]} */
const placePills = scale => {
  pillScale = scale;
  const shown = pastRequests().flatMap(placeRequest);
  // Late messages are placed last, so that they make way for those that overtake them.
  for (const message of [...run.messages].sort((a, b) => (a.lateBy ?? 0) - (b.lateBy ?? 0))) {
    const pill = placeMessage(message, shown);
    if (pill) shown.push(pill);
  }
  return shown;
};

/** @type {(shown: Pill[]) => boolean} Fading pills do not count. */
const hasOverlap = shown =>
  shown
    .filter(({message, opacity}) => message && opacity === 1)
    .some((pill, index, all) => all.slice(0, index).some(other => overlaps(pill, other)));

const drawMessages = () => {
  let shown = placePills(findPillScale());
  // A small pill is better than a covered one, which can be neither read nor clicked.
  if (pillScale > 1 && hasOverlap(shown)) shown = placePills(1);
  shown.forEach(drawPill);

  const keys = new Set(shown.map(each => each.key));
  for (const [key, pill] of pills)
    if (!keys.has(key)) {
      pill.remove();
      pills.delete(key);
    }
};
