// Compares the report's statements with the recording. It runs inside the report's script, and
// takes from there only what the page says.

const wrong = new Map();
const expect = (fact, holds, ...evidence) => holds || wrong.has(fact) || wrong.set(fact, evidence);

/** Whatever the wording, the same words must not stand for two different facts. */
const meanings = new Map();
const expectOneMeaning = (fact, text, truth) => {
  const words = fact + text.replace(/[\d.\u2009]+/g, '');
  expect(fact, (meanings.get(words) ?? truth) === truth, text, truth);
  meanings.set(words, truth);
};

const numbersIn = text =>
  (text.replaceAll('\u2009', '').match(/(?<![\w.])\d+(\.\d+)?/g) ?? []).map(Number);
const namesTime = (text, t) => numbersIn(text).some(seconds => Math.abs(seconds * 1e6 - t) < 501);
const isClientName = name => /^c\d/.test(name);
const indexOf = name => Number(name.slice(1));

/** The sent messages, each request with its `reply`, and with the history's `end` if it has one. */
const readMessages = (lines, history) => {
  const sent = lines
    .filter(it => it.event === 'send')
    .map(({t, id, message}) => ({...message, t, id}));
  const asked = sent.filter(({src}) => isClientName(src));
  for (const request of asked)
    request.reply = sent.find(
      ({dest, body}) => dest === request.src && body.in_reply_to === request.body.msg_id,
    );

  const invoked = {};
  for (const line of history) {
    if (line.event === 'invoke') {
      invoked[line.client] = line;
      continue;
    }
    const {src = line.client, final} = invoked[line.client];
    const isEnded = ({t, reply}) =>
      line.event === 'timeout'
        ? t < line.t
        : reply?.t === line.t && reply.body.type === `${line.op}_ok`;
    const request = asked.findLast(it => it.src === src && isEnded(it));
    if (request) request.end = {...line, final};
  }
  return [asked, sent.filter(({src, dest}) => !isClientName(src) && !isClientName(dest))];
};

const checkRequest = ({t, reply, end}, i) => {
  const [, outcome, json] = requestDetails(i).map(part => part.textContent);
  const hasTimedOut = end?.event === 'timeout';
  expect('time of a request', namesTime(outcome, t), outcome, t);
  if (hasTimedOut) expect('time of a timeout', namesTime(outcome, end.t), outcome, end);
  expectOneMeaning('timeout', outcome, hasTimedOut);
  if (!reply) return;

  const step = describeEvent(
    events.kind.findIndex((kind, k) => kind === REPLY && events.index[k] === i),
  );
  const {type, code, count} = reply.body;
  expect('type of a reply', step.includes(type) && step.includes(code ?? ''), step, reply);
  expectOneMeaning('late reply', step, hasTimedOut);

  let body;
  try {
    body = JSON.stringify(JSON.parse(json.split('\n')[1]).body);
  } catch {
    expect(
      'size of a shortened reply',
      numbersIn(json.split('\n')[1]).includes(count),
      json,
      reply,
    );
  }
  expect(
    'only what a node sent is JSON',
    body === (count >= 0 ? undefined : JSON.stringify(reply.body)),
    json,
  );
};

const checkFates = lines => {
  const steps = [...events.kind.keys()].filter(k => [RECEIVE, DROP].includes(events.kind[k]));
  const fates = lines.filter(({event}) => ['recv', 'drop'].includes(event));
  expect('a step for each arrival and drop', steps.length === fates.length);
  const onTime = new Set();
  fates.forEach(({why = 'received', wire}, k) => {
    const text = describeEvent(steps[k]);
    const ending = text.slice(text.lastIndexOf(' from '));
    expectOneMeaning('fate of a message', ending, why);
    if (why === 'received' && wire === undefined) onTime.add(ending.replace(/ from [\w-]+/, ''));
  });
  expect('a message that is on time has not waited', onTime.size <= 1, ...onTime);
};

const checkResumptions = lines => {
  const last = [];
  for (const {t, event, nodes = []} of lines)
    for (const node of nodes) {
      expect('only a paused node resumes', event !== 'resume' || last[node] === 'pause', t, node);
      last[node] = event;
    }
};

/** The numbers in a node's table for one link: unacked, acked, sent and maybe received. */
const readLink = (from, to, t) => {
  state.t = t;
  const rows = nodeDetails(indexOf(from))[2].querySelectorAll('tbody tr');
  const row = [...rows].find(({cells}) => cells[0].textContent === to);
  return row && [...row.cells].flatMap(cell => numbersIn(cell.textContent));
};

