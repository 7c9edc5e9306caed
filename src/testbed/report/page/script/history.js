// Derives the history of links, batches and suspects from the events, in the order of time.

// The promise: the time within which a value must be on all nodes.
const promiseSetting = data.settings.find(([name]) => name === 'latency target');
const promise = promiseSetting ? parseInt(promiseSetting[1], 10) * 1000 : Infinity;

const addNote = (t, node, what, peer, detail = '') =>
  notes.push({t, end: t, node, what, peers: peer >= 0 ? [peer] : [], detail});

// Appends a time to a sorted array, unless it is already the last one. Returns its index.
const appendTime = (times, t) => (times.at(-1) === t ? times.length : times.push(t)) - 1;

// Applies a change to a link, and stores its new state.
const changeLink = (link, t, change) => {
  const unackedBefore = link.end - link.acked;
  const wasSuspect = link.isSuspect;
  change(link);
  link.end = Math.max(link.sent + link.waiting.size, link.acked);
  const {end, sent, acked, received, isSuspect} = link;
  link.states[appendTime(link.times, t)] = {end, sent, acked, received, isSuspect};
  if (isSuspect !== wasSuspect) {
    const counts = suspectCounts[link.from];
    counts.push([t, counts.at(-1)[1] + (isSuspect ? 1 : -1)]);
    if (!hasNodeLogs && absenceAt(link.from, t) === undefined)
      addNote(t, link.from, isSuspect ? 'suspect' : 'healthy', link.to);
    findDepartures(directionTo(link.from, link.to), t);
  }
  const unacked = end - acked;
  const suspectBacklog =
    backlog.suspect.at(-1) + (isSuspect ? unacked : 0) - (wasSuspect ? unackedBefore : 0);
  const allBacklog = backlog.all.at(-1) + unacked - unackedBefore;
  const index = appendTime(backlog.times, t);
  backlog.all[index] = allBacklog;
  backlog.suspect[index] = suspectBacklog;
};

// Finds the items that have departed: they wait for no healthy link any more. Some may still wait
// for a suspect.
const findDepartures = (direction, t) => {
  const {queue, links, batches, node, isForLeaves} = direction;
  const isWaiting = item =>
    links.some(link => !(isForLeaves && link.isSuspect) && link.waiting.has(item));
  let count = 0;
  let start = t;
  for (; direction.head < queue.length; direction.head++) {
    const [item, since] = queue[direction.head];
    if (isWaiting(item)) break;
    // Items that are not integers may never depart, because a newer one replaces them.
    if (!isNumbered || since >= t - promise - 50000) {
      count++;
      start = Math.min(start, since);
    }
  }
  if (!count) return;
  if (direction.sentAt >= 0) {
    const end = isNumbered ? t : direction.sentAt;
    const size = isNumbered ? direction.size : count;
    const last = batches.at(-1);
    // A batch departs to one neighbour after the other. A neighbour does not receive its own
    // values, so some values depart with a later message of the same batch.
    if (isStar) addStarBatch(direction, {start, end, count});
    else if (last && start <= last.end && end - last.end < 1000) {
      last.start = Math.min(last.start, start);
      last.end = end;
      last.count = isNumbered ? Math.max(last.count, size) : last.count + size;
    } else batches.push({start, end, count: size, node, isForLeaves});
  }
  direction.sentAt = -1;
  direction.size = 0;
};

/**
 * Adds the batch for one neighbour. Batches that end together become one, with several `peers`.
 * @param {{node: number, isForLeaves: boolean, links: {to: number}[], batches: any[]}} direction
 * @param {{start: number, end: number, count: number, isLost?: boolean}} batch
 */
const addStarBatch = ({node, isForLeaves, links: [{to}], batches}, batch) => {
  const last = batches.at(-1);
  const isSameFlush =
    last && batch.end - last.end < 1000 && last.isLost === batch.isLost && !last.peers.includes(to);
  if (!isSameFlush) {
    batches.push({...batch, node, isForLeaves, peers: [to]});
    return;
  }

  last.start = Math.min(last.start, batch.start);
  last.end = batch.end;
  last.count = Math.max(last.count, batch.count);
  last.peers.push(to);
};

