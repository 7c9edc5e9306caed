// Reads a story's text and its recording, without any of the page's code.

const nodeOf = name => (name[0] === 'n' ? Number(name.slice(1)) : undefined);
const endOf = ({body}) => body.offset + (body.values?.length ?? 0);
const joins = ({from, to}, a, b) => (from === a && to === b) || (from === b && to === a);

/** What happened in a run. A question is about the time on screen, unless it names another. */
class Truth {
  isStar = DATA.program === 'star';
  /** The messages between nodes, with the network's copies and those of the warm-up. */
  messages = [];
  /** The clients' requests, each with its `reply`. */
  requests = [];

  constructor(text, {lines, sentences}) {
    this.text = text;
    this.nodes = [...Array(Number(text.match(/nodes (\d+)/)[1])).keys()];
    this.latency = Number(text.match(/latency (\d+)/)?.[1] ?? 100);
    this.write = text.match(/broadcast|add|send|txn/)[0];
    this.hasJournals = /journal/.test(text) && !this.isStar;
    this.transcript = sentences;

    const begin = lines.findIndex(({event}) => event === 'begin');
    const zero = lines[begin].t;
    this.events = lines.map((line, index) => ({...line, index, at: (line.t - zero) / 1000}));
    this.faults = this.events.filter(({event}) => /kill|start|cut|heal/.test(event));
    for (const event of this.events) this.read(event);

    this.shown = this.messages.filter(each => each.index > begin);
    this.gains = this.nodes.map(node => this.findGains(node));
  }

  read(event) {
    const {id, copy, at, index} = event;
    const message = this.messages.find(each => each.id === (copy ? -id : id));
    if (event.event === 'end') this.isOver = true;
    if (event.event === 'send') this.readSend(event);
    if (event.event === 'delay') message.lateBy = event.by / 1000;
    if (event.event === 'duplicate') {
      message.hasCopy = true;
      this.messages.push({...message, id: -id, isCopy: true, lateBy: event.after / 1000});
    }
    if (event.event === 'recv' || event.event === 'drop')
      Object.assign(message, {end: at, endIndex: index, fate: event.why ?? 'arrived'});
  }

  readSend({id, at, index, message: {src, dest, body}}) {
    const sent = {id, at, index, src, body, from: nodeOf(src), to: nodeOf(dest)};
    if (sent.from === undefined) {
      const isFinalRead = this.isOver && /read|poll/.test(body.type);
      if (isFinalRead) this.firstFinalRead ??= index;
      else if (!/init|topology/.test(body.type)) this.requests.push(sent);
    } else if (sent.to === undefined) {
      const isAsker = each => each.src === dest && each.body.msg_id === body.in_reply_to;
      const request = this.requests.find(isAsker);
      if (request) request.reply = sent;
    } else {
      this.messages.push({...sent, end: Infinity, original: this.findOriginal(sent)});
    }
  }

  /** The last delta that went as far into the same stream, if this one has nothing new. */
  findOriginal(sent) {
    const hasItems = ({body}) => body.type === 'delta' && body.values.length > 0;
    if (!hasItems(sent)) return undefined;

    const isInit = ({message}) => message?.src === sent.src && message.body.type === 'init_ok';
    const init = this.events.findLast(each => each.index < sent.index && isInit(each));
    // The full node may send before it replies to `init`.
    const isSameProcess = each =>
      this.isStar ? each.index > init.index : each.body.epoch === sent.body.epoch;
    const earlier = this.deltas(sent.from, sent.to).filter(isSameProcess);
    return earlier.findLast(each => hasItems(each) && endOf(each) >= endOf(sent));
  }

  deltas(from, to) {
    return this.messages.filter(each => each.from === from && each.to === to && !each.isCopy);
  }

