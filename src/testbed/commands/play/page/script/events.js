let [logRun, logCount, lastSentence] = [null, -1, ''];
const drawLog = () => {
  const count = shownEvent === null ? run.sentences.filter(([at]) => at <= t).length : shownEvent + 1;
  const isRunning = isPlaying || isFollowing;
  // While the story goes on, the author's last sentence stays.
  const said = isRunning ? run.sentences.slice(0, count).findLast(([, node]) => node < 0) : null;
  lastSentence = (said ?? run.sentences[count - 1])?.[2] ?? '';
  if (logRun === run && logCount === count) return;
  [logRun, logCount] = [run, count];
  const first = Math.max(0, count - 60);
  const items = run.sentences.slice(first, count).map(([at, , words], index) => {
    const [item, time] = [document.createElement('li'), document.createElement('time')];
    time.textContent = (at / 1000).toFixed(3);
    item.append(time, words);
    item.onclick = () => showEvent(first + index);
    return item;
  });
  items.at(-1)?.classList.add('now');
  $('log').replaceChildren(...items);
  $('log').scrollTop = 1e9;
};

// What a new player may not have found yet.
const HINTS = [
  ['lose', 'Click a message while it flies: it is lost.'],
  ['kill', 'Click \u23fb beside a node to kill it, and again to start it.'],
  ['cut', 'Click a line to cut it, and again to heal it.'],
];
const nextHint = () => HINTS.find(([step]) => !new RegExp(`^\\d+ ${step} `, 'm').test(plainStory()))?.[1] ?? 'What do you do next?';
// Whether nothing more will come by itself.
const isFinished = () => t >= run.end && hasSteps() && !isFollowing && (!DATA.isLive || hasEnded);
