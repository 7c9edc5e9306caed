// The picture of the tree: the root in the middle, hubs around it, and leaves outside. The nodes of
// another program form a ring, with their hub or the services that they use inside.

// The position of each node, from -1 to 1 in both directions, and the distance between two leaves.
const positions = Array.from({length: serverCount}, () => [0, 0]);
const placeNode = (node, slot, slots, radius) => {
  const angle = (slot / slots - 0.25) * 2 * Math.PI;
  positions[node] = [Math.cos(angle) * radius, Math.sin(angle) * radius];
};
const placeRing = () => {
  const serviceCount = serverCount - nodeCount;
  for (let node = 0; node < serverCount; node++)
    if (isService(node))
      placeNode(node, node - nodeCount, serviceCount, serviceCount > 1 ? 0.3 : 0);
    else placeNode(node, node, nodeCount, serverCount > 1 ? 0.8 : 0);
  return (2 * Math.PI * 0.8) / nodeCount;
};
/** @returns {number} */
const placeStar = () => {
  const leaves = [...data.names.keys()].filter(node => node !== centre);
  leaves.forEach((leaf, slot) => placeNode(leaf, slot, leaves.length, 0.8));
  return (2 * Math.PI * 0.8) / leaves.length;
};
const placeTree = () => {
  const hubs = childrenOf(root).filter(node => childrenOf(node).length);
  const leaves = childrenOf(root).filter(node => !childrenOf(node).length);
  const slots = serverCount - 1 - hubs.length || 1;
  let slot = 0;
  for (const leaf of leaves) placeNode(leaf, slot++, slots, 0.84);
  for (const hub of hubs) {
    placeNode(hub, slot + (childrenOf(hub).length - 1) / 2, slots, 0.44);
    for (const leaf of childrenOf(hub)) placeNode(leaf, slot++, slots, 0.84);
  }
  return (2 * Math.PI * 0.84) / slots;
};
const leafDistance = hasTree ? placeTree() : centre >= 0 ? placeStar() : placeRing();

// The present picture: its canvas and size, the time, the positions, and the picked item's
// arrivals.
let tree = {radius: 10, x: () => 0, y: () => 0};
// The messages and requests that react to a click: {x, y, message or request}.
let treeMarks = [];

const drawTree = () => {
  const [c, width, height] = prepareCanvas($('tree'));
  const isNarrow = width < 480;
  const head = isNarrow ? 20 : 0; // On a telephone, the texts in the corners need room above the tree.
  // In a talk the star is 300 pixels wide, with room for texts of 16 pixels around it.
  const scale = isTalk
    ? Math.max(150, 150 / (0.84 + 0.36 * leafDistance))
    : Math.min(width, height - 2 * head) / 2 - 12;
  const maxRadius = isTalk
    ? Math.min(24, leafDistance * scale * 0.36)
    : Math.min(20, leafDistance * scale * 0.3, scale * 0.09);
  const radius = Math.max(1.5, maxRadius);
  const radiusOf = node => radius * (isHub(node) ? 1.3 : 1);
  const pickedArrivals = state.item === null ? null : (arrivals.get(state.item) ?? []);
  // A step of a trace is drawn just before its message arrives, but tells of the arrival.
  const step = sentences[state.sentence];
  const toldTime = step && shownTimeOf(step) === state.t ? step[0] : state.t;
  tree = {
    c,
    width,
    height,
    isNarrow,
    t: state.t,
    radius,
    radiusOf,
    rim: node => radiusOf(node) + 2,
    x: node => width / 2 + positions[node][0] * scale,
    y: node => height / 2 + head + positions[node][1] * scale,
    markSize: isTalk ? (radius < 14 ? 5 : 7) : Math.max(2.5, Math.min(5, radius * 0.34)),
    cut: cutAt(state.t),
    // The first arrivals of the picked item until now; null if none is picked.
    arrived: pickedArrivals && pickedArrivals.filter(([, t]) => t <= toldTime),
    // The arrival by which each node holds it now, if any.
    held: memories.map((_, node) => arrivalAt(node, state.item, toldTime)),
  };
  treeMarks = [];
  drawEdges();
  drawBackupLinks();
  drawSuspectLinks();
  drawNodes();
  drawTreeMessages();
  if (isTalk && hasQueues) drawWaitingItems();
  drawRequests();
  drawCorners();
};

