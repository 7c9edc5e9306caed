// Compares what the playground says with the recording of its story, and runs inside the page.
//
// It looks between instants, where the order of simultaneous events cannot matter. `cursor.rs`
// checks the steps within an instant, and `streams.rs` the streams.

const numbersIn = text => (text.match(/-?\d+(\.\d+)?/g) ?? []).map(Number);
const textsOf = selector => all(selector).map(each => each.textContent);
const sorted = values => [...values].sort((a, b) => a - b);
const nodeOf = name => (name[0] === 'n' ? Number(name.slice(1)) : undefined);

const mistakes = [];
const expect = (what, shown, recorded) => {
  const [ours, theirs] = [shown, recorded].map(each => JSON.stringify(each));
  if (ours !== theirs) mistakes.push(`${what} at ${t} ms: shows ${ours}, recorded ${theirs}`);
};

/** The recording's events. Each has its time in the story, and the fields of its message. */
const readEvents = () => {
  const zero = run.lines.find(({event}) => event === 'begin')?.t ?? 0;
  return run.lines.map(line => {
    const message = run.lines.find(({id, message}) => message && id === line.id)?.message;
    const ends = message && {from: nodeOf(message.src), to: nodeOf(message.dest)};
    return {...line, ...message, ...ends, at: (line.t - zero) / 1000};
  });
};

/** The state of a cluster of stars after these events. */
const replayEvents = events => {
  const nodes = allNodes().map(() => ({has: new Set(), got: {}, lost: {}, sent: new Set()}));
  const [requests, deltas] = [[], new Map()];

  // A killed node's last replies may be recorded after the kill.
  const give = (node, value, at) => {
    node.got[value] ??= at;
    if (node.isErased) node.lost[value] = at;
    else node.has.add(value);
  };

  for (const each of events) {
    const {event, at, id, from, to, body} = each;
    const node = nodes[each.node ?? each.nodes?.[0] ?? from];
    if (event === 'kill') {
      for (const value of node.has) node.lost[value] = at;
      Object.assign(node, {has: new Set(), isDown: true, isErased: true});
    }
    if (event === 'start') node.isDown = false;
    if (event === 'sleep') node.hasTimer = each.until !== null;
    if (event === 'recv') for (const value of body.values) give(nodes[to], value, at);
    if (event === 'delay') deltas.get(id).due += each.by / 1000;
    if ((event === 'recv' || event === 'drop') && !each.copy) deltas.get(id).isSettled = true;
    if (event !== 'send') continue;

    if (body.type === 'init_ok') Object.assign(node, {isErased: false, sent: new Set()});
    if (body.type === 'broadcast') requests.push(each);
    if (body.type === 'broadcast_ok')
      give(
        node,
        requests.findLast(
          ({src, body: {msg_id}}) => src === each.dest && msg_id === body.in_reply_to,
        ).body.message,
        at,
      );
    if (body.type === 'delta') {
      const last = `${to} ${body.values.at(-1)}`;
      const isRepeated = body.values.length > 0 && node.sent.has(last);
      deltas.set(id, {...each, due: at + story.latency, isRepeated});
      node.sent.add(last);
    }
  }
  return {nodes, requests, deltas};
};

const checkNodes = ({nodes}) => {
  for (const [index, {has}] of nodes.entries()) {
    const text = textsOf(`#node-${index} .has`).join(' ');
    if (!text.includes('\u2026'))
      expect(`n${index}'s values`, sorted(numbersIn(text)), sorted(has));
  }
};

const checkWhy = ({nodes, deltas}, value) => {
  const text = explainValue(value);
  const losers = nodes.filter(each => !each.isDown && !each.has.has(value) && value in each.lost);
  const kills = [...text.matchAll(/killed at (\S+)/g)].map(([, at]) => Math.round(1000 * at));
  // The answer has room for the reasons of at least two nodes.
  if (nodes.length === 2 || kills.length)
    expect(`the kill that lost ${value}`, kills[0], losers[0]?.lost[value]);

  for (const [, node, fate] of text.matchAll(/sent it to n(\d).*?\. (.*?)\./g)) {
    // While a node is starting, the recording does not say where its messages wait.
    if (nodes[node].isErased) continue;

    const last = [...deltas.values()].findLast(
      ({to, body}) => to === Number(node) && body.values.includes(value),
    );
    expect(`whether ${value} is in flight`, /flight/.test(fate), !last.isSettled && last.due >= t);
  }
};