  /** Each value that a star received, in order, with its sender unless that was a client. */
  findGains(node) {
    if (!this.isStar) return [];

    const given = this.requests
      .filter(({to, reply, body}) => to === node && reply && body.type === 'broadcast')
      .map(({at, body, reply}) => ({at: reply.at, due: at, value: body.message}));
    const passed = this.messages
      .filter(({to, fate}) => to === node && fate === 'arrived')
      .sort((a, b) => a.endIndex - b.endIndex)
      .flatMap(each =>
        each.body.values.map(value => ({
          at: each.end,
          due: this.dueOf(each),
          value,
          from: each.from,
          index: each.endIndex,
        })),
      );
    return [...given, ...passed].sort((a, b) => a.at - b.at || a.due - b.due);
  }

  faultsOf(kind, node, now = t) {
    const isOwn = ({event, nodes}) => event.match(kind) && nodes[0] === node;
    return this.faults.filter(each => each.at <= now && isOwn(each));
  }

  /** A node's name, with a letter for its life at the line `index`, if it has restarted by `now`. */
  life(node, index, now = index) {
    const starts = this.faultsOf('start', node, Infinity);
    const letter = 'abcdefghijklmnopqrstuvwxyz'[starts.filter(each => each.index < index).length];
    return this.isStar && starts[0]?.index < now ? `n${node}${letter}` : `n${node}`;
  }

  lastKill(node) {
    return this.faultsOf('kill', node).at(-1)?.at ?? -Infinity;
  }

  isDown(node, now = t) {
    return this.faultsOf('kill|start', node, now).at(-1)?.event === 'kill';
  }

  running() {
    return this.nodes.filter(node => !this.isDown(node));
  }

  /** The directions that are cut, as in `0,2`. */
  cuts(now = t) {
    const last = this.faults.findLast(({event, at}) => at <= now && /cut|heal/.test(event));
    return last?.src_dest?.map(String) ?? [];
  }

  isCut(a, b, cuts = this.cuts()) {
    return cuts.includes(`${a},${b}`) || cuts.includes(`${b},${a}`);
  }

  isCutOff(node, cuts = this.cuts()) {
    const isSevered = peer => cuts.includes(`${node},${peer}`) && cuts.includes(`${peer},${node}`);
    return this.nodes.every(peer => peer === node || isSevered(peer));
  }

  /** Whether a `lose ... either` still waits for its message. */
  isArmed(a, b) {
    const step = [...this.text.matchAll(/(\d+) lose n(\d) n(\d) either/g)]
      .map(match => ({at: Number(match[1]), from: Number(match[2]), to: Number(match[3])}))
      .findLast(each => each.at <= t && joins(each, a, b));
    const isTaken = each => each.fate === 'loss' && each.at >= step.at && joins(each, a, b);
    return Boolean(step) && !this.sent().some(isTaken);
  }

  sent() {
    return this.shown.filter(({at}) => at <= t);
  }

  dueOf({at, lateBy = 0}) {
    return at + this.latency + lateBy;
  }

  isQueued(message) {
    const [{to, end}, due] = [message, this.dueOf(message)];
    return due <= t && t < end && (this.isDown(to) || this.isDown(to, due));
  }

  /**
   * Whether an event came after a kill. What a node did just before may be recorded later in that
   * instant, except in the full node's transcript.
   */
  follows({at, index}, kill) {
    const isInOrder = !this.isStar && this.transcript.length > 0;
    return at > kill.at || (isInOrder && at === kill.at && index > kill.index);
  }

  /** What a node had at `until`, if it has run since this `kill`. Undefined if nothing tells. */
  valuesBetween(node, kill, until) {
    const isWithin = each => (!kill || this.follows(each, kill)) && !this.follows(each, until);
    if (this.isStar) return distinct(this.gains[node].filter(isWithin).map(each => each.value));

    const isRead = each => each.event === 'values' && each.node === node && isWithin(each);
    const read = this.events.findLast(isRead);
    return read?.values ?? (this.hasJournals && kill ? undefined : []);
  }

  values(node, now = t) {
    return this.valuesBetween(node, this.faultsOf('kill', node, now).at(-1), {at: now});
  }

  firstHad(node, value) {
    if (this.isStar) return this.gains[node].find(each => each.value === value).at;
    return this.events.find(each => each.node === node && each.values?.includes(value)).at;
  }