const isEdgeCut = (a, b) => {
  const {cut} = tree;
  return cut !== undefined && (cut.pairs.has(pairKey(a, b)) || cut.pairs.has(pairKey(b, a)));
};

const drawEdges = () => {
  const {c, x, y, radius, held} = tree;
  const route = new Set();
  for (const [node, , message] of held.filter(Boolean))
    if (message >= 0) route.add(pairKey(messages.src[message], node));
  c.lineCap = 'round';
  for (const [a, b] of edges) {
    const isCut = isEdgeCut(a, b);
    const isOnRoute = route.has(pairKey(a, b)) || route.has(pairKey(b, a));
    const isPicked = [a, b].includes(state.node);
    if (isCut) [c.strokeStyle, c.globalAlpha] = [colours.cut, 0.75];
    else if (isOnRoute) [c.strokeStyle, c.globalAlpha] = [colours.delta, 1];
    else if (isPicked) [c.strokeStyle, c.globalAlpha] = [colours.soft, 1];
    else [c.strokeStyle, c.globalAlpha] = [colours.edge, 0.8];
    c.lineWidth = isOnRoute ? 2.5 : isPicked ? 1.8 : 1.1;
    c.setLineDash(isCut ? [3, 5] : []);
    drawLine(c, x(a), y(a), x(b), y(b));
    c.setLineDash([]);
    c.globalAlpha = 1;
    if (isCut) drawBarAcross(a, b, Math.min(7, radius * 0.6));
  }
};

const drawBarAcross = (a, b, size) => {
  const {c, x, y} = tree;
  const [dx, dy] = [x(a) - x(b), y(a) - y(b)];
  const length = Math.hypot(dx, dy) || 1;
  const [middleX, middleY] = [(x(a) + x(b)) / 2, (y(a) + y(b)) / 2];
  const [barX, barY] = [(-dy / length) * size, (dx / length) * size];
  c.lineWidth = 2.5;
  drawLine(c, middleX + barX, middleY + barY, middleX - barX, middleY - barY);

  // If only one direction is cut, an arrowhead runs into the bar: 1 from `a`, and -1 from `b`.
  const side = tree.cut.pairs.has(pairKey(a, b)) - tree.cut.pairs.has(pairKey(b, a));
  const [tailX, tailY] = [middleX + barY * side * 1.6, middleY - barX * side * 1.6];
  for (const wing of [-0.8, 0.8]) drawLine(c, middleX, middleY, tailX + barX * wing, tailY + barY * wing);
};

const standIns = notes.filter(({what}) => what === 'stand-in');

// Backup links are arcs, so that no edge of the tree hides them.
const drawBackupLinks = () => {
  const {c, x, y, t} = tree;
  const links = backupLinksAt(t);
  // The other backup links are bridges.
  const isChosen = ([hub, node]) =>
    standIns.some(note => note.t <= t && note.node === node && note.peers.includes(hub));
  state.backupHubs = [...new Set(links.filter(isChosen).map(([hub]) => hub))];
  c.strokeStyle = colours.delta;
  c.lineWidth = 1.4;
  for (const [a, b] of links) {
    const [dx, dy] = [x(b) - x(a), y(b) - y(a)];
    const [bendX, bendY] = [(x(a) + x(b)) / 2 - dy * 0.12, (y(a) + y(b)) / 2 + dx * 0.12];
    c.beginPath();
    c.moveTo(x(a), y(a));
    c.quadraticCurveTo(bendX, bendY, x(b), y(b));
    c.stroke();
  }
};

// Each end of an edge may suspect the other one. The mark is next to the node that suspects its
// neighbour.
const drawSuspectLinks = () => {
  const {c, x, y, t, rim, radius} = tree;
  state.suspectLinks = 0;
  if (!isHubcast) return;
  for (const [from, to] of edges.flatMap(([node, parent]) => [
    [node, parent],
    [parent, node],
  ])) {
    if (!isSuspect(from, to, t)) continue;
    state.suspectLinks++;
    const [dx, dy] = [x(to) - x(from), y(to) - y(from)];
    const length = Math.hypot(dx, dy) || 1;
    const start = rim(from) / length;
    // Around a root with many leaves, the badges need a larger distance from it.
    const isCrowded = from === root && serverCount > 16;
    const crowdedPlace = isTalk ? 0.62 : 0.36;
    const place = isCrowded ? crowdedPlace : Math.max(start + 9 / length, 0.26);
    c.strokeStyle = colours.ink;
    c.lineWidth = 1.6;
    c.setLineDash([7, 3, 2, 3]);
    drawLine(
      c,
      x(from) + dx * start,
      y(from) + dy * start,
      x(from) + dx * 0.48,
      y(from) + dy * 0.48,
    );
    const size = isTalk ? 10 : Math.min(6.5, radius * 0.5);
    if (radius >= 6) drawBadge(c, '?', x(from) + dx * place, y(from) + dy * place, size, false);
  }
  c.setLineDash([]);
};

