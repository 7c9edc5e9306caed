// Checks the pictures and the texts that change with the time, at a few moments of each run.

/** Returns the arguments of each call that `draw` makes to a method of a canvas, and the line width. */
const spyOn = (id, method, draw) => {
  const context = $(id).getContext('2d');
  const calls = [];
  context[method] = (...args) => calls.push([...args, context.lineWidth]);
  draw();
  delete context[method];
  return calls;
};

/** Draws the page at a moment, and returns the texts in the tree. */
const drawAt = t => {
  setTime(t);
  return spyOn('tree', 'fillText', () => drawPage(0)).map(([text]) => String(text));
};

/** Returns the copies of messages in flight. One that is dropped at once stays visible briefly. */
const flightsAt = t =>
  truth.sent
    .filter(message => message.t <= t)
    .flatMap(message => {
      const endOf = it => (it.event === 'recv' ? it.t : Math.max(it.t, message.t + LOST_SHOWN));
      const ends = message.fates.length ? message.fates.map(endOf) : [Infinity];
      return ends.filter(end => end > t).map(end => ({message, end}));
    });

/** A value counts unless the run shows that the nodes need not keep it. */
const countAdded = t => {
  const isKept = ([value, {request}]) =>
    truth.outcome.aborted
      ? !request.reply || isAccepted(request)
      : (isAccepted(request) && !request.gaveUp) ||
        truth.outcome.lost.includes(value) ||
        nodesLacking(value).length < truth.finals.size;
  truth.added ??= [...truth.gains].filter(isKept).map(([, {request}]) => request.t);
  return truth.added.filter(at => at <= t).length;
};

const countHeld = (node, t) => gainsOfLife(node, t).size;

const isReadOf = (node, {event, message}) =>
  event === 'reply' && message.dest === node && sizeOfRead(message) >= 0;

const lastRead = (node, t) => {
  const reply = stepsOfLife(node, t).findLast(it => isReadOf(node, it))?.message.reply;
  return truth.showsReads && reply && {t: reply.t, size: reply.body.count, of: countAdded(reply.t)};
};

const wordNode = (node, t) => {
  if (truth.design === 'other') {
    const sent = truth.sent.filter(it => it.src === node && it.t <= t);
    const received = truth.steps.filter(
      it => it.event === 'recv' && it.message.dest === node && it.t <= t,
    );
    return [
      `${wordIf('a service', !truth.nodes.includes(node), 'Service') || 'Node'} ${node}`,
      `Until ${inSeconds(t)} it has sent ${counted(sent.length, 'message')} to other nodes and services, and received ${received.length}.`,
    ];
  }

  const hub = truth.design === 'star' ? 'the hub' : 'the root hub';
  const isParent = data.parent.includes(indexOf(node)) && node !== 'n0';
  const role =
    wordIf('a second hub', isParent, 'a hub') || `a leaf of n${data.parent[indexOf(node)]}`;
  const holdings = `${countHeld(node, t)} of ${counted(countAdded(t), 'value')}`;
  return [
    `Node ${node}, ${node === 'n0' ? hub : role}`,
    wordIf(
      'what a node holds',
      !truth.showsReads,
      `At ${inSeconds(t)} it holds ${holdings}. These are its links.`,
    ) || `These are its links at ${inSeconds(t)}.`,
  ];
};

const checkNode = (node, t) => {
  const [heading, sentences, table] = nodeDetails(indexOf(node));
  const [title, text] = wordNode(node, t);
  const read = lastRead(node, t);
  const words =
    read &&
    ` Its last read, at ${inSeconds(read.t)}, showed ${counted(read.size, 'value')}. Clients had added ${read.of} by then.`;
  expect('the details of a node', textsOf([heading, sentences]), [
    title,
    wordLife(node, t) + text + wordIf('a last read', read, words),
  ]);
  if (truth.design !== 'other') checkLinkTable(node, t, table);
};

const checkFill = (node, t) => {
  const read = lastRead(node, t);
  const [held, added] = [countHeld(node, t), countAdded(t)];
  const isNeverRead =
    truth.design !== 'other' &&
    truth.outcome.verdict === 'PASS' &&
    !truth.steps.some(it => isReadOf(node, it));

  const share = truth.showsReads && !isNeverRead ? read?.size / read?.of : held / added;
  const fill = Number.isFinite(share) ? Math.min(1, share) : 0;
  const drawn = drawnFills()[indexOf(node)] ?? fill;
  expect('the fill of a node', Math.abs(drawn - fill) < 1e-9 ? fill : drawn, fill);
  const missing = wordIf('missing values', !truth.showsReads && added > held, `−${added - held}`);
  const number = read?.size || read?.of ? `${read.size}/${read.of}` : missing;
  expect('the number beside a node', numberAtNode(indexOf(node)), number);
};

