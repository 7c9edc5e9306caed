// Checks the playground's table, its answers to "why?", and its last headline.

const valueIn = ({body}) => body.message ?? body.msg;
const names = nodes => nodes.map(node => `n${node}`).join();
const isOld = (truth, at) => t - at > 3 * drawnLatency(truth);
const lacking = (truth, value) =>
  truth.running().filter(node => !truth.values(node)?.includes(value));
const sumAt = (truth, node) => truth.values(node) && (truth.values(node)[0] ?? 0);

/** A node's cell, unless the node is down or nothing tells what it has. */
const cellFacts = (truth, node, known) =>
  truth.isDown(node) ? '\u2013' : truth.values(node) ? known : '?';

const reachFacts = (truth, ifAllRun) => {
  const [running, count] = [truth.running().length, truth.nodes.length];
  return running < count ? `${running} ${count}` : ifAllRun;
};

/** When a value first reached the running nodes, and the one that it reached last. */
const findLast = (truth, value) => {
  const times = truth.running().map(node => truth.firstHad(node, value));
  const at = Math.max(...times);
  return {at, node: truth.running()[times.indexOf(at)]};
};

const valueResultFacts = (truth, value) => {
  const {at} = truth.given().find(each => valueIn(each) === value) ?? {at: 0};
  if (!truth.running().every(node => truth.values(node))) return '';
  if (lacking(truth, value).length || !truth.running().length) return isOld(truth, at) ? '?' : '';
  return reachFacts(truth, `all ${Math.round(findLast(truth, value).at - at)}`);
};

const valueRowFacts = (truth, request) => {
  const value = valueIn(request);
  const isPlaced = request.at >= 0 && truth.isAcknowledged(request);
  const offset = isPlaced ? request.reply.body.offset : undefined;
  const mark = node => (truth.values(node)?.includes(value) ? '\u25cf' : '\u25cb');
  return [
    offset === undefined ? value : `${value} offset ${offset}`,
    ...truth.nodes.map(node => cellFacts(truth, node, mark(node))),
    valueResultFacts(truth, value),
  ];
};

const findWrongSums = truth =>
  truth.running().filter(node => ![undefined, truth.sum()].includes(sumAt(truth, node)));

const sumRowFacts = truth => {
  const cells = truth.nodes.map(node => cellFacts(truth, node, sumAt(truth, node)));
  const last = truth.acknowledgedAdds().at(-1);
  const isComplete = truth.running().length && !cells.includes('?');

  let result = isComplete ? reachFacts(truth, 'all') : '';
  if (findWrongSums(truth).length) result = last && isOld(truth, last.at) ? '?' : '';
  return [truth.sum(), ...cells, result];
};

const txnRowFacts = (truth, request, index) => {
  const txn = truth.isAcknowledged(request)
    ? txnFacts(request.reply.body.txn, true)
    : `${txnFacts(request.body.txn)} no reply`;
  return [index, `n${request.to}`, txn, '?'];
};

/** The table's rows, and how many it leaves out. */
const findRows = truth => {
  const given = truth.given();
  if (truth.write === 'add') return [given.length ? [sumRowFacts(truth)] : [], 0];
  if (truth.write === 'txn') {
    const rows = given.map((each, index) => txnRowFacts(truth, each, index));
    return [rows.slice(-8), rows.slice(0, -8).length];
  }

  const isMissing = each => !truth.running().length || lacking(truth, valueIn(each)).length;
  const values = truth.requests
    .filter(each => valueIn(each) !== undefined)
    .filter(each => (each.at < 0 ? isMissing(each) : given.includes(each)));
  const omitted = values.filter(each => !isMissing(each)).slice(0, Math.max(0, values.length - 8));
  const shown = values.filter(each => !omitted.includes(each));
  return [shown.map(each => valueRowFacts(truth, each)), omitted.length];
};

const checkTable = truth => {
  const [rows, [recorded, omitted]] = [all('#values tr:not(.names)'), findRows(truth)];
  expect('table', parseInt(textsOf('#values .names .soft')[0]) || 0, omitted);
  const factsOf = cells => cells.map(cell => factsIn(`${cell}`).join(' '));
  const cellsOf = row => [...row.children];
  expect(
    'table',
    rows.map(row => factsOf(cellsOf(row).map(each => each.textContent))),
    recorded.map(factsOf),
  );
  if (truth.write === 'txn' || !rows.length) return;

  const isMarked = cell => cell === '\u25cf' || (truth.write === 'add' && cell === truth.sum());
  expect(
    'table',
    rows.map(row => cellsOf(row).map(each => each.matches('.has'))),
    recorded.map(cells => cells.map((cell, index) => index > 0 && isMarked(cell))),
  );
  expect('table', textsOf('#values .names th').join(), names(truth.nodes));
  expect(
    'source',
    [$('polled').hidden, $('inferred').hidden],
    [isSaved && truth.isStar, !(isSaved && truth.isStar)],
  );
};