// Whether a partition separates the node from the root.
const isCutOff = node => {
  if (!tree.cut) return false;
  for (let at = node; parentOf(at) >= 0; at = parentOf(at))
    if (isEdgeCut(at, parentOf(at))) return true;
  return false;
};

/** @type {(node: number) => boolean} Whether the picked item is in the node's present memory. */
const showsPickedItem = node => Boolean(tree.held[node]) || hasReturned(node, state.item, tree.t);

/** @type {(node: number) => boolean} A node may lose what has reached it. */
const keepsPickedItem = node => {
  const isKept = finalReads[node]?.has(state.item) ?? !data.wrong_items?.includes(itemText(state.item));
  return isKept && showsPickedItem(node);
};

// The part of a node that is filled. It is the share of the items that the node has or, for another
// program, that its last read has shown. If an item is picked, it is all or nothing.
const fillLevel = node => {
  if (tree.arrived) return keepsPickedItem(node) ? 1 : 0;
  if (showsReads && !lacksReads(node)) {
    const read = readAt(node, tree.t);
    return read?.of ? read.shown / read.of : 0;
  }
  const total = upperBound(addTimes, tree.t);
  return total ? countHeld(node, tree.t) / total : 0;
};

const drawNodes = () => {
  const {c, x, y, t, radius, radiusOf, held} = tree;
  const takenPlaces = []; // of names beside their node
  for (let node = 0; node < serverCount; node++) {
    const size = radiusOf(node);
    const absence = absenceAt(node, t);
    const isApart = isCutOff(node);
    const isPicked = node === state.node;
    c.fillStyle = colours.panel;
    fillCircle(c, x(node), y(node), size);
    fillNode(node, fillLevel(node));
    c.lineWidth = isPicked ? 3 : 1.4;
    if (isPicked) c.strokeStyle = colours.ink;
    else if (isApart) c.strokeStyle = colours.cut;
    else c.strokeStyle = held[node] ? colours.delta : colours.soft;
    c.setLineDash(isApart && !isPicked ? [3, 3] : []);
    drawRing(c, x(node), y(node), size);
    c.setLineDash([]);
    c.lineWidth = 2;
    c.strokeStyle = colours.delta;
    if (state.backupHubs.includes(node)) drawRing(c, x(node), y(node), size + 3);
    c.strokeStyle = colours.ink;
    if (decisions[state.decision]?.node === node) drawRing(c, x(node), y(node), size + 5);
    if (absence) drawAbsence(node, absence);
    if (radius >= 8 || isTalk) writeAtNode(node, isApart, takenPlaces);
  }
};

// The sign of an absence is on the rim of a node, away from its name, its number, its clients, and
// the messages that wait for it.
const drawAbsence = (node, {isDown}) => {
  const {c, x, y, radiusOf} = tree;
  const radius = radiusOf(node);
  const [right, down] = node === centre ? [0, -1] : positions[node];
  const angle = Math.atan2(down, right) - 1;
  const signX = x(node) + Math.cos(angle) * radius * 1.3;
  const signY = y(node) + Math.sin(angle) * radius * 1.3;
  const size = Math.max(2, radius * 0.3);

  c.fillStyle = colours.panel;
  c.strokeStyle = colours.cut;
  c.lineWidth = 1.2;
  fillCircle(c, signX, signY, size * 1.75);
  drawRing(c, signX, signY, size * 1.75);
  drawAbsenceSign(c, isDown, signX, signY, size);
};

const fillNode = (node, level) => {
  if (!level) return;
  const {c, x, y, radiusOf} = tree;
  const half = Math.acos(1 - 2 * Math.min(1, level));
  c.fillStyle = colours.hold;
  c.beginPath();
  c.arc(x(node), y(node), radiusOf(node), Math.PI / 2 - half, Math.PI / 2 + half);
  c.closePath();
  c.fill();
};

