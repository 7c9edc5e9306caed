// Checks the links, batches and events of the star and the full node.

const peersOf = src =>
  truth.design === 'other' ? [] : truth.nodes.filter(dest => truth.isOnTree({src, dest}));

/** `queue` has the values that have yet to be sent, each with the time since which it waits. */
const emptyLink = () => ({
  ...{sent: 0, acked: 0, received: 0, theirs: 0},
  ...{offsets: new Set(), queue: new Map()},
});

/** Returns the times since which the segment's new values have waited. */
const sendOnLink = (
  link,
  {offset, una = offset, incarnation, epoch = incarnation, values = []},
) => {
  Object.assign(link, {epoch, acked: una, sent: Math.max(link.sent, offset + values.length)});
  const flushed = values.filter(it => link.queue.has(it)).map(it => [it, link.queue.get(it)]);
  for (const value of values) link.queue.delete(value);
  return flushed;
};

const receiveOnLink = (link, {offset, una = offset, ack, yours, peer = yours, values = []}) => {
  if (peer === link.epoch && ack <= link.sent) link.acked = Math.max(link.acked, ack);
  values.forEach((_, k) => link.offsets.add(offset + k));
  link.received = Math.max(link.received, una);
  while (link.offsets.has(link.received)) link.received++;
};

/** A star that hears from another incarnation skips an offset, and queues all that it holds. */
const startOver = (link, t, held) => {
  const queue = new Map([...held].map(value => [value, link.queue.get(value) ?? t]));
  Object.assign(link, emptyLink(), {acked: link.sent + 1, sent: link.sent + 1, queue});
};

/** Returns each end of a link by `src dest`, with its `states` and the `batches` that left it. */
const replayLinks = () => {
  const ends = new Map();
  for (const src of truth.nodes)
    for (const dest of peersOf(src))
      ends.set(`${src} ${dest}`, {src, dest, ...emptyLink(), states: [], batches: []});
  const endsOf = Map.groupBy(ends.values(), it => it.src);
  const held = new Map(truth.nodes.map(node => [node, new Set()]));

  const change = (link, t, apply) => {
    if (!link) return;
    apply(link);
    const {sent, acked, received, queue} = link;
    link.states.push({
      t,
      sent,
      acked,
      received,
      queued: queue.size,
      unacked: sent + queue.size - acked,
    });
  };
  const gain = (t, {node, value, carrier}) => {
    if (!truth.hasQueues || held.get(node).has(value)) return;
    held.get(node).add(value);
    for (const link of endsOf.get(node))
      if (link.dest !== carrier?.src) change(link, t, () => link.queue.set(value, t));
  };
  const meet = (t, link, incarnation) => {
    const isNew = wordIf(
      'a link that starts over',
      link.theirs && link.theirs !== incarnation,
      true,
    );
    if (isNew) change(link, t, () => startOver(link, t, held.get(link.src)));
    link.theirs = incarnation;
  };
  const kill = (t, node) => {
    held.get(node).clear();
    for (const link of endsOf.get(node) ?? []) {
      link.batches.push({t, values: [...link.queue], isLost: true});
      change(link, t, () => Object.assign(link, emptyLink()));
    }
  };

  for (const {t, event, nodes, message: {id, src, dest, body} = {}, gains = []} of truth.steps) {
    if (event === 'recv' && truth.design === 'star')
      meet(t, ends.get(`${dest} ${src}`), body.incarnation);
    gains.forEach(it => gain(t, it));
    if (event === 'kill') namesOf(nodes).forEach(node => kill(t, node));
    if (body?.offset === undefined) continue;
    if (event === 'send')
      change(ends.get(`${src} ${dest}`), t, it =>
        it.batches.push({t, id, values: sendOnLink(it, body)}),
      );
    if (event === 'recv') change(ends.get(`${dest} ${src}`), t, it => receiveOnLink(it, body));
  }
  return ends;
};

const stateOfLink = ({states}, t) =>
  states.findLast(it => it.t <= t) ?? {sent: 0, acked: 0, received: 0, queued: 0, unacked: 0};

