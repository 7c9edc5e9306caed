// Reads the recording for the report's checks. From the page it takes only raw data: the nodes'
// logs, their parents, and the line at which a truncated report stops.

const isClientName = name => /^c\d/.test(name);
const indexOf = name => data.names.indexOf(name);
const namesOf = nodes => nodes.map(node => `n${node}`);

/** Returns the steps of the replay. A message gets its `fates`, and a request its `reply`. */
const readSteps = recorded => {
  const [sent, pending] = [new Map(), new Map()];
  const readSend = ({t, id, message: {src, dest, body}}) => {
    const message = {t, id, src, dest, body, fates: []};
    if (isClientName(src)) {
      pending.set(`${src} ${body.msg_id}`, message);
      return {t, event: 'request', message};
    }
    if (!isClientName(dest)) {
      sent.set(id, message);
      return {t, event: 'send', message};
    }

    const request = pending.get(`${dest} ${body.in_reply_to}`);
    if (!pending.delete(`${dest} ${body.in_reply_to}`)) return [];
    request.reply = message;
    return {t, event: 'reply', message: request};
  };

  return recorded.flatMap(line => {
    if (line.event === 'send') return readSend(line);
    if (line.nodes || ['cut', 'heal'].includes(line.event)) return line;
    if (!['recv', 'drop'].includes(line.event) || !sent.has(line.id)) return [];
    const step = {...line, message: sent.get(line.id)};
    step.message.fates.push(step);
    return step;
  });
};

/** Notes in each delta how many of its items its sender's incarnation has sent before. */
const markRepeats = steps => {
  const [ends, lives] = [new Map(), {}];
  for (const {t, event, nodes, message} of steps) {
    if (event === 'kill') for (const name of namesOf(nodes)) lives[name] = t;
    if (event !== 'send' || message.body.type !== 'delta') continue;

    const {offset, values} = message.body;
    const stream = `${message.src} ${message.dest} ${lives[message.src]}`;
    const end = ends.get(stream) ?? 0;
    message.repeats = values.filter((_, k) => offset + k < end).length;
    ends.set(stream, Math.max(end, offset + values.length));
  }
};

/** Notes when each client gave up on a request, and returns the final reads by node. */
const readHistory = (history, asked, until) => {
  const [invoked, finals] = [{}, new Map()];
  for (const line of history) {
    if (line.event === 'invoke') {
      invoked[line.client] = line;
      continue;
    }

    const {src = line.client, final} = invoked[line.client];
    if (line.event === 'timeout' && line.t <= until)
      asked.findLast(it => it.src === src && it.t < line.t).gaveUp = line.t;
    if (final && line.ranges) finals.set(asked.findLast(it => it.src === src).dest, line);
  }
  return new Map([...finals].sort(([a], [b]) => indexOf(a) - indexOf(b)));
};

/** Returns every read of a set. One may only list what is added to its client's previous read. */
const readSetReads = (history, nodes) => {
  const previous = {};
  return history
    .filter(it => it.ranges ?? it.added)
    .map(({t, client, added, ranges = [...previous[client], ...added]}) => {
      previous[client] = ranges;
      return {t, node: nodes[client.slice(1) % nodes.length], ranges};
    });
};

const readLogs = () =>
  lines.flatMap(line => {
    const pattern = /^(\S+) t=(\S+) level=(\w+) event=(\S+)(?: peer=(\S+))? ?(.*)/;
    const [, node, time, level, what, peer, detail] = pattern.exec(line) ?? [];
    return what ? {t: Math.round(time * 1e6), node, level, what, peer, detail} : [];
  });

