// Derives the state of the star's links from the recording, by the rules of `src/star/link.rs`.
//
// A node's inputs decide the offset, values and ack of its next delta, so each delta checks the
// derived state. Nothing here knows when a delta is due: an edited star may have other timers.

/**
 * @typedef {object} Link One node's side of a link, as in `src/star/link.rs`.
 * @property {number[]} values Its stream. All states of a side share this list, which only grows.
 * @property {number} length How many of those it has queued so far.
 * @property {number} acked
 * @property {number} sent
 * @property {number} received
 * @property {number} [unsentSince] When it queued the oldest value that it has not sent.
 * @property {number} [unackedSince] When it last sent values, if any of them awaits an ack.
 * @property {number} [owedSince] When the first values arrived after its last delta.
 *
 * @typedef {{offset: number, values: number[], ack: number}} Delta
 * @typedef {{from: number, to: number, delta: Delta, due: number}} Transit
 * @typedef {{at: number, line: number, key: string}} Cause An event: its time, its place in the
 *   recording and its `eventKey`.
 * @typedef {{cause: Cause, link: Link, input?: (link: Link) => Link}} Change A new state, and the
 *   input that led to it, if any.
 * @typedef {{id: number, node: number, value: number, at: number, reply: any}} Broadcast
 */

/**
 * How long a process may take to read an input. What it sends until then may have crossed that
 * input.
 */
const READ_TIME = 250;

/** @type {() => Link} */
const newLink = () => ({values: [], length: 0, acked: 0, sent: 0, received: 0});
/** @type {(node: number) => number[]} */
const neighboursOf = node => (node === 0 ? allNodes().slice(1) : [0]);
/**
 * Whether a message is a delta between the hub and a leaf.
 * @type {(from: number, to: number, body: any) => boolean}
 */
const isSpokeDelta = (from, to, body) =>
  isStarDelta(body) && (from === 0) !== (to === 0) && Math.max(from, to) < SERVICE;

/** @type {(link: Link, at: number) => Link} As in `Link::queue`. */
const afterQueueing = (link, at) => ({
  ...link,
  length: link.length + 1,
  unsentSince: link.unsentSince ?? at,
});

/** @type {(link: Link, at: number, delta: Delta) => Link} As in `Link::receive`. */
const afterReceiving = (link, at, {offset, values, ack}) => {
  const acked = link.acked < ack && ack <= link.sent ? ack : link.acked;
  return {
    ...link,
    acked,
    received: Math.max(link.received, offset + values.length),
    unackedSince: acked < link.sent ? link.unackedSince : undefined,
    owedSince: link.owedSince ?? (values.length ? at : undefined),
  };
};

/** @type {(link: Link, at: number) => Link} As in `Link::transmit`. */
const afterSending = (link, at) => ({
  ...link,
  sent: link.length,
  unsentSince: undefined,
  unackedSince: link.acked < link.length ? at : undefined,
  owedSince: undefined,
});

/** @type {(link: Link) => Delta} What the star would send in this state. */
const nextDelta = ({values, length, acked, received}) => ({
  offset: acked,
  values: values.slice(acked, length),
  ack: received,
});
/** @type {(delta: Delta) => string} */
const describeDelta = ({offset, values, ack}) =>
  `${asText(values)} at offset ${offset}, ack ${ack}`;

/** Replays a recording, up to the first message that the star would not have sent. */
class Streams {
  /** @type {Change[][][]} The history of each side of each link, by node and neighbour. */
  changes = allNodes().map(() => allNodes().map(() => []));
  /** @type {Moment & {reason: string} | undefined} */
  contradiction;
  /**
   * `firstSend` began its latest turn.
   * @type {{phase: 'down' | 'starting' | 'up', values: Set<number>, firstSend?: Cause}[]}
   */
  nodes = allNodes().map(() => ({phase: 'up', values: new Set()}));
  /** @type {Cause[]} The kill that ended each node's latest time up. */
  kills = [];
  /** @type {Map<number, Transit>} */
  transits = new Map();
  /**
   * The requests that their node has yet to read, usually because it is down.
   * @type {Set<Broadcast>}
   */
  unread = new Set();
  /** A simulated star reads an input at the instant of its arrival. */
  readTime = DATA.program === 'star' ? 0 : READ_TIME;