const isSuspected = ({src, dest}, t) => {
  const isNews = ({what}) => ['suspect', 'healthy', 'restarted'].includes(what);
  const last = truth.logs.findLast(
    it => it.t <= t && it.node === src && it.peer === dest && isNews(it),
  );
  const isForgotten = it =>
    it.event === 'kill' && it.t >= last.t && it.t <= t && it.nodes.includes(indexOf(src));
  return last?.what === 'suspect' && !truth.faults.some(isForgotten);
};

const checkLinkTable = (src, t, table) => {
  const wordLink = dest => {
    const link = truth.links.get(`${src} ${dest}`);
    const {unacked, acked, sent, received} = stateOfLink(link, t);
    const health = wordIf('a suspect link', isSuspected(link, t), 'suspect') || 'healthy';
    return {to: dest, unacked, acked, sent, received, state: health};
  };
  const names = ['to', 'unacked', 'acked', 'sent'];
  if (truth.hasQueues) names.push('received');
  if (truth.design === 'full') names.push('state');

  const rows = peersOf(src)
    .map(wordLink)
    .map(link => names.map(name => link[name]));
  expect(
    'the links of a node',
    rowsOf(table),
    [names, ...rows].map(row => row.join('|')),
  );
};

/** Where a node states its own counts, the replay above must have the same. */
const checkOwnCounts = () => {
  const stateAt = (src, dest, t) => stateOfLink(truth.links.get(`${src} ${dest}`), t);
  const inputs = new Set(truth.steps.filter(it => it.event !== 'send').map(it => it.t));
  const timed = truth.sent.filter(it => truth.hasQueues && truth.isOnTree(it) && !inputs.has(it.t));
  for (const {t, src, dest, body} of sample(timed, 50)) {
    expect('what a segment acknowledges', stateAt(src, dest, t).received, body.ack);
    if (truth.design === 'star')
      expect('what the star has unacked', stateAt(src, dest, t).unacked, body.values.length);
  }

  for (const {reply} of truth.hasQueues ? truth.asked : [])
    for (const {peer, unacked} of reply?.body.links ?? [])
      if (truth.isOnTree({src: reply.src, dest: peer}))
        expect('what the stats have unacked', stateAt(reply.src, peer, reply.t).unacked, unacked);
};

/** Returns a node's batches for its parent, or for its leaves. One spans less than a millisecond. */
const findBatches = (src, isForLeaves) => {
  const parts = [...truth.links.values()]
    .filter(
      it => it.src === src && isForLeaves === (data.parent[indexOf(it.dest)] === indexOf(src)),
    )
    .flatMap(({dest, batches}) => batches.map(it => ({...it, dest})))
    .sort((a, b) => a.t - b.t || a.id - b.id);

  // The full node has one batch for all leaves, so a value leaves it with its last copy.
  const lastParts = new Map(parts.flatMap(part => part.values.map(([value]) => [value, part])));
  for (const part of truth.design === 'full' ? parts : [])
    part.values = part.values.filter(([value]) => lastParts.get(value) === part);

  const batches = [];
  for (const part of parts.filter(it => it.values.length)) {
    const last = batches.at(-1)?.at(-1);
    const isRepeat = truth.design === 'star' && batches.at(-1)?.some(it => it.dest === part.dest);
    if (part.t - last?.t < 1000 && last.isLost === part.isLost && !isRepeat)
      batches.at(-1).push(part);
    else batches.push([part]);
  }
  return batches.map(own => ({
    src,
    isForLeaves,
    parts: own,
    isLost: own[0].isLost,
    start: Math.min(...own.flatMap(it => it.values.map(([, since]) => since))),
    end: own.at(-1).t,
  }));
};

