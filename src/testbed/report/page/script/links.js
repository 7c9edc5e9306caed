// The state of each link, batch and node in the course of the run.
//
// `history.js` derives it from the events and stores it here, in the order of time. So a binary
// search finds the state at any moment.

// Returns the state of one end of a link. Its streams are explained in the module `link` of
// hubcast.
//
// An offset counts the items of a stream: `end` is one past the last item, `sent` one past the last
// item that was sent, and `acked` one past the last acknowledged one. The neighbour's stream has
// arrived below `received`. After each change, `states` has a copy of these numbers.
const newLink = (from, to) => ({
  from,
  to,
  end: 0,
  sent: 0,
  acked: 0,
  received: 0,
  isSuspect: false, // whether `from` suspects `to`
  waiting: new Set(), // the items that were not sent yet, if `hasQueues`
  ahead: [], // the ranges of offsets that arrived after a gap
  ours: undefined, // the incarnation of `from`, if its messages name it
  theirs: undefined, // that of `to`, as far as a star knows it
  times: [],
  states: [],
});

// The links between neighbours, by `pairKey`. Each one has two ends.
const links = new Map();
neighbours.forEach((list, node) =>
  list.forEach(other => links.set(pairKey(node, other), newLink(node, other))),
);
const linkBetween = (from, to) => links.get(pairKey(from, to));

// Returns the state of a link at a moment.
const linkAt = (link, t) => {
  const index = upperBound(link.times, t) - 1;
  return link.states[index] ?? {end: 0, sent: 0, acked: 0, received: 0, isSuspect: false};
};
const isSuspect = (from, to, t) => {
  const link = linkBetween(from, to);
  return link !== undefined && linkAt(link, t).isSuspect;
};
const suspectsAt = (node, t) => neighbours[node].filter(other => isSuspect(node, other, t));

// The number of each node's suspects, after each change: [time, number].
const suspectCounts = Array.from({length: serverCount}, () => [[0, 0]]);

// The number of items without an ack, on all links and on those to suspects.
const backlog = {times: [0], all: [0], suspect: [0]};

// The backup links, which are used while a hub does not answer, by `pairKey`: [lower node, higher
// node, times at which items or digests were sent].
const backupLinks = new Map();

// The time for which a backup link is shown after its last delta or digest. Unit: microseconds.
// This is longer than the pauses of a small load. But it is so short that the link does not stay
// visible long after the hub's return.
const BACKUP_LINK_SHOWN = 2e6;
const backupLinksAt = t =>
  [...backupLinks.values()].filter(([, , times]) => {
    const count = upperBound(times, t);
    return count > 0 && t - times[count - 1] < BACKUP_LINK_SHOWN;
  });

// The items that a node sends in one direction: to its hub, or to its leaves. Those in the `queue`
// wait. `batches` has the batches that have been flushed: {start, end, count, node, isForLeaves,
// isLost, peers}. A batch starts with its first item. Only the star's batches have `peers`.
const newDirection = (node, peers, isForLeaves, batches = []) => ({
  node,
  isForLeaves,
  links: peers.map(peer => linkBetween(node, peer)),
  queue: [], // [item, time since which it waits]
  head: 0, // the index of the first item in the queue that has not been flushed
  batches,
});
const directionsToHub = neighbours.map((list, node) =>
  newDirection(
    node,
    list.filter(other => other === parentOf(node)),
    false,
  ),
);
const directionsToLeaves = neighbours.map((_, node) => newDirection(node, childrenOf(node), true));
// The star's hub has a deadline for each leaf, so each is a direction. They share a list of batches.
const directionsToOneLeaf = new Map(
  (isStar && hasTree ? childrenOf(root) : []).map(leaf => [
    leaf,
    newDirection(root, [leaf], true, directionsToLeaves[root].batches),
  ]),
);
const directionTo = (node, other) =>
  other === parentOf(node)
    ? directionsToHub[node]
    : (directionsToOneLeaf.get(other) ?? directionsToLeaves[node]);

// Returns the batch that waits at this moment. If several do, it is the next one to be flushed.
const batchAt = (batches, t) => {
  for (let index = upperBound(batches, t, batch => batch.end); index < batches.length; index++)
    if (batches[index].start <= t) return batches[index];
  return undefined;
};

// The slots that each hub announces: {t, at, every}.
const announcedSlots = Array.from({length: serverCount}, () => []);

// What the recording shows that a node holds. A kill begins a new memory, unless the node has a
// journal. Another program may have a disk of its own, but only its reads and messages can show that.
const newMemory = start => ({
  start,
  items: new Map(), // the arrival of each item, as in `arrivals`
  storeTimes: [], // the times of those arrivals
  reads: [], // the results of reads, if the report shows them: {t, shown, of}
});
const memories = Array.from({length: serverCount}, () => [newMemory(-Infinity)]);
const memoryAt = (node, t) => memories[node].findLast(({start}) => start <= t);
const countHeld = (node, t) => upperBound(memoryAt(node, t).storeTimes, t);

// Returns the arrival by which a node holds an item at a moment, if there is one.
const arrivalAt = (node, item, t) => {
  const arrival = memoryAt(node, t).items.get(item);
  return arrival?.[1] <= t ? arrival : undefined;
};

// Whether a read since the node's last loss of memory is known to have returned the item.
const hasReturned = (node, item, t) => {
  const {start} = memoryAt(node, t);
  const isProof = read => read?.node === node && start < read.t && read.t <= t && read.has(item);
  return isProof(finalReads[node]) || readsAfterKills.some(isProof);
};

// For each item, its first arrival at each node: [node, time, message or -1].
const arrivals = new Map([...addRequests.keys()].map(value => [value, []]));
const startOf = item => requestTimes[addRequests.get(item)] ?? arrivals.get(item)?.[0][1];
const countNodes = arrived => arrived.filter(([node]) => !isService(node)).length;

// Returns the arrivals of an item at nodes that had been killed with it, in the order of time.
const listReturns = item =>
  memories
    .flatMap(list => list.flatMap(({items}) => (items.has(item) ? [items.get(item)] : [])).slice(1))
    .sort(([, t, message], [, otherTime, other]) => t - otherTime || message - other);

const isRead = node => memories[node].some(({reads}) => reads.length);
const hasReads = () => memories.some((_, node) => isRead(node));
const readAt = (node, t) => memoryAt(node, t).reads.findLast(read => read.t <= t);
// A node without a client is never read. After a PASS, it is filled by what it has received.
const lacksReads = node => !isForeign && data.outcome === 'PASS' && !isRead(node);

// Each message with its arrival, sorted by send time: [message, time, fate, event]. A duplicated
// message arrives twice, and one that is still in flight has no fate or event.
const flights = [];

// The partitions: {kind, start, end, pairs}. `pairs` has the keys of the cut directions.
const cuts = [];
const cutAt = t => cuts.find(cut => cut.start <= t && t < cut.end);

// The times at which each node was down or paused: {isDown, hasJournals, start, end}.
const absences = Array.from({length: serverCount}, () => []);
const absenceAt = (node, t) => absences[node].find(each => each.start <= t && t < each.end);
const nameAbsence = ({isDown}) => (isDown ? 'down' : 'paused');

// The events and decisions of nodes: {t, end, node, what, peers, detail}. `what` is the name of a
// log event.
const notes = [];