const wordHub = t => {
  const outage = outageAt('n0', t);
  if (wordIf('an absent hub', outage, true)) return `n0 is ${outage}`;

  const batch = findBatches('n0', true).find(it => it.start <= t && t < it.end);
  if (!batch) {
    const waits = ({src, queue}) => src === 'n0' && [...queue.values()].some(since => since <= t);
    return `n0 has ${[...truth.links.values()].some(waits) ? 'a' : 'no'} batch`;
  }
  const fate = wordIf('a batch that will be lost', batch.isLost, 'will be lost') || 'is flushed';
  const rest = Math.round((batch.end - t) / 1000);
  return `n0's ${truth.design === 'star' ? 'next ' : ''}batch ${fate} in ${rest} ms`;
};

const wordPartition = ({kind, src_dest: pairs}) => {
  const isUsed = (src, dest) => truth.sent.some(it => it.src === src && it.dest === dest);
  const isLink = ([src, dest]) =>
    truth.design === 'other' ? isUsed(src, dest) || isUsed(dest, src) : truth.isOnTree({src, dest});
  const count = counted(pairs.map(namesOf).filter(isLink).length, 'direction');
  return `partition ${kind} with ${count}${truth.design === 'other' ? '' : ' of the tree'} cut`;
};

/** A node's backup hub is one that it has logged as such, and used in the last two seconds. */
const backupHubsAt = t => {
  const isRecent = it =>
    it.t <= t && t - it.t < 2e6 && isOnStream(it) && kindOfMessage(it) !== 'ack';
  const used = truth.sent.filter(it => isRecent(it) && !truth.isOnTree(it));
  const isUsed = ends => used.some(it => ends.includes(it.src) && ends.includes(it.dest));
  const chosen = truth.notes.filter(it => it.what === 'stand-in' && it.t <= t);
  const hubsOf = ({node, peers}) =>
    [...peers].filter(it => indexOf(it) < indexOf(node) && isUsed([node, it]));
  return [...new Set(chosen.flatMap(hubsOf))].sort();
};

const checkTree = (t, written, flying) => {
  const cut = partitionAt(t);
  const suspects = [...truth.links.values()].filter(link => isSuspected(link, t));
  const nodeAt = ([x, y]) =>
    truth.nodes.find((_, node) => distanceTo(node, {x, y}) < tree.rim(node) + 1);
  const starts = spyOn('tree', 'moveTo', drawSuspectLinks).map(nodeAt);
  expect('who suspects in the tree', starts.sort(), suspects.map(it => it.src).sort());

  const hubs = state.backupHubs.map(node => `n${node}`);
  expect('the backup hubs', hubs.toSorted(), backupHubsAt(t));

  const wordOutage = outage => {
    const nodes = truth.nodes.filter(node => outageAt(node, t) === outage);
    return nodes.length && `${outage}: ${listed(nodes)}`;
  };
  const parts = [
    truth.isSet && `${counted(countAdded(t), 'value')} so far`,
    `${counted(flying.length, 'message')} in flight`,
    wordIf('a partition in the tree', cut, cut && wordPartition(cut)) || 'no partition',
    ...['down', 'paused'].map(wordOutage),
    wordIf('suspects in the tree', suspects.length, `${counted(suspects.length, 'link')} suspect`),
    wordIf('a backup hub in the tree', hubs.length, `backup hub: ${listed(hubs)}`),
  ];
  const hub = truth.hasQueues ? wordHub(t) : '';
  expect(
    'the description of the tree',
    $('tree').ariaLabel.replace(/^The \w+ /, ''),
    `at ${inSeconds(t)}: ${parts.filter(Boolean).join(', ')}.${hub && ` ${hub}.`}`,
  );
  expect(
    'the corners of the tree',
    written.filter(text => /^Partition|^n0\W/.test(text)),
    [cut && `Partition: ${cut.kind}`, hub].filter(Boolean),
  );
};

const checkFlights = (t, flying) => {
  const count = `In flight: ${counted(flying.length, 'message')}`;
  expect('the number of messages in flight', $('underwayhead').textContent, count);
  expect(
    'a message in flight',
    textsOf($('underway').querySelectorAll('li:has([data-message]) > :not(.mark)')),
    flying
      .slice(0, 5)
      .flatMap(({message, end}) => [
        `${message.src} → ${message.dest}, ${wordMessage(message)}`,
        end < Infinity ? `${Math.round((end - t) / 1000)} ms` : '',
      ]),
  );

  const marks = treeMarks.filter(mark => mark.message >= 0);
  expect(
    'the messages in the tree',
    marks.map(it => messages.id[it.message]),
    flying.map(it => it.message.id),
  );
  flying.forEach(({message: {t: start, src, dest, fates}, end}, k) => {
    const progress = (t - start) / (end - start);
    if (
      fates[0]?.event !== 'recv' ||
      fates.length > 1 ||
      fates[0].wire >= 0 ||
      Math.abs(progress - 0.5) < 0.1
    )
      return;
    const nearer =
      distanceTo(indexOf(src), marks[k]) < distanceTo(indexOf(dest), marks[k]) ? src : dest;
    expect('where a message is in the tree', nearer, progress < 0.5 ? src : dest);
  });
};