// Removes the items that wait on a node when it is killed.
const dropBatch = (direction, t) => {
  findDepartures(direction, t);
  const {queue, links, batches, node, isForLeaves} = direction;
  const count = queue.length - direction.head;
  if (count) {
    const [, start] = queue[direction.head];
    const batch = {start, end: t, count, isLost: true};
    if (isStar) addStarBatch(direction, batch);
    else batches.push({...batch, node, isForLeaves});
  }
  direction.head = queue.length;
  direction.sentAt = -1;
  direction.size = 0;
  for (const link of links) changeLink(link, t, link => link.waiting.clear());
};

const addWaitingItem = (link, item, t) => {
  const {queue} = directionTo(link.from, link.to);
  if (queue.at(-1)?.[0] !== item) queue.push([item, t]);
  changeLink(link, t, link => link.waiting.add(item));
};

// Returns the neighbour of a node on the route to another node.
const nextHop = (node, goal) => {
  while (goal >= 0 && !neighbours[node].includes(goal)) goal = parentOf(goal);
  return goal >= 0 ? goal : parentOf(node);
};

// A node stores an item, and will send it to all neighbours except the one from which it came. An
// item for a single node goes only to the next node on the route. `source` and `message` are -1 if
// the item did not come from another node.
const storeItem = (node, item, t, source = -1, message = -1) => {
  if (storedItems[node].has(item)) return;
  storedItems[node].add(item);
  const isNew = !arrivals.has(item);
  if (isNew) arrivals.set(item, []);
  const isBack = isStar && killCounts[node] && arrivals.get(item).some(([other]) => other === node);
  if (!isBack) arrivals.get(item).push([node, t, message]);
  const addressee = addressees.get(item);
  if (addressee !== undefined) {
    if (addressee !== node) addWaitingItem(linkBetween(node, nextHop(node, addressee)), item, t);
    return;
  }
  if (!isBack) storeTimes[node].push(t);
  if (isNew) firstTimes.push(t);
  if (isForeign) return;
  for (const other of neighbours[node])
    if (other !== source) addWaitingItem(linkBetween(node, other), item, t);
};

const handleSend = (i, t) => {
  const [src, dest, kind] = [messages.src[i], messages.dest[i], messages.kind[i]];
  // An item that a node has created is first visible when the node sends it.
  if (isNumbered) for (const item of messages.items[i]) storeItem(src, item, t);
  if (kind === DIGEST) addNote(t, src, 'sync', dest);
  const link = linkBetween(src, dest);
  if (!link && isHubcast && kind !== ACK && kind !== OTHER) {
    const [hub, node] = [Math.min(src, dest), Math.max(src, dest)];
    const key = pairKey(hub, node);
    if (!backupLinks.has(key)) backupLinks.set(key, [hub, node, []]);
    backupLinks.get(key)[2].push(t);
  }
  if (!link || !isSegment(i)) return;
  if (messages.kind[i] === HOLE_REPORT) addNote(t, src, 'hole', dest);
  const direction = directionTo(src, dest);
  changeLink(link, t, link => sendSegment(link, direction, i, t));
  if (messages.items[i].length) findDepartures(direction, t);
  const {next, every = next} = messages.body[i];
  if (next >= 0) announceSlot(src, t, [next, every]);
};

// The items of a delta no longer wait for this neighbour.
const sendSegment = (link, direction, i, t) => {
  const {offset, epoch, peer} = messages.body[i];
  const count = messages.items[i].length;
  // After a restart of either end, a new stream begins here.
  const hasRestarted = link.epoch >= 0 && link.epoch !== epoch;
  const hasPeerRestarted = link.peer > 0 && peer > 0 && link.peer !== peer;
  link.epoch = epoch;
  link.peer = peer;
  if (hasRestarted || hasPeerRestarted || offset < link.acked) link.acked = link.sent = offset;
  if (!hasNodeLogs && isProbe(i)) link.isSuspect = true;
  if (!count) return;
  link.sent = Math.max(link.sent, offset + count);
  direction.size = Math.max(direction.size, count);
  const first = direction.queue[direction.head]?.[0];
  const wasWaiting = link.waiting.has(first);
  if (isNumbered) link.waiting.clear();
  else for (const item of messages.items[i]) link.waiting.delete(item);
  if (wasWaiting && !link.waiting.has(first)) direction.sentAt = t;
};