const wordBatch = ({src, isForLeaves, parts, isLost, start, end}) => {
  const hold = wordIf(
    'a held batch',
    end - start >= 1000,
    `, held for up to ${inMillis(end - start)}`,
  );
  if (truth.design === 'full') {
    const count = sum(parts.map(it => it.values.length));
    const action =
      wordIf('a batch of the full hub', isForLeaves, "'s batch is flushed") ||
      wordIf('a batch of a full leaf', true, " sends what it held for the hub's next batch");
    return `${src}${action}: ${counted(count, 'value')}${hold}`;
  }

  const most = Math.max(...parts.map(it => it.values.length));
  const bound = wordIf('a batch for several leaves', parts.length > 1 && most > 1, 'up to ');
  const action =
    wordIf('a lost batch', isLost, 'is killed, and loses its batch') ||
    `flushes its batch for ${listed(parts.map(it => it.dest))}`;
  return `${src} ${action}: ${bound}${counted(most, 'value')}${hold}`;
};

const checkBatches = () => {
  for (const [node, name] of truth.nodes.entries())
    for (const {batches, isForLeaves} of [directionsToHub[node], directionsToLeaves[node]])
      expect(
        'a batch',
        batches.map(it => `${it.end} ${describeBatch(it)}`),
        findBatches(name, isForLeaves).map(it => `${it.end} ${wordBatch(it)}`),
      );
};

/** Returns the nodes' events. Those of one kind and node that are at most 20 ms apart are one. */
const findNotes = () => {
  const isLogged = ({what, level}) =>
    what === 'from-the-past' || (what !== 'init' && level !== 'debug');
  const ofStep = ({t, event, nodes, message}) => {
    if (event === 'start') return namesOf(nodes).map(node => ({t, node, what: 'start'}));
    if (event !== 'send') return [];
    const {src: node, dest: peer, body} = message;
    if (body.type === 'sync') return {t, node, peer, what: 'sync'};
    return kindOfMessage(message) === 'gap report' && truth.isOnTree(message)
      ? {t, node, peer, what: 'hole'}
      : [];
  };
  const all = [...truth.logs.filter(isLogged), ...truth.steps.flatMap(ofStep)];

  const joined = [];
  for (const note of all.sort((a, b) => a.t - b.t)) {
    const last = joined.findLast(it => it.node === note.node && it.what === note.what);
    if (!note.peer || !(note.t - last?.end <= 20000))
      joined.push({...note, end: note.t, peers: new Set([note.peer])});
    else Object.assign(last, {end: note.t}).peers.add(note.peer);
  }
  return joined;
};

const wordNote = ({node, what, peers, detail}) => {
  const names = listed([...peers]);
  const [within, network] = ['within', 'network'].map(it => detail?.match(`${it}=(\\d+)`)?.[1]);
  const target = `a round trip takes ${network} ms, and the latency target is ${within} ms`;
  const isBackup = [...peers].some(peer => indexOf(peer) < indexOf(node));
  const backup = isBackup ? `uses ${names} as its backup hub` : `opens a bridge to ${names}`;
  const rare = {
    start: 'restarts',
    sync: `sends ${names} its digest`,
    hole: `reports a gap to ${names}`,
    restored: `reads its journal (${detail})`,
    ignored: `does not execute a message (${detail?.length > 80 ? `${detail.slice(0, 80)} ...` : detail})`,
    'from-the-past': `ignores a segment of ${names}'s earlier incarnation`,
    'promise-kept': `can meet its latency target again: ${target}`,
  };
  const action =
    wordIf('a suspicion', what === 'suspect', `marks ${names} as suspect: no reply in time`) ||
    wordIf('the end of a suspicion', what === 'healthy', `marks ${names} as healthy`) ||
    wordIf('a backup hub', what === 'stand-in', `${backup}: ${names} answered`) ||
    wordIf('a detected restart', what === 'restarted', `detects a restart of ${names}`) ||
    wordIf(
      'a missed target',
      what === 'promise-broken',
      `cannot meet its latency target: ${target}`,
    ) ||
    rare[what];
  return `${node} ${action ?? [`logs ${what}`, names, detail].filter(Boolean).join(', ')}`;
};

const checkLinks = () => {
  expect(
    'an event of a node',
    notes
      .filter(it => it.what !== 'log')
      .map(it => `${it.t} ${describeNote(it)}`)
      .sort(),
    truth.notes.map(it => `${it.t} ${wordNote(it)}`).sort(),
  );
  // A real node may not yet have read what the recording has delivered.
  if (truth.outcome.virtual) checkOwnCounts();
  checkBatches();
};