const checkColours = flying => {
  $('underway')
    .querySelectorAll('.mark')
    .forEach(({style: {color}}, k) => {
      const entry = $('legend').querySelector(`li:has([style*="fill:${color}"])`).textContent;
      const kind = kindOfMessage(flying[k].message);
      const name = truth.design === 'other' || isOnStream(flying[k].message) ? kind : 'other';
      expect('the legend for a colour', entry.includes(name) ? name : entry, name);
    });
};

const distanceTo = (node, {x, y}) => Math.hypot(x - tree.x(node), y - tree.y(node));

/** Returns the points of the tree's lines of this width. */
const traceLines = (t, width) => {
  setTime(t);
  const calls = spyOn('tree', 'lineTo', drawTree);
  return calls.filter(call => Math.abs(call[2] - width) < 0.01).map(([x, y]) => ({x, y}));
};

/** The picture of a link must have more of the cut's ink on the side whose messages are dropped. */
const checkDirections = ({t, src_dest: pairs}) => {
  const points = traceLines(t, 2.5);
  for (const [src, dest] of pairs.filter(
    ([a, b]) => data.parent[a] === b || data.parent[b] === a,
  )) {
    const [x, y] = [tree.x, tree.y].map(at => (at(src) + at(dest)) / 2);
    const near = points.filter(point => Math.hypot(point.x - x, point.y - y) < 20);
    const leans = near.some(point => distanceTo(dest, point) - distanceTo(src, point) > 1);
    const isOneWay = !pairs.some(([a, b]) => a === dest && b === src);
    expect(
      'the direction of a cut',
      near.length && leans,
      wordIf('a one-way cut', isOneWay, true) || false,
    );
  }
};

/** A dead node has a cross, a paused one two thicker bars, and one that is cut off a dashed rim. */
const checkNodeMarks = t => {
  const [starts, ends] = ['moveTo', 'lineTo'].map(it => spyOn('tree', it, drawNodes));
  const lines = ends.map(([x, y, width], k) => {
    const middle = {x: (x + starts[k][0]) / 2, y: (y + starts[k][1]) / 2};
    const gaps = truth.nodes.map((_, node) => distanceTo(node, middle));
    const gap = Math.min(...gaps);
    return {node: gaps.indexOf(gap), gap, width};
  });
  const covered = lines.filter(it => it.gap < 0.9 * tree.radiusOf(it.node));
  expect('the names under a mark', namesOf(covered.map(it => it.node)), []);

  const markOf = (_, node) => {
    const line = lines.find(it => it.node === node);
    return line && (line.width > 2 ? 'paused' : 'down');
  };
  const outages = truth.nodes.map(node => outageAt(node, t));
  expect('the outages in the tree', truth.nodes.map(markOf), outages);
  if (truth.design === 'other') return;

  const isCut = (a, b) => partitionAt(t)?.src_dest.some(it => it.includes(a) && it.includes(b));
  const isApart = node =>
    node > 0 && (isCut(node, data.parent[node]) || isApart(data.parent[node]));
  const rims = spyOn('tree', 'setLineDash', drawNodes).filter((_, k) => k % 2 === 0);
  expect(
    'which nodes are cut off',
    rims.map(([dashes]) => dashes.length > 0),
    truth.nodes.map((_, node) => isApart(node)),
  );
};

/** In a talk, a node that runs has a bar for each waiting value, up to five. */
const checkStacks = t => {
  const waitingAt = src =>
    peersOf(src).map(dest => stateOfLink(truth.links.get(`${src} ${dest}`), t).queued);
  const heights = truth.nodes
    .filter(it => !outageAt(it, t))
    .map(it => Math.min(5, Math.max(...waitingAt(it))));
  expect(
    'the stacks of waiting values',
    spyOn('tree', 'strokeRect', drawWaitingItems).length,
    sum(heights),
  );
};

const checkMoment = t => {
  const written = drawAt(t);
  const flying = flightsAt(t);

  const step = truth.steps.findLast(it => it.t <= t);
  const now = $('event').textContent.toLowerCase();
  expect('the present step', now, `${wordStep(step)} (at ${inSeconds(step.t)})`);
  expect('the clock', $('clock').textContent, inSeconds(t));

  checkTree(t, written, flying);
  checkFlights(t, flying);
  checkColours(flying);
  checkNodeMarks(t);
  checkDiagram();
  if (truth.hasQueues) checkStacks(t);
  for (const node of new Set(['n0', truth.nodes[1], ...sample(data.names, 2)])) {
    checkNode(node, t);
    if (truth.isSet) checkFill(node, t);
  }
};

const checkMoments = () => {
  const times = sample(truth.steps, 3, it => it.event).map(it => it.t);
  const lost = findBatches('n0', true).filter(it => it.isLost);
  const beforeLosses = sample(lost, 2).map(it => it.end - 1);
  for (const t of new Set([...times, ...beforeLosses, truth.end])) checkMoment(t);

  for (const fault of sample(truth.faults, 4, it => it.event)) {
    drawAt(fault.t);
    checkNodeMarks(fault.t);
    if (truth.design !== 'other' && partitionAt(fault.t) === fault) checkDirections(fault);
  }
};
