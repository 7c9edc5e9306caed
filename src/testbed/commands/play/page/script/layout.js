// Places the nodes, their buttons and their links. The origin is the centre of the graph.

const narrowScreen = matchMedia('(max-width: 600px)');
const nodeScale = () => Math.min(1, (narrowScreen.matches ? 8 : 9) / (run.nodes + 3));
/**
 * On the ring, a node's outer side is free of links. But a big or narrow ring leaves no room for a
 * hub's messages. A star is laid out as one even before it has used all its links.
 */
const isHubCentred = () =>
  run.streams
    ? run.nodes > 3 && run.streams.links.every(([low]) => low === 0)
    : isHubcast && run.nodes > 7;

/** @type {number[][]} The position of each node. */
let places = [];
/** @type {(node: number) => number[]} */
const place = node => places[node] ?? [0, 0];

/**
 * Spreads the nodes on a ring that fills these half-extents.
 * @type {(width: number, height: number) => number[][]}
 */
const arrange = (width, height) => {
  const count = run.nodes - Number(isHubCentred());
  const turn = isHubCentred() ? 0.5 : count % 2 ? 0 : -0.5;
  const angles = Array.from({length: count}, (_, index) => (2 * Math.PI * (index + turn)) / count);
  const points = angles.map(angle => [Math.sin(angle), -Math.cos(angle)]);
  const [maxX, maxY] = [0, 1].map(axis =>
    Math.max(0.1, ...points.map(point => Math.abs(point[axis]))),
  );
  const ring = points.map(([x, y]) => [(x * width) / maxX, (y * height) / maxY]);
  return isHubCentred() ? [[0, 0], ...ring] : ring;
};

/**
 * The control point of a link's curve. A link between two leaves bends around the hub.
 * @type {(a: number, b: number) => number[]}
 */
const bendOf = (a, b) => {
  const [[x1, y1], [x2, y2]] = [place(Math.min(a, b)), place(Math.max(a, b))];
  const [x, y, length] = [(x1 + x2) / 2, (y1 + y2) / 2, Math.hypot(x2 - x1, y2 - y1) || 1];
  const [normalX, normalY] = [(y1 - y2) / length, (x2 - x1) / length];
  const distance = x * normalX + y * normalY;
  const detour =
    isHubCentred() && a && b && a !== b && Math.max(a, b) < SERVICE
      ? Math.max(0, 85 * nodeScale() - Math.abs(distance)) * (distance > 1 ? 2 : -2)
      : 0;
  return [x + normalX * detour, y + normalY * detour];
};

/**
 * How far a node's buttons move outwards, if links pass above and below it.
 * @type {(node: number) => number}
 */
const shiftOf = node =>
  run.nodes > 5 && Math.abs(place(node)[1]) < 40 ? 45 * Math.sign(place(node)[0]) : 0;

/** @type {(link: Element) => [number, number]} */
const endsOf = link => /** @type {[number, number]} */ (link.id.split('-').slice(1).map(Number));

/**
 * Links are easy to hit, so several can lie under the pointer.
 * @type {(event: MouseEvent) => [number, number] | undefined}
 */
const findNearestLink = ({clientX, clientY}) => {
  const paths = /** @type {SVGPathElement[]} */ (
    document.elementsFromPoint(clientX, clientY).filter(each => each.matches('.link .hit'))
  );
  /** @type {(path: SVGPathElement) => number} */
  const distanceTo = path =>
    Math.min(
      ...Array.from({length: 200}, (_, step) => {
        const {x, y} = path
          .getPointAtLength((path.getTotalLength() * step) / 200)
          .matrixTransform(path.getScreenCTM() ?? undefined);
        return Math.hypot(x - clientX, y - clientY);
      }),
    );
  const link = paths.sort((a, b) => distanceTo(a) - distanceTo(b))[0]?.parentElement;
  return link ? endsOf(link) : undefined;
};

/** @type {(a: number, b: number) => void} */
const addLink = (a, b) => {
  const d = `M${place(a)}Q${bendOf(a, b)} ${place(b)}`;
  const link = draw('g', {class: 'link', id: linkId(a, b)}, draw('path', {class: 'line', d}));
  if (b !== SERVICE && !isSaved) {
    link.append(draw('path', {class: 'hit', d}));
    // A click by the keyboard has no `detail`, and no pointer.
    makeButton(link, describeLink(a, b), event =>
      pressLink(...((event.detail && findNearestLink(event)) || [a, b])),
    );
  }
  // The hub's links come last, so they are on top.
  $('links').prepend(link);
};

/** The height of a node's row of buttons. */
const TOOL_ROW = isSaved ? 0 : 32;
/** A simulated star's status labels its ring, so it lies between the node and its buttons. */
const [STATUS_OFFSET, TOOL_OFFSET] = DATA.program === 'star' ? [0, 27] : [TOOL_ROW, 0];
/** The room above and below the ring for buttons and status, of which recordings have two lines. */
const ringMargin = () => ((isSaved ? 104 : 91) + TOOL_ROW) * nodeScale();
const ringTop = () => Math.min(...places.map(([, y]) => y)) - ringMargin();
/**
 * The extra height for a central hub's buttons. In a small cluster, they fit between the leaves'
 * buttons.
 */
