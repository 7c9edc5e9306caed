// Compares the report's statements with the recording. It runs inside the report's script, after
// the `report_*.js` files, which have the checks.

const wrong = new Map();
const checked = new Set();

const plain = value =>
  JSON.stringify(value)?.replaceAll('\u2009', '').replaceAll('\u00A0', ' ').replaceAll('’', "'");

/** Compares a statement with the recording, and keeps the first difference of each kind. */
const expect = (kind, shown, recorded) => {
  checked.add(kind);
  if (plain(shown) === plain(recorded) || wrong.has(kind)) return;

  const areLists = Array.isArray(shown) && Array.isArray(recorded);
  const at = areLists ? shown.findIndex((it, k) => plain(it) !== plain(recorded[k])) : -1;
  wrong.set(kind, at < 0 ? {shown, recorded} : {at, shown: shown[at], recorded: recorded[at]});
};

/** Returns the words for a fact that holds only sometimes. Some run must have a case of it. */
const wordIf = (kind, holds, words) => {
  if (holds) checked.add(kind);
  return holds ? words : '';
};

/** Picks up to `count` elements of each group, evenly and including its last one. */
const sample = (list, count, groupOf = () => 0) =>
  [...Map.groupBy(list, groupOf).values()].flatMap(group =>
    group.filter((_, k) => (group.length - 1 - k) % Math.ceil(group.length / count) === 0),
  );

const sum = numbers => numbers.reduce((total, number) => total + number, 0);
const textsOf = elements => [...elements].map(it => it.textContent);
const rowsOf = table => [...table.querySelectorAll('tr')].map(row => textsOf(row.cells).join('|'));
const numbersIn = text => (plain(text).match(/(?<![\w.])\d+(\.\d+)?(?!\w)/g) ?? []).map(Number);

// The page's own formatting is under test too.
const inSeconds = (t, digits = 3) => `${(t / 1e6).toFixed(digits)} s`;
const inMillis = t =>
  `${t < 10000 && t % 1000 ? (Math.round(t / 100) / 10).toFixed(1) : Math.round(t / 1000)} ms`;
const counted = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;
const listed = names =>
  names.length > 6
    ? `${names.slice(0, 5).join(', ')} and ${names.length - 5} more`
    : names.join(', ');

let truth;

window.findFalseStatements = (...files) => {
  truth = readRecording(...files);
  truth.gains = findGains();
  truth.links = replayLinks();
  truth.notes = findNotes();

  checkResults();
  checkTraces();
  clearPicks();
  checkMessages();
  checkLinks();
  checkCharts();
  checkMoments();
  checkValues();
  checkRestarts();
  return [...wrong];
};

window.checkedKinds = () => [...checked];