const checkTable = state => {
  const rows = all('#values tr:not(.names)');
  const requests = state.requests.filter(({at}) => at >= 0);
  const values = requests.map(({body}) => body.message).slice(-8);
  expect(
    'the rows',
    rows.map(row => Number(row.firstChild.textContent)),
    values,
  );

  for (const row of rows) {
    const [name, ...cells] = row.children;
    const [value, result] = [Number(name.textContent), cells.pop().textContent];
    const holders = state.nodes.map(({has}) => has.has(value));
    expect(
      `who has ${value}`,
      cells.map(each => each.matches('.has')),
      holders,
    );
    checkWhy(state, value);
    if (holders.includes(false)) continue;

    const first = requests.find(({body}) => body.message === value).at;
    const last = Math.max(...state.nodes.map(({got}) => got[value]));
    expect(`the latency of ${value}`, numbersIn(result), [Math.round(last - first)]);
  }
};

/** Each sending and arrival before the final reads must have its step. */
const checkSteps = (events, {deltas}) => {
  const end = events.findIndex(({event}) => event === 'end');
  const finalRead = events.findIndex(({body}, index) => index > end && body?.type === 'read');

  for (const {event, id, copy, at} of events.slice(0, finalRead)) {
    const delta = deltas.get(id);
    if (!(delta?.at >= 0) || (event !== 'send' && event !== 'recv')) continue;

    const step = run.sentences.find(({key}) => key === eventKey(event, copy ? -id : id));
    expect(`the step for the ${event} of ${id}`, step?.at, at);
    if (!step || event !== 'send') continue;

    expect(step.words, /retransmits/.test(step.words), delta.isRepeated);
    const excuse = step.words.match(/\d+ ms, before[^(;]*/)?.[0] ?? '';
    const [timeout, roundTrip, hold = 0] = (excuse.match(/\d+(?= ms)/g) ?? []).map(Number);
    if (excuse) expect(step.words, true, timeout <= roundTrip + hold);
  }
};

/** A message that waited for a restart is not in flight at the step of that restart. */
const checkRestarts = events => {
  for (const {t: at, key, node} of run.outages.filter(each => !each.isDown)) {
    showEvent(run.sentences.findIndex(each => each.key === key));
    const {deltas} = replayEvents(events.filter(each => each.at < at));
    for (const {id, to, due, isSettled} of deltas.values()) {
      if (to !== node || isSettled || due >= at || !run.byId.has(id)) continue;

      const text = describeAttempts([run.byId.get(id)], node, 'it');
      expect(text, /flight/.test(text), false);
    }
  }
};

const checkEnding = ({nodes, requests}) => {
  const [text, running] = [describeEnd(), nodes.filter(each => !each.isDown)];
  const isMissing = ({body}) => running.some(({has}) => !has.has(body.message));
  expect(text, /missing/.test(text), requests.some(isMissing));
  if (/silent|quiet/.test(text))
    expect(
      text,
      false,
      running.some(each => each.hasTimer),
    );
};

const checkStar = events => {
  const stateNow = () => replayEvents(events.filter(({at}) => at <= t));
  for (const at of new Set(run.sentences.map(each => each.at))) {
    goTo(at + 0.25);
    drawNodes();
    drawTable();
    checkNodes(stateNow());
    checkTable(stateNow());
  }
  checkRestarts(events);

  goTo(run.end);
  checkSteps(events, stateNow());
  checkEnding(stateNow());
};

/** A step may name only the kinds of item that its message has. */
const checkLog = events => {
  for (const {message, words} of nonEmpty(run.sentences.filter(each => each.message))) {
    const items = events.find(({id}) => id === Math.abs(message.id)).body.values ?? [];
    for (const field of words.match(/\b(committed|ping|pong|vote)\b/g) ?? [])
      expect(
        words,
        true,
        items.some(item => field in item),
      );
  }
};

/** The first few false statements about the story on screen. */
const findMistakes = () => {
  if (run.workload === 'kafka') checkLog(readEvents());
  else checkStar(readEvents());
  return mistakes.slice(0, 3);
};