  /** @param {any[]} lines The events of `messages.jsonl`, including any warm-up. */
  constructor(lines) {
    const replies = lines.filter(({message}) => message?.body.type === 'broadcast_ok');
    this.replies = new Map(
      replies.map(reply => [
        `${reply.message.dest} ${asText(reply.message.body.in_reply_to)}`,
        reply,
      ]),
    );
    for (const node of allNodes()) this.clear({at: -Infinity, line: -1, key: ''}, node);

    for (const [line, event] of lines.entries()) {
      this.handleEvent({at: timeOf(event), line, key: keyOf(event, line)}, event);
      if (this.contradiction) break;
    }
  }

  /** @param {Cause} cause @param {any} event */
  handleEvent(cause, event) {
    const transit = this.transits.get(messageIdOf(event));
    if (event.event === 'send') this.handleMessage(cause, event);
    if (event.event === 'recv' && transit) this.receive(cause, transit);
    if (event.event === 'delay' && transit) transit.due += event.by / 1000;
    if (event.event === 'duplicate' && transit)
      this.transits.set(-event.id, {...transit, due: transit.due + event.after / 1000});

    if (event.event !== 'kill' && event.event !== 'start') return;
    for (const node of event.nodes) {
      if (this.nodes[node].phase === 'up') this.kills[node] = cause;
      this.nodes[node] = {phase: event.event === 'kill' ? 'down' : 'starting', values: new Set()};
      this.clear(cause, node);
    }
  }

  /** Resets a node's side of its links. @param {Cause} cause @param {number} node */
  clear(cause, node) {
    for (const peer of neighboursOf(node)) this.changes[node][peer].push({cause, link: newLink()});
  }

  /** @param {Cause} cause @param {any} event */
  handleMessage(cause, event) {
    const {src, dest, body} = event.message;
    const [from, to] = [indexOf(src), indexOf(dest)];
    if (from < 0) return this.handleRequest(cause, to, event);
    if (to < 0) return this.handleReply(cause, from, event);
    if (!isSpokeDelta(from, to, body))
      return this.contradict(
        cause,
        `${src} sent ${dest} ${asText(body)}, but the star sends only deltas, to or from n0`,
      );

    const delta = {offset: body.offset, values: body.values ?? [], ack: body.ack};
    this.transits.set(event.id, {from, to, delta, due: cause.at + story.latency});
    if (this.nodes[from].phase === 'up') return this.send(cause, from, to, delta);

    // What a node wrote just before it was killed may be recorded afterwards.
    const [kill, changes] = [this.kills[from], this.changes[from][to]];
    if (kill.at !== cause.at) return;
    const sinceKill = changes.splice(changes.findIndex(each => each.cause === kill));
    this.send(cause, from, to, delta);
    changes.push(...sinceKill);
  }

  /**
   * Only the reply shows whether a node took a value, and when.
   * @param {Cause} cause
   * @param {number} node
   * @param {any} event
   */
  handleRequest(cause, node, {id, message: {src, body}}) {
    const reply = this.replies.get(`${src} ${asText(body.msg_id)}`);
    if (body.type !== 'broadcast' || !reply || !this.nodes[node]) return;

    const {phase} = this.nodes[node];
    const isPrompt = phase === 'up' && timeOf(reply) - cause.at <= this.readTime;
    if (isPrompt) {
      // A node that has just restarted reads its queued requests first.
      this.readRequests(cause, request => request.node === node && request.reply.id < reply.id);
      this.addValue(cause, node, body.message);
    } else {
      this.unread.add({id, node, value: body.message, at: cause.at, reply});
    }
  }

  /** @param {Cause} cause @param {number} node @param {any} reply */
  handleReply(cause, node, reply) {
    if (reply.message.body.type === 'init_ok' && this.nodes[node]?.phase === 'starting')
      this.nodes[node].phase = 'up';
    this.readRequests(cause, request => request.reply === reply);
  }

  /** @param {Cause} cause @param {(request: Broadcast) => boolean} isRead */
  readRequests(cause, isRead) {
    for (const request of [...this.unread].filter(isRead)) {
      this.unread.delete(request);
      if (this.nodes[request.node].phase === 'up')
        this.addValue({...cause, key: eventKey('recv', request.id)}, request.node, request.value);
    }
  }