// The number beside a node: how many items it lacks, or after how many milliseconds the picked item
// arrived. For another program, it is the result of the last read.
const numberAtNode = node => {
  const {t, arrived} = tree;
  const arrival = tree.held[node];
  if (arrived) return arrival ? '+' + Math.round((arrival[1] - startOf(state.item)) / 1000) : '';
  if (showsReads) {
    const read = readAt(node, t);
    return read?.shown || read?.of ? `${read.shown}/${read.of}` : '';
  }
  const missing = upperBound(addTimes, t) - countHeld(node, t);
  return missing > 0 ? '\u2212' + missing : '';
};

// Writes the name of a node into its circle, and a number beside it. In a talk, a name that does
// not fit into the circle is beside it instead, if the node has a lane.
const writeAtNode = (node, isApart, takenPlaces) => {
  const {c, x, y, radius, radiusOf, arrived} = tree;
  const size = radiusOf(node);
  const isOutside = isTalk && size < 14;
  if (isOutside && !laneIndices.has(node)) return;
  c.fillStyle = colours.ink;
  setFont(c, textSize(Math.round(Math.max(9, size * 0.68))), 600);
  alignText(c, 'center', 'middle');
  const hasNameBeside = isOutside || isService(node);
  if (!hasNameBeside) c.fillText(nodeName(node), x(node), y(node) + 0.5);
  const text = hasNameBeside ? nodeName(node) : numberAtNode(node);
  if (!text) return;
  setFont(c, textSize(radius < 13 ? 10 : 11.5), 500);
  c.fillStyle = arrived ? colours.delta : isApart ? colours.cut : colours.soft;
  // The text is outside the tree, and for a node in the middle below it.
  const distance = Math.hypot(...positions[node]) || 1;
  const [right, down] = positions[node].map(part => part / distance);
  const isInside = node === centre || isService(node) || serverCount === 1;
  if (isInside || Math.abs(right) < 0.3) c.textAlign = 'center';
  else c.textAlign = right > 0 ? 'left' : 'right';
  // In a talk, the ring of a batch needs room between the node and its name.
  const gap = isOutside ? 13 : 5;
  const textX = isInside ? x(node) : x(node) + right * (size + gap);
  const textY = y(node) + (isInside ? size + (isTalk ? 16 : 10) : down * (size + gap + 5));
  if (isOutside) {
    // If the nodes are close to each other, some names have no room.
    const middle = textX + {left: 15, center: 0, right: -15}[c.textAlign];
    const isTaken = ([x, y]) => Math.abs(x - middle) < 34 && Math.abs(y - textY) < 18;
    if (takenPlaces.some(isTaken)) return;
    takenPlaces.push([middle, textY]);
  }
  drawOutlinedText(c, text, textX, textY, 3);
};

// The position on an edge, from the sender, at which a cut stops a message.
const CUT_AT = 0.56;

const drawTreeMessages = () => {
  const {c, t, arrived, markSize} = tree;
  for (const flight of flightsAround(t, t)) {
    if (flightEnd(flight) <= t) continue;
    const [i] = flight;
    const [x, y, lossProgress] = messagePosition(flight);
    const isPale = arrived && !hasItem(i, state.item);
    const look = lossProgress ? 'drop' : KIND_COLOURS[lookOf(i)];
    const size = markSize + Math.min(3, Math.log2(1 + messages.items[i].length) * 0.6);
    c.globalAlpha = (isPale ? 0.16 : 1) * (1 - lossProgress * 0.85);
    c.fillStyle = c.strokeStyle = lossProgress ? colours.cut : colours[look];
    drawShape(c, look, x, y, lookOf(i) === ACK ? markSize * 0.9 : size);
    c.globalAlpha = 1;
    if (i === state.message) {
      c.strokeStyle = colours.ink;
      c.lineWidth = 2;
      drawRing(c, x, y, markSize + 7);
    }
    treeMarks.push({x, y, message: i});
  }
};