  /** When the last kill took a value from a node, if any did. */
  lostAt(node, value) {
    if (this.hasJournals) return undefined;
    const kills = this.faultsOf('kill', node);
    const isLoss = (kill, index) =>
      this.valuesBetween(node, kills[index - 1], kill)?.includes(value);
    return kills.findLast(isLoss)?.at;
  }

  /** The story's requests so far. */
  given() {
    return this.requests.filter(({at}) => 0 <= at && at <= t);
  }

  isAcknowledged({reply}) {
    return reply?.at <= t && reply.body.type !== 'error';
  }

  acknowledgedAdds() {
    return this.given().filter(each => each.body.type === 'add' && this.isAcknowledged(each));
  }

  sum() {
    return this.acknowledgedAdds().reduce((sum, {body}) => sum + body.delta, 0);
  }

  /** What a message carries for the clients. */
  payload({body}) {
    const items = body.values ?? [];
    if (this.write === 'add')
      return items.map(([node, , plus, minus]) => `n${node} ${plus - minus}`);
    if (this.write === 'txn') return items.flatMap(item => item[3]).map(write => write.join(' '));
    if (this.write === 'broadcast') return items;

    const entries = items.flatMap(item => [
      ...((item.append ?? item.vote)?.entries ?? []),
      ...(item.commands ?? [item.propose ?? item]),
    ]);
    return distinct(entries.flatMap(each => each.msg ?? []));
  }

  /** The values that a link has queued, if `restart` is the delta that made it start over. */
  findQueued(node, peer, isPast, restart) {
    const gains = this.gains[node]
      .filter(({at}) => isPast(at))
      .filter((gain, _, all) => gain === all.find(({value}) => value === gain.value));
    const isOld = ({at, due, index = -1}) =>
      restart && (at - restart.end || due - this.dueOf(restart) || index - restart.endIndex) < 0;

    const old = sorted(gains.filter(isOld).map(({value}) => value));
    const later = gains.filter(gain => !isOld(gain) && gain.from !== peer);
    return [...old.map(value => ({value, at: restart.end})), ...later];
  }

  /** One end of a star's link, by the rules in star.md. Each wait is the time of its start. */
  linkEnd(node, peer) {
    const since = this.lastKill(node);
    const isPast = at => since < at && at <= t;
    const sent = this.deltas(node, peer).filter(({at}) => isPast(at));
    const sentBefore = index => Math.max(0, ...sent.filter(each => each.index < index).map(endOf));
    const arrived = this.messages
      .filter(each => each.from === peer && each.to === node && each.fate === 'arrived')
      .filter(({end}) => isPast(end))
      .sort((a, b) => a.endIndex - b.endIndex);

    // Each change of incarnation makes the link start over, one offset further on.
    const restarts = arrived
      .slice(1)
      .filter(({body}, index) => body.incarnation !== arrived[index].body.incarnation);
    const first = restarts.reduce((at, {endIndex}) => Math.max(at, sentBefore(endIndex)) + 1, 0);
    const received = arrived.slice(Math.max(0, arrived.indexOf(restarts.at(-1))));
    const stream = this.findQueued(node, peer, isPast, restarts.at(-1));

    const last = sent.at(-1);
    const isOurs = ({body}) => body.yours === last?.body.incarnation;
    const acks = received.filter(
      each => isOurs(each) && each.body.ack <= sentBefore(each.endIndex),
    );
    const acked = Math.max(first, ...acks.map(({body}) => body.ack));
    const count = Math.max(first, sentBefore(Infinity));
    const needsAck = each => each.body.values.length || !isOurs(each);
    return {
      values: stream.map(each => each.value),
      first,
      length: first + stream.length,
      acked,
      sent: count,
      received: Math.max(0, ...received.map(endOf)),
      unsent: stream[count - first]?.at,
      unacked: acked < count ? last.at : undefined,
      owed: received.find(each => needsAck(each) && !(each.endIndex < last?.index))?.end,
    };
  }
}
