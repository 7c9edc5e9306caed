// Derives the history of links, batches and suspects from the events, in the order of time.

const addNote = (t, node, what, peer, detail = '') =>
  notes.push({t, end: t, node, what, peers: peer >= 0 ? [peer] : [], detail});

// Appends a time to a sorted array, unless it is already the last one. Returns its index.
const appendTime = (times, t) => (times.at(-1) === t ? times.length : times.push(t)) - 1;

// Applies a change to a link, and stores its new state.
const changeLink = (link, t, change) => {
  const unackedBefore = link.end - link.acked;
  const wasSuspect = link.isSuspect;
  change(link);
  link.end = link.sent + link.waiting.size;
  const {end, sent, acked, received, isSuspect} = link;
  link.states[appendTime(link.times, t)] = {end, sent, acked, received, isSuspect};
  if (isSuspect !== wasSuspect) {
    const counts = suspectCounts[link.from];
    counts.push([t, counts.at(-1)[1] + (isSuspect ? 1 : -1)]);
  }
  const unacked = end - acked;
  const suspectBacklog =
    backlog.suspect.at(-1) + (isSuspect ? unacked : 0) - (wasSuspect ? unackedBefore : 0);
  const allBacklog = backlog.all.at(-1) + unacked - unackedBefore;
  const index = appendTime(backlog.times, t);
  backlog.all[index] = allBacklog;
  backlog.suspect[index] = suspectBacklog;
};