// Returns the position of a message, and how far its loss has progressed: 0 to 1.
const messagePosition = flight => {
  const {x, y, t, rim} = tree;
  const [i, , fate, event] = flight;
  const [src, dest] = [messages.src[i], messages.dest[i]];
  const end = flightEnd(flight);
  const time = end === Infinity || hasWaited(event) ? Math.max(data.latency, 1) : end - sendTimes[i];
  let progress = Math.min(1, (t - sendTimes[i]) / time);
  let lossProgress = 0;
  if (fate === LOST) {
    lossProgress = progress;
    progress *= 0.3;
  } else if (fate === DROPPED && progress > CUT_AT) {
    lossProgress = (progress - CUT_AT) / (1 - CUT_AT);
    progress = CUT_AT - 0.06;
  }
  // A message moves on the right side of its edge, so that two messages do not hide each other. It
  // moves from rim to rim, so that it does not cover a name.
  const [dx, dy] = [x(dest) - x(src), y(dest) - y(src)];
  const length = Math.hypot(dx, dy) || 1;
  const [start, stop] = [rim(src) / length, 1 - rim(dest) / length];
  const along = start + (stop - start) * progress;
  const side = 3.2 / length;
  return [x(src) + dx * along - dy * side, y(src) + dy * along + dx * side, lossProgress];
};

// Draws the batch of each node: a ring that shrinks until the flush, and a stack with the items
// for the neighbour that lacks the most.
const drawWaitingItems = () => {
  const {c, x, y, t, rim} = tree;
  for (let node = 0; node < serverCount; node++) {
    if (absenceAt(node, t)) continue;
    const radius = rim(node) + 5;
    const batch =
      batchAt(directionsToLeaves[node].batches, t) ?? batchAt(directionsToHub[node].batches, t);
    if (batch && batch.end - batch.start >= 1000) {
      const rest = (batch.end - t) / (batch.end - batch.start);
      c.lineWidth = 6;
      c.lineCap = 'butt';
      c.strokeStyle = colours.faint;
      drawRing(c, x(node), y(node), radius);
      c.strokeStyle = colours.delta;
      c.beginPath();
      c.arc(x(node), y(node), radius, -Math.PI / 2, Math.PI * (2 * rest - 0.5));
      c.stroke();
    }
    const unsent = neighbours[node].map(other => {
      const {end, sent} = linkAt(linkBetween(node, other), t);
      return end - sent;
    });
    const count = Math.max(0, ...unsent);
    if (count) drawStack(node, count, radius + 18);
  }
};

// The stack of a leaf is on the edge to its hub, and that of the root between two leaves.
const drawStack = (node, count, distance) => {
  const {c, x, y} = tree;
  const parent = parentOf(node);
  const angle =
    parent >= 0
      ? Math.atan2(y(parent) - y(node), x(parent) - x(node))
      : (0.5 / Math.max(1, serverCount - 1) - 0.25) * 2 * Math.PI;
  const bars = Math.min(5, count);
  const left = x(node) + Math.cos(angle) * distance - 10;
  const bottom = y(node) + Math.sin(angle) * distance + bars * 4;
  c.fillStyle = colours.panel;
  c.fillRect(left - 2, bottom - 8 * bars - 2, 24, 8 * bars + 4);
  c.lineWidth = 1.2;
  c.fillStyle = colours.hold;
  c.strokeStyle = colours.delta;
  for (let k = 0; k < bars; k++) {
    c.fillRect(left, bottom - 8 * k - 7, 20, 6);
    c.strokeRect(left, bottom - 8 * k - 7, 20, 6);
  }
  if (count <= bars) return;
  setFont(c, 16, 600);
  alignText(c, 'left', 'middle');
  c.fillStyle = colours.ink;
  drawOutlinedText(c, count, left + 25, bottom - bars * 4, 4);
};