  /** @param {Cause} cause @param {Transit} transit */
  receive(cause, {from, to, delta, due}) {
    // Requests and deltas wait for a node in one queue.
    this.readRequests(cause, request => request.node === to && request.at <= due);
    this.addInput(cause, to, from, link => afterReceiving(link, cause.at, delta));
    for (const value of delta.values) this.addValue(cause, to, value, from);
  }

  /** @param {Cause} cause @param {number} node @param {number} value @param {number} [sender] */
  addValue(cause, node, value, sender) {
    if (this.nodes[node].values.has(value)) return;
    this.nodes[node].values.add(value);

    for (const peer of neighboursOf(node).filter(peer => peer !== sender)) {
      this.latestLink(node, peer).values.push(value);
      this.addInput(cause, node, peer, link => afterQueueing(link, cause.at));
    }
  }

  /** @param {number} node @param {number} peer */
  latestLink(node, peer) {
    const changes = this.changes[node][peer];
    return changes[changes.length - 1].link;
  }

  /**
   * @param {Cause} cause
   * @param {number} node
   * @param {number} peer
   * @param {(link: Link) => Link} input
   */
  addInput(cause, node, peer, input) {
    this.changes[node][peer].push({cause, input, link: input(this.latestLink(node, peer))});
  }

  /**
   * A delta is recorded when the testbed reads it, which may be after more input for its sender. So
   * this looks for the recent state that explains the delta, and moves any later inputs after it.
   * @param {Cause} cause @param {number} from @param {number} to @param {Delta} delta
   */
  send(cause, from, to, delta) {
    const [node, changes] = [this.nodes[from], this.changes[from][to]];
    const oldest = changes.findLastIndex(
      each => !each.input || cause.at - each.cause.at > this.readTime,
    );
    const fitting = changes
      .slice(oldest)
      .filter(({link}) => JSON.stringify(nextDelta(link)) === JSON.stringify(delta));

    // Several fit if an input was a duplicate. A node writes all the deltas of a turn together.
    const firstSend = node.firstSend?.at === cause.at ? node.firstSend : cause;
    node.firstSend = firstSend;
    const before = fitting.findLast(each => each.cause.line < firstSend.line) ?? fitting.at(-1);
    if (!before) {
      const expected = describeDelta(nextDelta(this.latestLink(from, to)));
      return this.contradict(
        cause,
        `n${from} sent n${to} ${describeDelta(delta)}, where the star would send ${expected}`,
      );
    }

    const crossed = changes.splice(changes.lastIndexOf(before) + 1);
    const at = crossed[0]?.cause.at ?? cause.at;
    changes.push({cause: {...cause, at}, link: afterSending(before.link, at)});
    for (const each of crossed) if (each.input) this.addInput(each.cause, from, to, each.input);
  }

  /** @param {Cause} cause @param {string} reason */
  contradict({at, key}, reason) {
    this.contradiction = {t: Math.max(0, at), key, reason};
  }
}

/**
 * Another program counts as a port if its first message is the star's.
 * @type {(lines: any[]) => Streams | undefined}
 */
const deriveStreams = lines => {
  const first = lines.find(
    ({message}) => message && indexOf(message.src) >= 0 && indexOf(message.dest) >= 0,
  )?.message;
  const isPort =
    run.workload === 'broadcast' &&
    first &&
    isSpokeDelta(indexOf(first.src), indexOf(first.dest), first.body);
  return DATA.program === 'star' || isPort ? new Streams(lines) : undefined;
};

/** @type {() => boolean} Whether the streams are known at the time on screen. */
const hasStreams = () => isStar() && !hasHappened(run.streams?.contradiction);

/**
 * A node's side of a link at the step on screen, or `before` the event with that key.
 * @type {(node: number, peer: number, before?: string) => Link}
 */
const findLink = (node, peer, before) => {
  const changes = run.streams?.changes[node][peer] ?? [];
  const next = changes.findIndex(
    ({cause}) => cause.key === before || !hasHappened({t: cause.at, key: cause.key}),
  );
  return changes.at(next < 0 ? -1 : next - 1)?.link ?? newLink();
};

/** @type {(node: number) => number[]} The values that a node has yet to send to some neighbour. */
const findUnsent = node =>
  neighboursOf(node)
    .map(peer => findLink(node, peer))
    .flatMap(({values, sent, length}) => values.slice(sent, length));
