// Compares what the playground says with the recording of its story, and runs inside the page,
// together with the other `playground_*.js`.
//
// It looks between instants, where the order of simultaneous events cannot matter. `cursor.rs`
// checks the steps within an instant.

/** The words that state a fact. Any other word may change without failing this test. */
const FACT_WORDS = `
  no not never all every once last earlier but instead client sends sent retransmits retransmitted
  receives replies reads adds error copy late behind delays duplicates drops dropped cut off down
  queued flight arrived killed lost journal restarts kill start heal restart hub leaf backup
  missing holding quiet silent sending stops acknowledged tick input ack offset acked unacked
  unsent batch received owed digest gap probe subtotal subtotals write writes r w nothing greeting
  hello admission admit gaps ping pong back route reply part receipt committed assigned entry
  entries append commit vote term command slot slots question cluster census joining roll founders absent verdict`;
const FACT = RegExp(
  `n\\d+|-?\\d+(\\.\\d+)?|[\u2715\u21bb\u25cf\u25cb\u2013\u2026?]|\\b(${FACT_WORDS.trim().split(/\s+/).join('|')})\\b`,
  'g',
);

/** The nodes, figures, symbols and fact words of a text, in order. */
const factsIn = text => text.toLowerCase().match(FACT) ?? [];
const textsOf = selector => all(selector).map(each => each.textContent);
const sorted = values => [...values].sort((a, b) => a - b);
const distinct = values => [...new Set(values)];
const inSeconds = at => (at / 1000).toFixed(3);

const mistakes = [];
/** The kinds of statement that were compared, alone and with each word of the true statement. */
const checkedKinds = new Set();

const expect = (kind, shown, recorded) => {
  const [ours, theirs] = [shown, recorded].map(each => JSON.stringify(each));
  if (ours !== theirs) mistakes.push(`${kind} at ${t} ms: shows ${ours}, recorded ${theirs}`);

  for (const word of theirs.match(/[a-z]+|[\u2715\u21bb\u2026?]/g) ?? [])
    checkedKinds.add(`${kind} ${word}`);
  if (/[a-z1-9]/.test(theirs)) checkedKinds.add(kind);
};

/** Expects a text to have the same facts as a terse version of it. */
const expectFacts = (kind, text, terse) =>
  expect(kind, factsIn(text).join(' '), factsIn(terse).join(' '));

/** At most `count` items, evenly spread. */
const sample = (items, count) => {
  const stride = Math.ceil(items.length / count);
  return items.filter((_, index) => index % stride === stride >> 1);
};

/** Visits the moments just after the steps, and reads the parts that are cheap to draw. */
const checkStates = async (truth, instants) => {
  const restarts = truth.faults.filter(({event}) => event === 'start').map(each => each.at);
  for (const at of [...sample(instants, 40), ...restarts.filter(at => instants.includes(at))]) {
    goTo(at + 0.25);
    drawNodes();
    drawTable();

    checkNodes(truth);
    checkTable(truth);
    await checkWhys(truth);
  }
};

/** Visits a request and a few moments halfway between two steps, and reads the whole page. */
const checkViews = async (truth, instants) => {
  const middles = instants.map((at, index) => (at + (instants[index + 1] ?? run.end)) / 2);
  const requests = instants.filter(at => truth.requests.some(each => each.at === at));
  for (const at of [...sample(requests, 1), ...sample(middles, isSaved ? 1 : 6)]) {
    goTo(Math.floor(at) + 0.25);
    drawAll();

    checkNodes(truth);
    checkLinks(truth);
    checkPills(truth);
    checkTimeline(truth);
    checkLog(truth);
    if (truth.isStar) checkStreams(truth);
    await checkWhyButton(truth);
  }
};

/** The first few false statements about a recording on screen, and the kinds that were checked. */
const checkPage = async recording => {
  const truth = new Truth(story.text, recording);
  goTo(0);
  drawAll();

  const instants = distinct(run.sentences.map(each => each.at)).filter(at => at + 1 < run.end);
  checkSteps(truth);
  await checkStates(truth, instants);
  await checkViews(truth, instants);
  checkRestarts(truth);
  checkCommits(truth);
  checkEnding(truth);
  return {mistakes: mistakes.slice(0, 3), kinds: [...checkedKinds]};
};

/** Has the server run a story, and checks the page that shows it. */
const checkStory = async text => {
  const {error, parsed, run: recording} = await post('story', text);
  if (error) throw new Error(error);

  story = parsed;
  loadRun(structuredClone(recording));
  return checkPage(recording);
};