// Each delta of a hub announces the next slot, and the time between two slots. Unit: milliseconds.
// If the slot has moved by at most 5 ms, it is the same as before.
const announceSlot = (hub, t, [next, every]) => {
  const at = t + next * 1000;
  const last = announcedSlots[hub].at(-1);
  if (!last || Math.abs(last.at - at) > 5000)
    announcedSlots[hub].push({t, at, every: Math.max(1, every) * 1000});
};

const handleReceive = (i, t) => {
  const [src, dest] = [messages.src[i], messages.dest[i]];
  const link = linkBetween(dest, src);
  if (link && isSegment(i)) changeLink(link, t, link => receiveSegment(link, i));
  for (const item of messages.items[i]) storeItem(dest, item, t, src, i);
};

const receiveSegment = (link, i) => {
  const {offset, ack, epoch, peer} = messages.body[i];
  // The star has no epochs. There, an ack past the end of the stream is for an earlier incarnation.
  const isForThisIncarnation = isStar
    ? ack <= link.end
    : !(peer > 0 && link.epoch > 0 && peer !== link.epoch);
  if (isForThisIncarnation && ack > link.acked) {
    link.acked = Math.min(ack, link.end);
    link.sent = Math.max(link.sent, link.acked);
    if (!hasNodeLogs) link.isSuspect = false;
  }
  const hasPeerRestarted = link.lastEpoch >= 0 && link.lastEpoch !== epoch;
  // A new incarnation of the neighbour is healthy at first.
  if (!hasNodeLogs && hasPeerRestarted) link.isSuspect = false;
  if (link.isRestarted || hasPeerRestarted) {
    link.received = offset;
    link.ahead = [];
  }
  link.lastEpoch = epoch;
  link.isRestarted = false;
  link.ahead.push([offset, offset + messages.items[i].length]);
  // Each range that begins at or below `received` moves it, until only those behind a hole are
  // left.
  for (let hasMoved = true; hasMoved;) {
    const {received} = link;
    for (const [from, to] of link.ahead)
      if (from <= link.received) link.received = Math.max(link.received, to);
    link.ahead = link.ahead.filter(([from]) => from > link.received);
    hasMoved = link.received > received;
  }
};

// A node that is killed loses its batches and its suspects. The star also loses its values and streams.
const handleKill = (node, t) => {
  for (const direction of new Set(neighbours[node].map(other => directionTo(node, other))))
    dropBatch(direction, t);
  if (isStar) storedItems[node].clear();
  for (const other of neighbours[node]) {
    const link = linkBetween(node, other);
    link.isRestarted = true;
    if (isStar) changeLink(link, t, link => (link.sent = link.acked = link.received = 0));
    if (link.isSuspect) changeLink(link, t, link => (link.isSuspect = false));
  }
};

const handleRequest = (i, t) => {
  requestTimes[i] = t;
  const [node, type] = [requests.node[i], requests.type[i]];
  if (absenceAt(node, t)) return; // The request waits for the node, or is lost.
  if (type === ADD_REQUEST) return storeItem(node, requests.value[i], t);
  if (!isNumbered || type !== FIRST_REQUEST || isForeign) return;
  // The item that the node will create for this request is not known yet. It may depart with the
  // next delta.
  const item = 'c' + i;
  for (const other of neighbours[node]) {
    linkBetween(node, other).waiting.add(item);
    directionTo(node, other).queue.push([item, t]);
  }
};

const handleReply = (i, t) => {
  replyTimes[i] = t;
  const [node, shown] = [requests.node[i], requests.shown[i]];
  if (requests.type[i] === ADD_REQUEST) storeItem(node, requests.value[i], t);
  if (showsReads && ADD_REQUEST && shown >= 0)
    reads[node].push({t, shown, of: upperBound(firstTimes, requestTimes[i])});
};

const handleCut = (i, t) => {
  const {kind, pairs} = recordedCuts[i];
  const keys = pairs.map(([src, dest]) => pairKey(src, dest));
  // Only these directions have messages.
  const isShown = key => (isForeign ? used : links).has(key);
  cuts.push({kind, start: t, end: Infinity, pairs: new Set(keys.filter(isShown))});
};

