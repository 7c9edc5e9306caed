// @ts-check
// Chooses the nodes that have a lane in the diagram, if there is no room for all.

// All nodes in the order of their lanes: each hub comes before its leaves.
const laneOrder = [];
/** @param {number} node */
const addLanes = node => {
  laneOrder.push(node);
  const children = childrenOf(node);
  const hasChildren = child => neighbours[child].length > 1;
  [...children.filter(child => !hasChildren(child)), ...children.filter(hasChildren)].forEach(
    addLanes,
  );
};
if (hasTree) addLanes(root);
else laneOrder.push(...data.names.keys());

const MAX_LANES = 60;
const TALK_LANE_HEIGHT = 60;
/** @type {Map<number, number>} The lane of each node that has one. */
let laneIndices = new Map();
// The lanes that each step has shown, since the reader last left the steps.
const lanesOfSteps = new Map();

/** @type {(node: number) => boolean} */
const hasLane = node => laneIndices.has(node);

/** @type {(caption: string) => number[]} */
const nodesNamedIn = caption =>
  caption.split(/[^\w-]+/).flatMap(word => serverIndices.get(word) ?? []);

/** @type {(caption: string, node: number, message: number) => Set<number>} */
const nodesOfCaption = (caption, node, message) => {
  const ends = message >= 0 ? [messages.src[message], messages.dest[message]] : [];
  return new Set([...nodesNamedIn(caption), node, ...ends].filter(each => each >= 0));
};

// How many lanes of full height fit below a talk's caption, and above the times.
const countTalkLanes = () =>
  Math.min(laneOrder.length, Math.floor((innerHeight / zoom - 215) / TALK_LANE_HEIGHT));

// A trace has enough lanes for each of its steps from the start, so that no step moves them.
const countLanes = () => {
  if (!isTalk) return Math.min(laneOrder.length, MAX_LANES);
  const needs = sentences.map(([, node, message, , text]) => nodesOfCaption(text, node, message));
  return Math.max(countTalkLanes(), ...needs.map(nodes => nodes.size));
};

/**
 * Gives these nodes the lanes. Unless the number of lanes changes, a node that has one keeps it.
 * @param {Set<number>} nodes
 */
const setLanes = nodes => {
  let rows = laneOrder.filter(node => nodes.has(node));
  if (rows.length === laneIndices.size) {
    const newcomers = rows.filter(node => !hasLane(node));
    rows = [...laneIndices.keys()].map(node => (nodes.has(node) ? node : newcomers.shift()));
  }
  laneIndices = new Map(rows.map((node, lane) => [node, lane]));
  $('lanenote').hidden = rows.length === laneOrder.length;
  $('lanenote').textContent = `Lanes: ${rows.length} of ${laneOrder.length} nodes`;
};

/** @returns {number[]} The nodes of the caption, those of the picks, the root, and their hubs. */
const listWantedNodes = () => {
  const {node, message, request} = state;
  const own = [...nodesOfCaption($('captiontext').textContent, node, message)];
  if (request >= 0) own.push(requests.node[request]);
  return [...new Set([...own, laneOrder[0], ...own.map(parentOf)])].filter(each => each >= 0);
};

// Gives lanes to the wanted nodes, and then to those with the most messages at this time. A node
// keeps its lane until a step needs it for another, and a step that is shown again has the same
// lanes.
const chooseLanes = () => {
  const room = countLanes();
  const step = !state.isPlaying && (sentences[state.sentence] ?? decisions[state.decision]);
  if (!step || laneIndices.size !== room) lanesOfSteps.clear();
  if (!isTalk && laneIndices.size !== room) setLanes(new Set(laneOrder.slice(0, room)));

  const required = listWantedNodes().slice(0, room);
  const isEnough = lanes => lanes.size === room && required.every(node => lanes.has(node));
  // The reader may have picked a node that the step did not show.
  if (lanesOfSteps.has(step) && !isEnough(lanesOfSteps.get(step))) lanesOfSteps.clear();
  laneIndices = lanesOfSteps.get(step) ?? laneIndices;
  if (!isEnough(laneIndices)) swapLanes(required, room);
  lanesOfSteps.set(step, laneIndices);
};

/** @type {(required: number[], room: number) => void} */
const swapLanes = (required, room) => {
  const messageCounts = new Float64Array(serverCount);
  const end = upperBound(flightStarts, state.t + shownTime / 2);
  for (const [i] of flights.slice(upperBound(flightStarts, state.t - shownTime / 2), end)) {
    messageCounts[messages.src[i]]++;
    messageCounts[messages.dest[i]]++;
  }
  const others = laneOrder.filter(node => !required.includes(node));
  others.sort(
    (a, b) => Number(hasLane(b)) - Number(hasLane(a)) || messageCounts[b] - messageCounts[a],
  );
  setLanes(new Set([...required, ...others].slice(0, room)));
};