// Finds the items that have been flushed: they wait for no link any more.
const findFlushed = (direction, end) => {
  const {queue, links, batches, node, isForLeaves, head} = direction;
  const isWaiting = ([item]) => links.some(link => link.waiting.has(item));
  // An item may leave before an older one.
  const rest = queue.splice(head);
  for (const entry of rest) if (!isWaiting(entry)) direction.head = queue.push(entry);
  for (const entry of rest) if (isWaiting(entry)) queue.push(entry);
  const count = direction.head - head;
  if (!count) return;

  const [, start] = queue[head];
  const last = batches.at(-1);
  // A batch is flushed to one neighbour after the other. A neighbour does not receive its own
  // values, so some values leave with a later message of the same batch.
  if (isStar) addStarBatch(direction, {start, end, count});
  else if (last && start <= last.end && end - last.end < 1000) {
    last.start = Math.min(last.start, start);
    last.end = end;
    last.count += count;
  } else batches.push({start, end, count, node, isForLeaves});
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

// Removes the values that wait on a star when it is killed.
const dropBatch = (direction, t) => {
  const lost = direction.queue.splice(direction.head);
  if (lost.length) addStarBatch(direction, {start: lost[0][1], end: t, count: lost.length, isLost: true});
};

const addWaitingItem = (link, item, t) => {
  const {queue, head} = directionTo(link.from, link.to);
  const isQueued = queue.length > head && queue.at(-1)[0] === item;
  if (!isQueued) queue.push([item, t]);
  changeLink(link, t, link => link.waiting.add(item));
};

const hasEverHeld = (node, item) => memories[node].some(({items}) => items.has(item));

// A node stores an item, and will send it to all neighbours except the one from which it came.
// `source` and `message` are -1 if the item did not come from another node.
const storeItem = (node, item, t, source = -1, message = -1) => {
  const {items, storeTimes} = memories[node].at(-1);
  if (items.has(item)) return;

  const arrival = [node, t, message];
  if (!arrivals.has(item)) arrivals.set(item, []);
  if (!hasEverHeld(node, item)) arrivals.get(item).push(arrival);
  items.set(item, arrival);
  storeTimes.push(t);

  if (!hasQueues) return;
  for (const other of neighbours[node])
    if (other !== source) addWaitingItem(linkBetween(node, other), item, t);
};

const handleSend = (i, t) => {
  const [src, dest, kind] = [messages.src[i], messages.dest[i], messages.kind[i]];
  // An item may be first visible when the node that created it sends it, and so may one that a
  // node has kept through a kill.
  for (const item of messages.items[i])
    if (isNumbered || requests.node[addRequests.get(item)] === src || hasEverHeld(src, item))
      storeItem(src, item, t);
  if (kind === DIGEST) addNote(t, src, 'sync', dest);
  const link = linkBetween(src, dest);
  if (!link && isHubcast && kind !== ACK && kind !== OTHER) {
    const [hub, node] = [Math.min(src, dest), Math.max(src, dest)];
    const key = pairKey(hub, node);
    if (!backupLinks.has(key)) backupLinks.set(key, [hub, node, []]);
    backupLinks.get(key)[2].push(t);
  }
  if (!link || kind === OTHER) return;
  if (kind === HOLE_REPORT) addNote(t, src, 'hole', dest);
  changeLink(link, t, link => sendSegment(link, i));
  findFlushed(directionTo(src, dest), t);
  const {type, next, every} = messages.body[i];
  if (type === 'delta' && next >= 0) announceSlot(src, t, [next, every]);
};

// A segment states where its sender's stream stands. Its items no longer wait for this neighbour.
const sendSegment = (link, i) => {
  const {offset, una = offset, epoch, incarnation = epoch} = messages.body[i];
  if (link.ours !== incarnation) link.sent = 0;
  link.ours = incarnation;
  link.acked = una;
  link.sent = Math.max(link.sent, offset + messages.items[i].length);
  for (const item of messages.items[i]) link.waiting.delete(item);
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
  if (isStar && hasLabel(messages.body[i])) checkIncarnation(link, messages.body[i].incarnation, t);
  if (link && messages.kind[i] !== OTHER) changeLink(link, t, link => receiveSegment(link, i));
  for (const item of messages.items[i]) storeItem(dest, item, t, src, i);
};

// When the neighbour's incarnation changes, a star's link starts over, and queues all values.
const checkIncarnation = (link, incarnation, t) => {
  const hasChanged = link.theirs !== undefined && link.theirs !== incarnation;
  link.theirs = incarnation;
  if (!hasChanged) return;

  const offset = link.sent + 1;
  changeLink(link, t, link => Object.assign(link, {acked: offset, sent: offset, received: 0}));
  for (const item of hasQueues ? memories[link.from].at(-1).items.keys() : [])
    if (!link.waiting.has(item)) addWaitingItem(link, item, t);
};

const receiveSegment = (link, i) => {
  const body = messages.body[i];
  const {offset, una = offset, ack} = body;
  // An ack for another incarnation is ignored.
  const isOurs = isStar ? !hasLabel(body) || body.yours === link.ours : body.peer === link.ours;
  if (isOurs && ack <= link.sent) link.acked = Math.max(link.acked, ack);
  if (!hasQueues) return;

  // Each range that begins at or below `received` moves it. Those after a gap are left.
  link.ahead.push([0, una], [offset, offset + messages.items[i].length]);
  for (const [from, to] of link.ahead.sort(([a], [b]) => a - b))
    if (from <= link.received) link.received = Math.max(link.received, to);
  link.ahead = link.ahead.filter(([from]) => from > link.received);
};

// A node that is killed loses its streams and its suspects. Only a journal is known to keep its items.
const handleKill = (node, t, hasJournals) => {
  if (!hasJournals) memories[node].push(newMemory(t));
  for (const other of neighbours[node]) {
    dropBatch(directionTo(node, other), t);
    const empty = {sent: 0, acked: 0, received: 0, isSuspect: false, waiting: new Set(), theirs: undefined};
    changeLink(linkBetween(node, other), t, link => Object.assign(link, empty));
  }
};

// If a request has to wait, only what the node sends shows that its value has arrived.
const handleRequest = (i, t) => {
  const node = requests.node[i];
  if (absenceAt(node, t) || requests.isDelayed[i] || isRejected(i)) return;
  if (requests.type[i] === ADD_REQUEST) storeItem(node, requests.value[i], t);
};

const handleReply = (i, t) => {
  replyTimes[i] = t;
  const [node, shown] = [requests.node[i], requests.shown[i]];
  if (requests.type[i] === ADD_REQUEST && isAcknowledged(i)) storeItem(node, requests.value[i], t);
  if (showsReads && shown >= 0) memories[node].at(-1).reads.push({t, shown, of: upperBound(addTimes, t)});
};

const handleCut = (i, t) => {
  const {kind, pairs} = recordedCuts[i];
  const keys = pairs.map(([src, dest]) => pairKey(src, dest));
  cuts.push({kind, start: t, end: Infinity, pairs: new Set(keys.filter(key => links.has(key)))});
};

const beginAbsences = (i, t, isDown) => {
  const {nodes, hasJournals} = nodeChanges[i];
  for (const node of nodes) {
    const last = absences[node].at(-1);
    if (last?.end === Infinity) last.end = t;
    absences[node].push({isDown, hasJournals, start: t, end: Infinity});
    if (isDown) handleKill(node, t, hasJournals);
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
    [DROP]: (i, t, event) => endFlight(i, t, events.line[event].why === 'loss' ? LOST : DROPPED, event),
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
const END = Math.max(eventTimes.at(-1) ?? 0, data.has_all_lines ? 1e6 : 1);
const isLeftOut = t => !data.has_all_lines && t > END;
const firstItemTime = startOf(arrivals.keys().next().value);

// A message may be dropped as it is sent. The page shows it for at least this time.
const LOST_SHOWN = Math.max(data.latency, 20000) * 0.4;
// Clients' messages arrive at once. The page shows them for this time.
const CLIENT_SHOWN = 70000;

const flightStarts = Float64Array.from(flights, ([i]) => sendTimes[i]);
const flightEnd = ([i, end, fate]) => (fate === RECEIVED ? end : Math.max(end, sendTimes[i] + LOST_SHOWN));
const longestFlight = flights.reduce(
  (longest, flight) => Math.max(longest, Math.min(flightEnd(flight), END) - sendTimes[flight[0]]),
  LOST_SHOWN,
);

// Returns the flights that may overlap this period.
const flightsAround = (begin, end) =>
  flights.slice(upperBound(flightStarts, begin - longestFlight - 1), upperBound(flightStarts, end));

// Whether the message of this event was due while its destination was down or paused, and waited.
const hasWaited = event => {
  const [i, {wire}] = [events.index[event], events.line[event]];
  return wire !== undefined && absenceAt(messages.dest[i], sendTimes[i] + wire) !== undefined;
};