const faultFacts = truth =>
  truth.nodes.flatMap(node => {
    const name = node ? `n${node}` : 'hub n0';
    if (truth.isDown(node)) return `${name} down ${inSeconds(truth.lastKill(node))}`;
    return truth.isCutOff(node) ? `${name} cut off` : [];
  });

const fateFacts = (truth, message) => {
  if (message.end > t) return truth.isQueued(message) ? `queued n${message.to}` : 'flight';
  return message.fate === 'arrived'
    ? `arrived ${inSeconds(message.end)}`
    : `not ${dropFacts(message)}`;
};

/** What became of the messages to a node that `isAttempt` picks; empty if there are none. */
const attemptFacts = (truth, node, isAttempt) => {
  const attempts = truth.sent().filter(each => each.to === node && !each.isCopy && isAttempt(each));
  const last = attempts.at(-1);
  if (!last) return '';

  const drops = attempts
    .slice(0, -1)
    .filter(({end, fate}) => end <= t && fate !== 'arrived').length;
  return [
    `${names(distinct(attempts.map(each => each.from)))} sent n${node}`,
    attempts.length > 1 ? attempts.length : 'once',
    inSeconds(last.at),
    fateFacts(truth, last),
    drops ? `${drops} earlier dropped` : '',
  ].join(' ');
};

/** Whether a star has a value that it has yet to send to some neighbour. */
const isHolding = (truth, node, value) =>
  truth.nodes
    .filter(peer => truth.isStar && !node !== !peer)
    .map(peer => truth.linkEnd(node, peer))
    .some(({values, first, sent}) => values.slice(sent - first).includes(value));

const valueWhyFacts = (truth, value) => {
  const missing = lacking(truth, value);
  if (!truth.running().length) return 'all down';
  if (!missing.length) {
    const {node, at} = findLast(truth, value);
    return `every ${value} n${node} last ${inSeconds(at)}`;
  }

  const reasons = missing.map(node => {
    const lostAt = truth.lostAt(node, value);
    const isAttempt = each => truth.payload(each).includes(value) && !(each.end <= lostAt);
    const loss = lostAt === undefined ? '' : `n${node} lost killed ${inSeconds(lostAt)}`;
    return [loss, attemptFacts(truth, node, isAttempt)].filter(Boolean);
  });
  const unsent = missing.filter((_, index) => !reasons[index].length);
  return [
    `${value} missing ${names(missing)}`,
    truth.write === 'send' ? 'once committed' : '',
    faultFacts(truth),
    reasons.flat(),
    unsent.length ? `no ${names(unsent)}` : '',
    truth.nodes.filter(node => isHolding(truth, node, value)).map(node => `n${node} holding batch`),
  ].join();
};

/** The attempts to deliver each update that has been dropped. */
const listDropFacts = truth =>
  truth
    .sent()
    .filter(each => each.end <= t && each.fate !== 'arrived' && truth.payload(each).length)
    .map(lost => {
      const isAttempt = each =>
        each.from === lost.from &&
        each.id >= lost.id &&
        truth.payload(lost).every(item => truth.payload(each).includes(item));
      return attemptFacts(truth, lost.to, isAttempt);
    });

/** The answer may name one dropped update. The recording does not say which matters most. */
const sumWhyFacts = (truth, node) => {
  const [since, kill] = [truth.acknowledgedAdds().at(-1).at, truth.lastKill(node)];
  const isAttempt = each => each.at >= since && truth.payload(each).length;
  const answers = ['', ...listDropFacts(truth)].map(drop =>
    [
      `n${node} ${sumAt(truth, node)} instead ${truth.sum()}`,
      kill >= 0 ? `killed ${inSeconds(kill)}` : '',
      faultFacts(truth),
      drop,
      `last ${inSeconds(since)}`,
      attemptFacts(truth, node, isAttempt) || `no sent n${node}`,
    ].join(),
  );
  const shown = factsIn(explainSum(node)).join();
  return answers.find(answer => factsIn(answer).join() === shown) ?? answers[0];
};

const txnWhyFacts = (truth, request) => {
  const {at, to, reply} = request;
  const outcome = truth.isAcknowledged(request)
    ? `${inSeconds(reply.at)} ${txnFacts(reply.body.txn, true)}`
    : 'not';
  return `client sent n${to} ${inSeconds(at)} n${to} ${outcome}`;
};

/** The item that a row's button must ask about, and the answer. */
const findWhy = (truth, row) => {
  const number = Number(row.firstChild.textContent.match(/-?\d+/)[0]);
  if (truth.write === 'txn') return [`T${number}`, txnWhyFacts(truth, truth.given()[number])];
  if (truth.write !== 'add') return [`${number}`, valueWhyFacts(truth, number)];

  const [node] = findWrongSums(truth);
  return [`n${node}`, sumWhyFacts(truth, node)];
};