const beginAbsences = (i, t, isDown) => {
  const {kind, nodes} = nodeChanges[i];
  nodeFaults.push({isDown, kind, nodes, start: t});
  for (const node of nodes) {
    const last = absences[node].at(-1);
    if (last?.end === Infinity) last.end = t;
    absences[node].push({isDown, start: t, end: Infinity});
    if (isDown) handleKill(node, t);
  }
};

const endAbsences = (i, t, isDown) => {
  for (const node of nodeChanges[i].nodes) {
    if (isDown) addNote(t, node, 'start', -1);
    const last = absences[node].at(-1);
    if (last?.end === Infinity && last.isDown === isDown) last.end = t;
  }
};

const handleLogEvent = ({t, node, what, peer, detail}) => {
  const isAboutSuspect = ['suspect', 'healthy'].includes(what);
  if (hasNodeLogs || !isAboutSuspect) addNote(t, node, what, peer, detail);
  const link = linkBetween(node, peer);
  if (!hasNodeLogs || !link || !(isAboutSuspect || what === 'restarted')) return;
  const isSuspect = what === 'suspect';
  if (link.isSuspect !== isSuspect) changeLink(link, t, link => (link.isSuspect = isSuspect));
};

const eventTimes = Float64Array.from(events.t);
{
  let logged = 0;
  const handleLogEvents = until => {
    while (logEvents[logged]?.t <= until) handleLogEvent(logEvents[logged++]);
  };
  const handlers = {
    [SEND]: (i, t) => {
      sendTimes[i] = t;
      handleSend(i, t);
    },
    [RECEIVE]: (i, t, event) => {
      endFlight(i, t, RECEIVED, event);
      handleReceive(i, t);
    },
    // The network loses a message at once. At its destination, it is dropped after the latency.
    [DROP]: (i, t, event) =>
      endFlight(i, t, t === sendTimes[i] && data.latency > 0 ? LOST : DROPPED, event),
    [REQUEST]: handleRequest,
    [REPLY]: handleReply,
    [CUT]: handleCut,
    [HEAL]: (i, t) => {
      if (cuts[i]) cuts[i].end = t;
    },
    [KILL]: (i, t) => beginAbsences(i, t, true),
    [START]: (i, t) => endAbsences(i, t, true),
    [PAUSE]: (i, t) => beginAbsences(i, t, false),
    [RESUME]: (i, t) => endAbsences(i, t, false),
  };
  // A duplicated message counts as received from when either copy arrives.
  const endFlight = (i, t, fate, event) => {
    if (fates[i] === UNDER_WAY || (hasFailed(i) && fate === RECEIVED)) {
      arrivalTimes[i] = t;
      arrivalEvents[i] = event;
      fates[i] = fate;
    }
    flights.push([i, t, fate, event]);
  };
  events.t.forEach((t, k) => {
    handleLogEvents(t);
    handlers[events.kind[k]](events.index[k], t, k);
  });
  handleLogEvents(Infinity);
  for (let i = 0; i < messageCount; i++) if (fates[i] === UNDER_WAY) flights.push([i, Infinity]);
  flights.sort((a, b) => sendTimes[a[0]] - sendTimes[b[0]] || a[0] - b[0]);
}

// The last moment of the page.
const END = Math.max(eventTimes.at(-1) ?? 0, 1e6);

// A message that the network loses is gone at once. The page shows it for this time.
const LOST_SHOWN = Math.max(data.latency, 20000) * 0.4;
// Clients' messages arrive at once. The page shows them for this time.
const CLIENT_SHOWN = 70000;

const flightStarts = Float64Array.from(flights, ([i]) => sendTimes[i]);
const flightEnd = ([i, arrival, fate]) => (fate === LOST ? sendTimes[i] + LOST_SHOWN : arrival);
const longestFlight = flights.reduce((longest, flight) => {
  const time = flightEnd(flight) - sendTimes[flight[0]];
  return time < Infinity ? Math.max(longest, time) : longest;
}, LOST_SHOWN);

// Whether the message has waited until its destination was back. Up to ten messages wait for a node
// that is down or paused.
const hasWaited = i =>
  fates[i] === RECEIVED &&
  arrivalTimes[i] - sendTimes[i] > data.latency &&
  absences[messages.dest[i]].some(each => each.end > sendTimes[i] && each.end <= arrivalTimes[i]);
