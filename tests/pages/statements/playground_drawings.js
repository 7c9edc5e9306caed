// Checks what the playground draws: the nodes, links, pills, timeline and streams.

/** Expects an element to have those of these classes that are true, and not the others. */
const expectClasses = (kind, {id, classList}, states) => {
  const having = has => [id, ...Object.keys(states).filter(has)];
  expect(
    kind,
    having(name => classList.contains(name)),
    having(name => states[name]),
  );
};

const contentsFacts = (truth, node) => {
  if (truth.isDown(node)) return 'down';

  const values = truth.values(node) ?? [];
  if (truth.write !== 'send') return sorted(values).join();

  const entries = values.map((value, offset) => `${offset} ${value}`);
  return entries.length > 5 ? `\u2026 ${entries.slice(-4)}` : entries.join();
};

/** A leaf says with an odd `need` that it uses an earlier leaf as its backup hub. */
const roleFacts = (truth, node) => {
  const isNeededBy = leaf => {
    const last = truth.deltas(leaf, node).findLast(({at}) => at <= t);
    return last?.at > truth.lastKill(leaf) && last.body.need % 2 === 1;
  };
  const isLinked = leaf => truth.messages.some(each => joins(each, 0, leaf));
  if (truth.isStar && !truth.nodes.slice(1).every(isLinked)) return '';
  if (node === 0) return 'hub';
  return truth.running().some(leaf => leaf > node && isNeededBy(leaf)) ? 'backup hub' : 'leaf';
};

/** A star's last call to `poll`, and the share of its timeout that is left. */
const findSleep = (truth, node) => {
  const isOwn = each => each.event === 'sleep' && each.node === node && each.at <= t;
  const sleep = truth.events.findLast(isOwn);
  if (!sleep || sleep.at <= truth.lastKill(node)) return ['', 0];
  if (sleep.until === null) return ['input', 0];

  const timeout = (sleep.until - sleep.t) / 1000;
  const left = sleep.at + timeout - t;
  return [`tick ${Math.round(left)}`, left / timeout];
};

const isFresh = (truth, node) => {
  const [before = [], now = []] = [t - drawnLatency(truth) / 2, t].map(at =>
    truth.values(node, at),
  );
  if (truth.write === 'add') return now.length > 0 && now[0] !== (before[0] ?? 0);
  return truth.requests.some(
    each => each.at >= 0 && now.includes(valueIn(each)) && !before.includes(valueIn(each)),
  );
};

const checkNodes = truth => {
  for (const node of truth.nodes) {
    const now = truth.events.find(({at}) => at > t)?.index ?? Infinity;
    expect('life', textsOf(`#node-${node} .name`), [truth.life(node, now)]);

    const contents = textsOf(`#node-${node} .has`).join(' ');
    const inOrder = truth.write === 'broadcast' ? sorted(factsIn(contents)).join() : contents;
    expectFacts('node', inOrder, contentsFacts(truth, node));
    expectClasses('node', $(`node-${node}`), {down: truth.isDown(node), new: isFresh(truth, node)});
    expectFacts('role', textsOf(`#node-${node} .role`).join(), roleFacts(truth, node));

    const queued = truth.shown.filter(each => each.to === node && truth.isQueued(each)).length;
    const [sleep, share] = findSleep(truth, node);
    const status = [
      truth.isDown(node) && queued ? `${queued} queued` : '',
      sleep,
      isSaved && truth.isCutOff(node) ? 'cut off' : '',
    ];
    expectFacts('status', textsOf(`#status-${node} text`).join(), status.join());

    const ring = parseFloat(all(`#node-${node} .left`)[0].getAttribute('stroke-dasharray'));
    expect('ring', Math.abs(ring - 100 * share) < 0.01 ? share : ring / 100, share);
    if (isSaved) continue;

    const isOpen = peer => peer !== node && isShownLink(node, peer) && !truth.isCut(node, peer);
    const canHeal = truth.nodes.some(peer => truth.isCut(node, peer)) && !truth.nodes.some(isOpen);
    const buttons = [truth.isDown(node) ? 'start' : 'kill', canHeal ? 'heal' : 'cut'];
    expect('button', textsOf(`#kill-${node} text, #cut-${node} text`), buttons);
  }
};