const checkWhys = async truth => {
  for (const button of all('#values [data-why]'))
    expectFacts('why', await explain(button.dataset.why), findWhy(truth, button.closest('tr'))[1]);
};

/** Presses the table's first button, if it has any. */
const checkWhyButton = async truth => {
  const [button] = all('#values [data-why]');
  if (!button) return;

  const [item, answer] = findWhy(truth, button.closest('tr'));
  await showWhy(button.dataset.why);
  expectFacts('why', textsOf('#subject, #answer').join(), `${item} ${inSeconds(t)} ${answer}`);
};

/** A message that waited for a restart is not in flight at the step of that restart. */
const checkRestarts = truth => {
  for (const {t: at, key, node} of run.outages.filter(each => !each.isDown)) {
    showEvent(run.sentences.findIndex(each => each.key === key));
    for (const message of truth.shown) {
      if (message.to !== node || message.end <= at || truth.dueOf(message) >= at) continue;

      const facts = factsIn(describeAttempts([run.byId.get(message.id)], node, 'it'));
      expect('restart', facts.slice(-2), ['queued', `n${node}`]);
    }
  }
};

/** A log's message is committed before it is acknowledged, so by then some node must show it. */
const checkCommits = ({requests, events}) => {
  for (const {body, reply} of requests.filter(each => each.reply?.body.type === 'send_ok')) {
    const first = events.find(each => each.values?.includes(body.msg));
    expect('commit', [body.msg, first?.at <= reply.at], [body.msg, true]);
  }
};

const shorten = items => (items.length > 5 ? `${items.slice(0, 3)} ${items.length - 3}` : items);

const missingFacts = truth => {
  const warm = truth.nodes.flatMap(node => truth.valuesBetween(node, undefined, {at: 0}));
  const values = distinct([...truth.given().flatMap(each => valueIn(each) ?? []), ...warm]);
  const missing = values.filter(value => lacking(truth, value).length);
  if (!missing.length) return '';

  const nodes = names(lacking(truth, missing[0]));
  const alike = missing.filter(value => names(lacking(truth, value)) === nodes);
  const others = missing.length - alike.length;
  return `${shorten(alike)} missing ${nodes} ${others ? `${others} missing` : ''}`;
};

const wrongSumFacts = truth => {
  const wrong = findWrongSums(truth);
  if (wrong.length > 1) return `${names(wrong)} not ${truth.sum()}`;
  return wrong.map(node => `n${node} ${sumAt(truth, node)} instead ${truth.sum()}`).join();
};

const shortfallFacts = truth => {
  const down = truth.nodes.filter(node => truth.isDown(node));
  const open = truth.given().filter(each => !truth.isAcknowledged(each));
  const waiting = sorted(distinct(open.map(each => each.to)));
  return [
    truth.write !== 'txn' && (truth.write === 'add' ? wrongSumFacts : missingFacts)(truth),
    down.length && `${names(down)} down`,
    waiting.length && `${names(waiting)} not acknowledged every`,
  ]
    .filter(Boolean)
    .slice(0, 2)
    .join();
};

/** Why the recording stops, if the nodes have not fallen silent. */
const stopFacts = truth => {
  const blocked = truth.shown.filter(({at, fate}) => at > t - 4000 && fate !== 'arrived');
  const dead = blocked.find(({to}) => truth.isDown(to));
  const isCut = ({from, to, fate}) => fate === 'partition' && truth.isCut(from, to);
  if (blocked.some(isCut)) return 'stops heal';
  if (dead) return `stops restart n${dead.to}`;
  if (/ end/.test(truth.text)) return 'stops';

  const isSending = truth.isStar
    ? truth.running().some(node => findSleep(truth, node)[0].startsWith('tick'))
    : truth.transcript.at(-1)?.isActive;
  return isSending || blocked.some(({fate}) => !fate) ? 'stops but sending' : '';
};

const endingFacts = truth => {
  if (isSaved && truth.transcript.length) return truth.transcript.at(-1).words;

  const [shortfalls, stop] = [shortfallFacts(truth), isSaved ? 'stops' : stopFacts(truth)];
  const armed = all('.link.armed')[0]?.id.match(/\d+/g);
  if (stop) return `${shortfalls} ${stop}`;
  if (armed) return `${shortfalls} ${names(armed)} dropped`;
  if (shortfalls) return `silent but ${shortfalls}`;
  return truth.write === 'txn' ? 'silent' : 'all quiet';
};

const checkEnding = truth => {
  goTo(run.end);
  drawAll();
  checkLinks(truth);

  // A hint may follow the facts.
  const text = $('say').textContent.replace(/ (Click|Try|Read|What) .*/, '');
  expectFacts('ending', text, endingFacts(truth));
};
