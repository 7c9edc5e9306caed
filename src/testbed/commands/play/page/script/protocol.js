// Works out from the messages so far the nodes' roles, and what waits in hubcast's nodes.

/** @typedef {{role: string, status: string[], batch: unknown[]}} NodeState */

/** @type {(node: number, peer: number) => unknown[]} What it next sends there, before any kill. */
const findNextPayload = (node, peer) => {
  const next = run.messages.find(
    each => each.from === node && each.to === peer && each.payload.length && !isSent(each),
  );
  return next && lastKill(node, asOf(next.sent)) === lastKill(node) ? next.payload : [];
};

/**
 * The values that the hub has yet to send to some leaf, or a leaf to the hub.
 * @type {(node: number, sent: Message[], received: Message[]) => unknown[]}
 */
const findBatch = (node, sent, received) => {
  if (run.workload === 'kafka') return [];
  const arrived = received.flatMap(each => each.payload);
  // A counter's total, like a write, replaces the earlier ones for its key.
  const items =
    run.workload === 'broadcast'
      ? valuesOf(node).values.filter(value => run.requests.some(each => each.value === value))
      : node === 0
        ? [...new Map(arrived.map(item => [String(item).split('=')[0], item])).values()]
        : [];
  const peers = neighboursOf(node).filter(peer => !isDown(peer) && !isCut(node, peer));

  // After a fault, values take other routes too, so only a later message proves that they waited.
  const hasHadFault =
    [...run.outages, ...run.cuts.slice(1)].some(hasHappened) ||
    run.messages.some(each => (isDropped(each) || each.lateBy) && isSent(each));
  return peers.flatMap(peer => {
    const known = new Set([
      ...(isCounter() ? [] : valuesOf(peer).values),
      ...[...sent, ...received]
        .filter(each => each.from === peer || each.to === peer)
        .flatMap(each => each.payload),
    ]);
    const due = hasHadFault ? findNextPayload(node, peer) : items;
    return items.filter(item => !known.has(item) && due.includes(item));
  });
};

/**
 * The items that a node has sent, and that their receiver has yet to acknowledge.
 * @type {(sent: Message[], received: Message[]) => unknown[]}
 */
const findUnacked = (sent, received) => {
  const acks = new Map();
  for (const {from, body} of received)
    acks.set(
      `${from} ${body.peer}`,
      Math.max(body.ack ?? 0, acks.get(`${from} ${body.peer}`) ?? 0),
    );
  const unacked = sent
    .filter(each => each.payload.length)
    .flatMap(({to, body}) =>
      payloadOf({
        values: body.values?.slice(
          Math.max(0, (acks.get(`${to} ${body.epoch}`) ?? 0) - body.offset),
        ),
      }),
    );
  return [...new Set(unacked)];
};

/** @type {(message: Message) => any[]} The sender's own items of the log protocol. */
const logItemsOf = ({from, body}) =>
  /** @type {any[]} */ (body.values ?? []).filter(
    item => item?.from === from && item.term !== undefined,
  );

/** @type {() => NodeState[]} The state of each node at the time on screen. */
const findNodeStates = () => {
  // An edited star may have other links.
  const isKnown =
    isHubcast ||
    (isStar() && run.messages.every(({from, to, body}) => isSpokeDelta(from, to, body)));
  /** @type {NodeState[]} */
  const states = allNodes().map(node => ({
    role: !isKnown ? '' : node ? 'leaf' : 'hub',
    status: [],
    batch: hasStreams() ? findUnsent(node) : [],
  }));
  for (const node of allNodes().filter(node => isDown(node))) {
    const queued = run.messages.filter(each => each.to === node && isQueued(each)).length;
    if (queued) states[node].status.push(`${plural(queued, 'message')} queued`);
  }
  if (!isHubcast) return states;
  const messages = run.messages.filter(isSent);
  let leader = {node: 0, term: 0};
  for (const node of allNodes().filter(node => !isDown(node))) {
    const since = lastKill(node);
    const sent = messages.filter(each => each.from === node && each.sent > since);
    const received = messages.filter(
      each => each.to === node && each.fate === 'arrived' && isSettled(each) && each.end > since,
    );
    // `need` is odd while a leaf needs its link to another: a backup hub if that is an earlier one.
    for (const [peer, need] of new Map(sent.map(each => [each.to, each.body.need])))
      if (need % 2 === 1 && 0 < peer && peer < node) states[peer].role = 'backup hub';
    if (run.workload === 'kafka') {
      const items = sent.flatMap(logItemsOf);
      // A probe retransmits old items, so the last item sent need not be the newest.
      const newest = (/** @type {string} */ name) =>
        items.reduce((most, item) => Math.max(most, item[name] ?? 0), 0);
      if (items.length)
        states[node].status.push(`term ${newest('term')}, commit ${newest('commit')}`);
      const append = items.findLast(item => item.append && item.term === newest('term'));
      if (append?.term > leader.term) leader = {node, term: append.term};
      continue;
    }
    const [waiting, unacked] = [
      new Set(findBatch(node, sent, received)),
      findUnacked(sent, received),
    ];
    // In the order in which the node holds them, whichever peer they wait for.
    const batch = [
      ...new Set([...valuesOf(node).values.filter(value => waiting.has(value)), ...waiting]),
    ];
    states[node].batch = batch;
    if (batch.length) states[node].status.push(`next batch: ${abbreviate(batch)}`);
    if (unacked.length) states[node].status.push(`awaits ack: ${abbreviate(unacked)}`);
  }
  if (run.workload === 'kafka' && !isDown(leader.node)) states[leader.node].role += ', leader';
  return states;
};