const readRecording = (allLines, history, outcome) => {
  const isTruncated = lineCount < allLines.length;
  const steps = readSteps(allLines.slice(0, lineCount));
  const end = Math.max(steps.at(-1).t, isTruncated ? 0 : 1e6);
  const [sent, asked] = ['send', 'request'].map(event =>
    steps.filter(it => it.event === event).map(it => it.message),
  );
  markRepeats(steps);

  const nodes = namesOf([...Array(outcome.nodes).keys()]);
  const program = outcome.program.split('/').at(-1);
  // Until an offset has moved, the star looks like a node that always sends its whole stream.
  const showsAcks = sent.some(it => it.body.offset > 0) || sent.every(it => it.body.ack <= 1);
  const isPlainStar = program === 'star' && sent.length > 0 && showsAcks;
  const design = program === 'hubcast' ? 'full' : isPlainStar ? 'star' : 'other';
  const isSet = ['broadcast', 'g-set'].includes(outcome.workload);
  const faults = steps.filter(it => !it.message);
  const isOnTree = ({src, dest}) =>
    data.parent[indexOf(src)] === indexOf(dest) || data.parent[indexOf(dest)] === indexOf(src);
  const isCalm =
    steps.every(it => it.message && it.event !== 'drop') &&
    sent.every(it => !it.body.values?.length || isOnTree(it));
  const hasKills = faults.some(it => it.event === 'kill');

  return {
    ...{allLines, history, outcome, isTruncated, end, steps, sent, asked, faults},
    ...{nodes, design, isSet, isOnTree, hasKills},
    finals: readHistory(history, asked, isTruncated ? end : Infinity),
    setReads: readSetReads(history, nodes),
    logs: readLogs(),
    dequeued: new Set(allLines.filter(it => it.event === 'dequeue').map(it => it.id)),
    hasQueues: design === 'star' || (design === 'full' && isSet && isCalm),
    showsReads: design === 'other' || !isSet || outcome.verdict !== 'PASS' || hasKills,
  };
};

/** Returns 'down', 'paused', or nothing for a node that runs. */
const outageAt = (name, t) => {
  const last = truth.faults.findLast(it => it.t <= t && it.nodes?.includes(indexOf(name)));
  return {kill: 'down', pause: 'paused'}[last?.event];
};

const partitionAt = t => {
  const last = truth.faults.findLast(it => it.t <= t && !it.nodes);
  return last?.event === 'cut' ? last : undefined;
};

/** After a crash, the testbed has not searched another program's messages for values. */
const lacksCarriers = () => truth.design === 'other' && truth.outcome.aborted;

const isInRead = ({ranges}, value) => ranges.some(([from, to]) => from <= value && value <= to);
const isAccepted = ({body, reply}) => reply?.body.type === `${body.type}_ok`;

/** The values of a set that a request adds, or that a message carries. */
const valuesIn = ({body}) =>
  truth.isSet ? (body.values ?? [body.message ?? body.element ?? []].flat()) : [];

/** Returns for each value its request, and how each node first got it. A step gets its `gains`. */
const findGains = () => {
  const adds = truth.asked.flatMap(request => valuesIn(request).map(value => [value, request]));
  const gains = new Map(adds.map(([value, request]) => [value, {request, nodes: new Map()}]));

  // Only what a node does shows that it has taken a request that had to wait.
  const findHolder = ({t, event, message}, value) => {
    const {request, nodes} = gains.get(value);
    if (event === 'send' && nodes.has(message.src) && !lacksCarriers()) return message.src;

    const hadToWait = truth.dequeued.has(request.id) || outageAt(request.dest, t);
    const isShown = {
      request: !hadToWait && (!request.reply || isAccepted(request)),
      reply: isAccepted(request),
      send: message.src === request.dest && !lacksCarriers(),
    };
    return event === 'recv' ? message.dest : isShown[event] && request.dest;
  };

  for (const step of truth.steps.filter(it => it.message)) {
    const carrier = step.event === 'recv' ? step.message : undefined;
    step.gains = valuesIn(step.message)
      .map(value => ({value, node: findHolder(step, value), carrier}))
      .filter(it => it.node);
    for (const {value, node} of step.gains)
      if (!gains.get(value).nodes.has(node)) gains.get(value).nodes.set(node, {t: step.t, carrier});
  }
  return gains;
};