/** A delta states its sender's counts, so the table must have had them just before. */
const checkDelta = ({t, src, dest, body}, i, isAlone) => {
  const fields = messageDetails(i).find(part => part.matches('dl'));
  const explanations = [...fields.querySelectorAll('dd')].map(it => it.textContent);
  expect(
    'each field is explained',
    explanations.every(it => it && !it.includes('undefined')),
    body,
  );

  const [before, after] = [t - 1, t].map(at => readLink(src, dest, at));
  if (!after || !isAlone) return;
  const [unacked, acked, sent, received] = after;
  const end = body.offset + body.values.length;
  expect('offsets of a link', acked === (body.una ?? body.offset) && sent >= end, after, body, t);
  if (isStar)
    expect(
      "the star's link",
      before[1] === acked && sent === end && before[0] === unacked,
      before,
      after,
      t,
    );
  if (received !== undefined) expect('received on a link', received === body.ack, after, body, t);
};

const checkLinks = (lines, asked, traffic) => {
  const inputs = new Set(
    lines
      .filter(
        it => it.event !== 'send' || isClientName(it.message.src) || isClientName(it.message.dest),
      )
      .map(it => it.t),
  );
  traffic.forEach((it, i) => it.body.type === 'delta' && checkDelta(it, i, !inputs.has(it.t)));

  for (const {reply} of asked)
    for (const {peer, unacked} of reply?.body.links ?? []) {
      const [shown] = readLink(reply.src, peer, reply.t) ?? [0];
      expect(
        "no more is unacked than the node's stats say",
        shown <= unacked,
        reply.src,
        peer,
        shown,
      );
    }
  const deltas = traffic.filter(({body}) => body.values?.length);
  if (!deltas.length) expect('no backlog without items', !backlog.all.some(Boolean));

  for (const {node, end, count} of departures) {
    const flushed = deltas.filter(
      ({src, t}) => indexOf(src) === node && t <= end && t > end - 3000,
    );
    const values = new Set(flushed.flatMap(({body}) => body.values));
    expect('a batch leaves in deltas', count <= values.size, end, count);
  }
};

const drawEnd = item => {
  [state.t, state.item] = [END, item];
  drawTree();
};

const checkValues = asked => {
  const finals = new Map(
    asked.filter(({end}) => end?.final && end.ranges).map(it => [indexOf(it.dest), it.end.ranges]),
  );
  for (const {t, body} of asked) {
    const value = body.message ?? body.element;
    if (value === undefined) continue;
    const text = itemDetails(value)[1].textContent;
    expect('when a client sent a value', namesTime(text, t), text, t);

    drawEnd(value);
    for (const [node, ranges] of finals) {
      const isRead = ranges.some(([first, last]) => first <= value && value <= last);
      const level = fillLevel(
        node,
        tree.arrived.find(([other]) => other === node),
      );
      expect(
        'a node is filled if its final read has the value',
        level === Number(isRead),
        value,
        node,
      );
    }
  }

  drawEnd(null);
  for (let node = 0; results.verdict === 'PASS' && node < results.nodes; node++) {
    const [has, of] = numbersIn(numberAtNode(node));
    expect('nothing is missing after a PASS', has === of, node, numberAtNode(node));
    if (finals.size && !isForeign && (finals.has(node) || !isStar))
      expect('a node is full after a PASS', fillLevel(node) >= 1, node);
  }
};

/** The picture of a link must have more of the cut's ink on the side whose messages are dropped. */
const checkDirections = ({t, src_dest: pairs}) => {
  const points = [];
  tree.c.lineTo = (x, y) => tree.c.lineWidth === 2.5 && points.push([x, y]);
  state.t = t;
  drawTree();
  delete tree.c.lineTo;

  const distance = (node, [x, y]) => Math.hypot(x - tree.x(node), y - tree.y(node));
  for (const [src, dest] of pairs.filter(pair => pair.includes(0))) {
    const middle = [tree.x, tree.y].map(at => (at(src) + at(dest)) / 2);
    const near = points.filter(([x, y]) => Math.hypot(x - middle[0], y - middle[1]) < 20);
    const leans = near.some(point => distance(dest, point) - distance(src, point) > 1);
    const isOneWay = !pairs.some(([a, b]) => a === dest && b === src);
    expect('direction of a cut', near.length && leans === isOneWay, t, src, dest);
  }
};

window.findFalseStatements = (lines, history) => {
  const [asked, traffic] = readMessages(lines, history);
  expect('each request is there', asked.length > 0 && asked.length === requests.id.length);
  expect('each message is there', traffic.length === messages.id.length);
  const charts = document.getElementById('charts').textContent;
  expect("the chart's total", numbersIn(charts).includes(traffic.length), traffic.length);

  asked.forEach(checkRequest);
  checkFates(lines);
  checkResumptions(lines);
  checkValues(asked);
  if (!isForeign) {
    checkLinks(lines, asked, traffic);
    lines.filter(({event}) => event === 'cut').forEach(checkDirections);
  }
  return [...wrong];
};