const checkLinks = truth => {
  for (const link of nonEmpty(all('.link'))) {
    const [a, b] = link.id.match(/\d+/g).map(Number);
    expectClasses('link', link, {
      cut: truth.isCut(a, b),
      armed: truth.isArmed(a, b),
      used: truth.sent().some(each => joins(each, a, b)),
    });
    if (truth.isStar)
      expectClasses('link', link, {absent: !truth.messages.some(each => joins(each, a, b))});
    for (const text of textsOf(`#${link.id} title`))
      expectFacts('link', text, `n${a} n${b} ${truth.isCut(a, b) ? 'cut' : ''}`);
  }
};

/** The page takes a latency of 0 for 1 ms, so that it has something to draw. */
const drawnLatency = truth => Math.max(1, truth.latency);

/** Whether a message has been dropped, or is about to be and has passed the middle of a cut link. */
const isLost = (truth, {at, from, to, end, fate, lateBy = 0}) => {
  const isPastMiddle = t - at - lateBy > drawnLatency(truth) / 2;
  const isBlocked = fate === 'partition' && truth.isCut(from, to) && isPastMiddle;
  return isBlocked || (end <= t && fate !== 'arrived');
};

const colourFacts = (truth, message) => {
  if (isLost(truth, message)) return 'lost';
  return message.original ? 'again' : truth.payload(message).length ? 'value' : 'plain';
};

const tagFacts = ({original, isCopy, lateBy}) =>
  `${original ? '\u21bb' : ''} ${isCopy ? 'copy' : lateBy ? 'late' : ''}`;

const placeOf = id => $(id).transform.baseVal[0].matrix;

/** Which of these nodes is nearest to an element on screen. */
const findNearest = (id, nodes) => {
  const gap = ({e, f}) => Math.hypot(e - placeOf(id).e, f - placeOf(id).f);
  return nodes.toSorted((a, b) => gap(placeOf(`node-${a}`)) - gap(placeOf(`node-${b}`)))[0];
};

/** The direction from one node to another on screen, in degrees. */
const findHeading = ({from, to}) => {
  const [a, b] = [from, to].map(node => placeOf(`node-${node}`));
  return (Math.atan2(b.f - a.f, b.e - a.e) * 180) / Math.PI;
};

const checkPill = (truth, pill, message) => {
  const texts = textsOf(`#${pill.id} text`);
  const [text, note] = texts.map(withoutAckFor);
  const [label, numbers] = [contentFacts(truth, message)[1], numberFacts(truth, message)];
  const cross = isLost(truth, message) ? '\u2715' : '';
  expectFacts(
    'pill',
    text,
    `${cross} ${tagFacts(message)} ${(label === 'ack' && numbers) || label}`,
  );
  if (note) expectFacts('pill', note, numbers);
  expect('pill', pill.classList[1], colourFacts(truth, message));
  if (label === 'ack' || note)
    expect('ack for', readAckFor(texts.join()), findLives(truth, message, 'send')[1]);

  const tooltip = pill.querySelector('title').textContent;
  expectFacts('tooltip', withoutAckFor(tooltip), sendingFacts(truth, message));
  checkLives(truth, tooltip, message, 'send');

  // Pills make room for each other, a late one waits, and a dropped one stops.
  const {at, from, to, fate, lateBy} = message;
  const progress = (t - at) / drawnLatency(truth);
  const isFree = $('messages').children.length === 1 && fate === 'arrived' && !lateBy;
  if (isFree && Math.abs(progress - 0.5) > 0.1)
    expect('place', `n${findNearest(pill.id, [from, to])}`, `n${progress < 0.5 ? from : to}`);

  const {angle} = pill.querySelector('.arrow').transform.baseVal[1];
  expect(
    'arrow',
    Math.round(Math.cos(((angle - findHeading(message)) * Math.PI) / 180) * 100),
    100,
  );
};

const checkWireFormat = (truth, message) => {
  inspect(run.byId.get(message.id));
  const {from, to} = message;
  const wire = {src: `n${from}`, dest: `n${to}`, body: message.body};
  expect('wire', JSON.parse($('wire').textContent), wire);
  expectFacts('wire', $('subject').textContent, `sent ${inSeconds(message.at)}`);

  const yours = message.body.yours ? `n${to} ack ack` : `0 hello n${to} ack replies`;
  const label = truth.isStar ? `n${from} n${to} sends all ${yours}` : '';
  const answer = textsOf('#answer, #fields').join(' ');
  expectFacts('wire', withoutAckFor(answer), `${sendingFacts(truth, message)} ${label}`);
  checkLives(truth, answer, message, 'send');
};