const hubRow = () => (isSaved || run.nodes <= 5 ? 0 : 40);

/** @type {(node: number) => string} */
const transformOf = node => `translate(${place(node).join(' ')}) scale(${nodeScale()})`;
/**
 * A node's buttons and status face outwards, away from the links.
 * @type {(node: number) => boolean}
 */
const isLow = node => place(node)[1] > 1;

/** @type {(node: number) => void} */
const addNode = node => {
  const transform = transformOf(node);
  const group = draw(
    'g',
    {class: 'node', id: `node-${node}`, transform},
    draw('circle', {class: 'body', r: 48}),
    newRing(),
    draw('text', {class: 'name', y: -20}, `n${node}`),
    ...[-3, 12, 27].map(y => draw('text', {class: 'has', y})),
    draw('g', {class: 'role'}, draw('rect', {y: -58, height: 20, rx: 10}), draw('text', {y: -43})),
  );
  $('nodes').append(group);
  // Messages pass close above a central hub.
  const top = node === 0 && isHubCentred() ? -102 : -68 - STATUS_OFFSET;
  const rows = isLow(node) ? [76 + STATUS_OFFSET, 95 + STATUS_OFFSET] : [top, top - 20];
  $('labels').append(
    draw(
      'g',
      {class: 'status', id: `status-${node}`, transform},
      ...rows.map(y => draw('text', {x: shiftOf(node), y})),
    ),
  );
  if (!isSaved) addButtons(node, group);
};

/**
 * Makes a node clickable, and puts its buttons beside it.
 * @type {(node: number, group: SVGElement) => void}
 */
const addButtons = (node, group) => {
  const transform = transformOf(node);
  makeButton(group, `${clickAction()[0]}${node < 10 ? ` (key ${node})` : ''}`, () =>
    giveValue(node),
  );
  /** @type {[string, string, () => unknown][]} */
  const tools = [
    ['kill', `kill or restart n${node}`, () => toggleNode(node)],
    ['cut', `cut n${node} off, or heal its links`, () => toggleLinks(node)],
  ];
  // Broadcast nodes show their values anyway.
  if (run.workload !== 'broadcast')
    tools.push(['read', `read from n${node}`, () => readFrom(node)]);
  // Links leave a central hub in every direction, so its buttons get a row above the ring.
  const isCentral = node === 0 && isHubCentred();
  const toolsY = isCentral
    ? ringTop() / nodeScale() - hubRow() + 20
    : isLow(node)
      ? 74 + TOOL_OFFSET
      : -78 - TOOL_OFFSET;
  if (isCentral)
    $('labels').append(
      draw(
        'g',
        {class: 'node', transform},
        draw('text', {class: 'name', x: -29 * tools.length - 20, y: toolsY + 6}, 'n0'),
      ),
    );
  for (const [index, [name, title, action]] of tools.entries()) {
    const offset = `translate(${shiftOf(node) + (index - (tools.length - 1) / 2) * 57} ${toolsY})`;
    const tool = draw(
      'g',
      {class: 'tool', id: `${name}-${node}`, transform: `${transform} ${offset}`},
      draw('rect', {x: -27, y: -17, width: 54, height: 34, rx: 7}),
      draw('text', {y: 5}, name),
    );
    $('nodes').append(makeButton(tool, title, action));
  }
};

/** @type {() => number[]} The half-extents of the ring. The star's leaves room for its streams. */
const ringSize = () => {
  if (narrowScreen.matches) return [140, run.nodes > 3 ? 190 : 130];
  if (isSmallStar()) return [165, 160];
  if (isStar()) return [250, run.nodes === 4 ? 195 : run.nodes === 5 ? 132 : 210];
  return [310, run.nodes > 7 ? 210 : run.nodes > 4 ? 130 : 105];
};

/** What the layout was made for. */
let layout = '';
const layOut = () => {
  const cluster = [run.nodes, run.workload, run.service, narrowScreen.matches];
  const wanted = [...cluster, isStar(), isSmallStar(), isHubCentred()].join();
  if (wanted === layout) return;
  layout = wanted;

  const [width, height] = ringSize();
  places = arrange(width, height);
  const top = ringTop() - (isHubCentred() ? hubRow() * nodeScale() : 0);
  const bottom = Math.max(...places.map(([, y]) => y)) + ringMargin();
  const side = width + 92 + Math.max(...allNodes().map(shiftOf));
  $('svg').setAttribute('viewBox', `${-side} ${top} ${2 * side} ${bottom - top}`);
  for (const id of ['links', 'nodes', 'labels']) $(id).replaceChildren();
  for (const a of allNodes()) for (const b of allServers().slice(a + 1)) addLink(a, b);
  allNodes().forEach(addNode);
  if (run.service)
    $('nodes').append(
      draw(
        'g',
        {id: 'service', class: 'node'},
        draw('circle', {class: 'body', r: 38}),
        draw('text', {y: 5}, run.service),
      ),
    );
  $('streams').hidden = !isStar() || run.nodes === 1;
  $('streams').classList.toggle('single', !isSmallStar());
  $('legend').dataset.shows = [
    isStar() ? 'star' : DATA.program,
    run.workload === 'kafka' ? 'log' : 'gossip',
  ].join(' ');
};