// Draws the clients' requests. An operation that adds an item comes from the outside, and others,
// such as a read, go there.
const drawRequests = () => {
  const {c, t, x, y, radius, arrived, markSize} = tree;
  c.fillStyle = colours.client;
  const end = upperBound(requestTimes, t);
  for (let i = upperBound(requestTimes, t - CLIENT_SHOWN); i < end; i++) {
    const type = requests.type[i];
    if (!LOAD_REQUESTS.includes(type)) continue;
    const node = requests.node[i];
    const isFirstType = type === FIRST_REQUEST;
    const age = reducedMotion.matches ? 0.5 : (t - requestTimes[i]) / CLIENT_SHOWN;
    // The node in the middle has its clients on the upper right.
    const isInMiddle = Math.hypot(...positions[node]) === 0;
    const [right, down] = isInMiddle ? [0.5, -0.87] : positions[node];
    const length = isInMiddle ? 1 : Math.hypot(right, down);
    const distance = (radius * (isFirstType ? 2 - age : 1 + age) + 4) / length;
    // A little to the side, because the number is there.
    const markX = x(node) + (right * 0.8 - down * 0.6) * distance;
    const markY = y(node) + (down * 0.8 + right * 0.6) * distance;
    const isPale = arrived && !(type === ADD_REQUEST && requests.value[i] === state.item);
    c.globalAlpha = (isPale ? 0.15 : 1) * (isFirstType ? 1 : 0.55) * (1 - age * 0.6);
    drawShape(c, 'client', markX, markY, markSize * (isFirstType ? 1.05 : 0.7));
    treeMarks.push({x: markX, y: markY, request: i});
  }
  c.globalAlpha = 1;
};

// Returns the lines that explain the numbers beside the nodes, or the fill for a picked item.
const explainNumbers = () => {
  if (tree.arrived) return finalReads.length ? ['filled: it has arrived, and', 'is in the final read'] : [];
  if (!showsReads) return [`\u2212N: ${ITEMS} that`, 'the node is missing'];
  return hasReads() ? ['N/M: the last read returned', `N of the M ${ITEMS} added`] : [];
};

const ARRIVAL_KEY = isNumbered ? '+ ms since its first message' : '+ ms since its client sent it';

// Writes the partition and the key to the numbers into the left corner, and the hub's batch or the
// picked item into the right one. On a telephone, one text is below the other.
const drawCorners = () => {
  const {c, width, isNarrow, cut, arrived} = tree;
  const [right, top] = [isNarrow ? 2 : width - 2, cut && isNarrow ? (isTalk ? 38 : 34) : 16];
  alignText(c, 'left', 'alphabetic');
  if (cut) {
    setFont(c, textSize(13), 600);
    c.fillStyle = colours.cut;
    c.fillText('Partition: ' + cut.kind, 2, 16);
  }
  if (!isNarrow && !isTalk) {
    setFont(c, textSize(12));
    c.fillStyle = colours.soft;
    explainNumbers().forEach((line, row) => c.fillText(line, 2, (cut ? 34 : 16) + 16 * row));
  }
  if (!isNarrow) c.textAlign = 'right';
  state.hub = '';
  state.unseen = describeUnseen();
  if (arrivals.has(state.item)) {
    setFont(c, textSize(13), 600);
    c.fillStyle = colours.delta;
    const count = (lacksArrivals ? 'at least ' : '') + countNodes(arrived);
    c.fillText(`${ITEM} ${state.item} has reached ${count} of ${plural(nodeCount, 'node')}`, right, top);
    setFont(c, textSize(12));
    c.fillStyle = colours.soft;
    if (!isNarrow) c.fillText(ARRIVAL_KEY, right, top + 17);
    if (state.unseen) drawOutlinedText(c, state.unseen, right, tree.height - 6, 3);
  } else if (hasQueues && serverCount > 1) {
    state.hub = describeHub();
    setFont(c, textSize(12.5));
    c.fillStyle = colours.soft;
    c.fillText(state.hub, right, top);
  }
};

// Lists the nodes that the picked item has reached, but of which nothing shows that they still hold it.
const describeUnseen = () => {
  const nodes = (tree.arrived ?? []).map(([node]) => node).filter(node => !showsPickedItem(node));
  return nodes.length ? `not seen since a kill: ${listNodes(nodes.sort((a, b) => a - b))}` : '';
};

// Describes what the root does: when it flushes its batch, or that it has none.
const describeHub = () => {
  const name = nodeName(root);
  const absence = absenceAt(root, state.t);
  if (absence) return `${name} is ${nameAbsence(absence)}`;
  const batch = batchAt(directionsToLeaves[root].batches, state.t);
  // The report may end before the flush.
  const states = neighbours[root].map(leaf => linkAt(linkBetween(root, leaf), state.t));
  if (!batch) return `${name} has ${states.some(({end, sent}) => end > sent) ? 'a' : 'no'} batch`;
  const rest = formatMillis(Math.round((batch.end - state.t) / 1000) * 1000);
  return `${name}\u2019s ${isStar ? 'next ' : ''}batch ${batch.isLost ? 'will be lost' : 'is flushed'} in ${rest}`;
};