/** A message has a pill while it is in flight. A lost one may keep it until it has faded. */
const checkPills = truth => {
  for (const message of truth.shown) {
    const pill = $(`message-${message.id}`);
    const appears = message.at + (message.isCopy ? drawnLatency(truth) / 2 : 0);
    const isInFlight = appears <= t && t < message.end && !truth.isQueued(message);
    if (!isLost(truth, message)) expect('pill', [message.id, !!pill], [message.id, isInFlight]);
    if (pill) checkPill(truth, pill, message);
  }
  if (truth.sent().length) checkWireFormat(truth, truth.sent().at(-1));

  const recent = truth.given().filter(({at}) => t - at <= 0.35 * drawnLatency(truth));
  expect('request', all('#messages .client').length, recent.length);
  for (const {id, to, body} of recent) {
    expect('request', findNearest(`message-client-${id}`, truth.nodes), to);
    const label = body.txn ? txnFacts(body.txn) : (body.message ?? body.msg ?? body.delta ?? '?');
    const text = textsOf(`#message-client-${id} text`)[0] ?? '';
    // A long transaction is clipped.
    if (!text.endsWith('\u2026')) expectFacts('request', text, `${label}`);
  }
};

/** Reads the timeline by its own axes: its ticks, and the names of its lanes. */
const readAxes = () => {
  const read = (selector, axis) =>
    all(selector).map(each => [
      Number(each.getAttribute(axis)),
      Number(each.textContent.match(/[\d.]+/)[0]),
    ]);
  const scale =
    ([[a, first], [b, second]], unit) =>
    place =>
      Math.round(1000 * unit * (first + ((place - a) * (second - first)) / (b - a))) / 1000 + 0;
  return [scale(read('#lanes .tick', 'x'), 1000), scale(read('#lanes text:not([class])', 'y'), 1)];
};

const findBandKind = (truth, node, {event, src_dest = []}) => {
  const cuts = src_dest.map(String);
  const hasCutPeer = peer => truth.isCut(node, peer, cuts) && !truth.isCutOff(peer, cuts);
  if (event === 'kill') return 'down';
  return truth.isCutOff(node, cuts) ? 'isolated' : truth.nodes.some(hasCutPeer) && 'cut';
};

/** Each band of these faults so far, as its kind, node, start and end. */
const findTrueBands = (truth, node, faults) => {
  const bands = [];
  for (const [index, fault] of faults.entries()) {
    const [kind, end] = [findBandKind(truth, node, fault), faults[index + 1]?.at ?? t];
    const last = bands.at(-1);
    if (last?.[0] === kind && last[3] === fault.at) last[3] = end;
    else if (kind) bands.push([kind, node, fault.at, end]);
  }
  return bands;
};

const checkBands = (truth, [timeAt, laneAt], start) => {
  const shown = all('#lanes .band').map(band => {
    const [x, y, width, height = 0] = numbersOfPath(band);
    return [band.classList[1], laneAt(y + height / 2), timeAt(x), timeAt(x + width)];
  });

  // A band is at least two pixels long.
  const shortest = (timeAt(2000) - timeAt(0)) / 1000;
  const cuts = truth.faults.filter(({at, nodes}) => at <= t && !nodes);
  const recorded = truth.nodes
    .flatMap(node => [
      ...findTrueBands(truth, node, truth.faultsOf('kill|start', node)),
      ...findTrueBands(truth, node, cuts),
    ])
    .filter(([, , , end]) => end >= start)
    .map(([kind, node, from, to]) => [kind, node, from, Math.max(to, from + shortest)]);

  const round = ([kind, node, from, to]) => [kind, node, from, Math.round(to)];
  expect('band', shown.map(round), recorded.map(round));
};

const numbersOfPath = path =>
  path
    .getAttribute('d')
    .match(/-?[\d.]+(e-?\d+)?/g)
    .map(Number);

