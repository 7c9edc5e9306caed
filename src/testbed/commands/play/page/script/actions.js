// ---- What the person does ----

const past = [];
const showError = text => {
  $('error').textContent = text ?? '';
  $('error').classList.remove('answer');
};
const isStepLine = line => /^\s*\d/.test(line);
const hasSteps = () => $('story').value.split('\n').some(isStepLine);

// Each change waits for the one before, because it needs the story with it.
let changes = Promise.resolve();
const change = (path, body) => (changes = changes.then(async () => {
  const {error, story, run: recorded} = await post(path, body()).catch(() => ({error: 'The server has ended.'}));
  showError(error);
  if (error) return false;
  $('story').value = story;
  if (recorded) showRun(recorded);
  if (past.at(-1) !== story) past.push(story);
  // The processes of a new run begin at once.
  if (recorded === null) [isFollowing, shownEvent] = [true, null];
  return true;
}));

// Runs a story from its beginning. The present moment stays.
const submit = text => change('/story', () => text);
const showRun = ({lines, sentences}) => {
  run = newRun();
  run.isTold = sentences.length > 0;
  // Only a run in the engine has a beginning of its own.
  if (!lines.some(line => line.event === 'begin')) run.zero = 0;
  run.sentences.push(...sentences.map(([at, node, words]) => [at / 1000, node, words]));
  addLines(run, lines);
  if (!run.isTold) addSaid(run);
  sortEvents(run);
  run.end = Math.max(run.end, ...run.sentences.map(([at]) => at));
  shownEvent = null;
  layOut();
};

// Does something now. What the story had after this moment is gone: it did not happen.
const act = async step => {
  if (DATA.run) {
    showError(`This page shows what has happened. To go on with the story: ${DATA.command.replace(/ trace (?!-)/, ' play --story ').replace(' trace', ' play')}`);
    return;
  }
  const wasFollowing = isFollowing;
  const at = t;
  const isDone = await change('/step', () => `${wasFollowing ? 'now' : Math.round(at * 1000)} ${step()}\n${$('story').value}`);
  if (isDone && !wasFollowing) t = Math.max(t, Math.ceil(at - 0.0001) + 0.001);
};

// What a click on a node does in each workload.
const nextValue = () => {
  const given = [...plainStory().matchAll(/(?:broadcast n\d+|send n\d+|w \d+) (-?\d+)/g)].map(match => Number(match[1]));
  return Math.max(10, ...given) + 1;
};
const GIFTS = {
  broadcast: ['give n# a value', node => `broadcast n${node} ${nextValue()}`],
  kafka: ['send n# a message', node => `send n${node} ${nextValue()}`],
  'g-counter': ['add 1 at n#', node => `add n${node} 1`],
  'pn-counter': ['add 1 at n#', node => `add n${node} 1`],
  'txn-rw-register': ['write to the key 1 at n#', node => `txn n${node} r 1 w 1 ${nextValue()}`],
};
const giftOf = () => GIFTS[run.workload] ?? GIFTS.broadcast;
const giveValue = node => act(() => giftOf()[1](node));
const readFrom = node => act(() => (run.workload.startsWith('txn') ? `txn n${node} r 1` : `read n${node}`));
const toggleNode = node => act(() => `${isDownAt(node, t) ? 'start' : 'kill'} n${node}`);
const toggleLink = (a, b) => act(() => {
  const isCut = cutsAt(t).some(pair => [`${a},${b}`, `${b},${a}`].includes(pair));
  return isCut ? `heal n${a} n${b}` : `cut n${a} n${b} both`;
});
const toggleLinks = node => act(() => {
  const isCut = cutsAt(t).some(pair => pair.split(',').includes(String(node)));
  return `${isCut ? 'heal' : 'cut'} n${node}`;
});
const lose = ({id, from, to, sent}) => {
  lossPlaces.set(`${from},${to},${Math.floor(sent)}`, (t - sent) / run.latency);
  return act(() => `lose ${id}`);
};