const checkTimeline = truth => {
  const [timeAt, laneAt] = readAxes();
  const {start} = timeWindow();
  const pointsOf = path =>
    numbersOfPath(path).map((at, index) => (index % 2 ? laneAt : timeAt)(at));
  const micros = at => Math.round(1000 * at) / 1000;
  expect('timeline', pointsOf(all('#lanes .now')[0])[0], t);
  checkBands(truth, [timeAt, laneAt], start);

  const latestOf = ({at, lateBy = 0}) => at + drawnLatency(truth) + lateBy;
  const dueOf = each =>
    Math.max(each.at + 1, Math.min(latestOf(each), each.fate === 'arrived' ? each.end : Infinity));
  const tipOf = each => micros(Math.min(t, dueOf(each)));
  const visible = truth
    .sent()
    .filter(each => latestOf(each) >= start)
    .slice(-300);
  const lines = all('#lanes :is(.value, .plain, .again, .dashed)');
  expect('timeline', lines.length, visible.length);
  for (const [index, message] of visible.slice(0, lines.length).entries()) {
    const [at, from, tip, lane] = pointsOf(lines[index]);
    const share = (tipOf(message) - message.at) / (dueOf(message) - message.at);
    const to = message.from + share * (message.to - message.from);
    expect(
      'timeline',
      [
        lines[index].classList[0],
        at,
        from,
        Math.round(tip - tipOf(message)),
        Math.abs(lane - to) < 0.01,
      ],
      [colourFacts(truth, message), message.at, message.from, 0, true],
    );
  }

  const landed = visible.filter(each => dueOf(each) <= t);
  const dropped = landed.filter(({end, fate}) => end <= t && fate !== 'arrived');
  expect(
    'cross',
    all('#lanes .cross').map(each => pointsOf(each).slice(0, 2)),
    dropped.map(each => [tipOf(each), each.to]),
  );
  expectFacts('tag', textsOf('#lanes .tag').join(), landed.map(tagFacts).join());
  expect(
    'dot',
    all('#lanes circle').map(dot => [
      timeAt(dot.getAttribute('cx')),
      laneAt(dot.getAttribute('cy')),
    ]),
    truth.given().flatMap(({at, to}) => (at >= start ? [[at, to]] : [])),
  );
};

const waitFacts = (words, since) =>
  since === undefined ? '' : `${words} ${Math.round(t - since)}`;

/** A row's cells cover its stream, and the mark follows those that the receiver has. */
const checkCells = (row, to, sender, receiver) => {
  let offset = 0;
  for (const cell of row.querySelector('.cells').children) {
    if (cell.matches('.mark')) {
      expectFacts('mark', `${cell.textContent} ${offset}`, `n${to} ${receiver.received}`);
      continue;
    }

    const [offsets, value, state] = [...cell.children].map(each => each.textContent);
    const [first, last = first] = offsets.split('\u2013').map(Number);
    if (last < sender.first) {
      const words = last + 1 === sender.first ? ['started', 'over'] : [undefined, undefined];
      expect('cell', [first, value, state], [offset, ...words]);
      offset = last + 1;
      continue;
    }

    const stateAt = at => (at < sender.acked ? 'acked' : at < sender.sent ? 'sent' : 'batch');
    const states = [offset, last].map(at => (at < sender.length ? stateAt(at) : undefined));
    expect('cell', [first, state, cell.classList[1]], [offset, ...states]);
    if (state)
      expect('cell', value, first < last ? '\u2026' : `${sender.values[first - sender.first]}`);
    offset = last + 1;
  }
  expect('cell', offset, Math.max(sender.length, receiver.received));
};

const checkStreams = truth => {
  expect('stream', all('.stream').length > 0, truth.messages.length > 0);
  for (const row of all('.stream')) {
    const [from, to] = row.firstChild.textContent.match(/\d+/g).map(Number);
    const [sender, receiver] = [truth.linkEnd(from, to), truth.linkEnd(to, from)];
    checkCells(row, to, sender, receiver);

    const {acked, sent, length} = sender;
    const facts = [
      `n${from} ${truth.isDown(from) ? 'down' : `acked ${acked} sent ${sent} unacked ${length - acked}`}`,
      waitFacts('no ack', sender.unacked),
      waitFacts('unsent', sender.unsent),
      `n${to} ${truth.isDown(to) ? 'down' : `received ${receiver.received}`}`,
      waitFacts('ack owed', receiver.owed),
    ];
    const parts = [...row.querySelectorAll('.end')].flatMap(end => [...end.childNodes]);
    expectFacts('stream', parts.map(each => each.textContent).join(), facts.join());
  }
};
