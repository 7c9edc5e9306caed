// The headline, the list of events, and the notes about the user's nodes.

const MAX_EVENTS = 60;
/** How long the nodes may take to answer their first poll. */
const POLL_PATIENCE = 3000;

/** The index in `run.sentences` of the last event that has happened. */
const currentEvent = () => shownEvent ?? run.sentences.findLastIndex(each => each.at <= t);

/** @type {unknown[]} What the list was last drawn from. */
let listed = [];
const drawEvents = () => {
  const sentences = run.sentences.slice(0, currentEvent() + 1);
  const logs = stderrToggle.checked ? run.logs.filter(each => each.at <= t) : [];
  setText($('logcount'), `Show stderr (${plural(run.logs.length, 'line')})`);
  const state = [run, sentences.length, logs.length];
  if (state.every((each, index) => each === listed[index])) return;
  listed = state;
  const shown = [...sentences.slice(-MAX_EVENTS), ...logs.slice(-MAX_EVENTS)];
  sortByTime(shown);
  $('log').replaceChildren(...shown.map(sentence => {
    const [item, time, words] = ['li', 'time', 'span'].map(tag => document.createElement(tag));
    [time.textContent, words.textContent] = [(sentence.at / 1000).toFixed(3), sentence.words];
    item.append(time, words);
    item.className = logs.includes(sentence) ? 'stderr' : sentence === sentences.at(-1) ? 'now' : '';
    item.onclick = () => {
      showEvent(run.sentences.indexOf(sentence));
      if (sentence.message) inspect(sentence.message);
    };
    return item;
  }));
  $('log').scrollTop = $('log').scrollHeight;
};

/** What to try next, by the kind of step that it adds. */
const HINTS = [
  ['lose', 'Click a link to drop its next message, then click a node.'],
  ['kill', 'Try killing a node.'],
  ['cut', 'Try cutting a node off.'],
];

const describeQuiet = () => {
  const armed = [...$('links').children].find(link => isArmedAt(link.id, t));
  if (armed) return `The next message between ${listOf(endsOf(armed).map(nameOf))} will be dropped. Click a node to ${clickAction()[0]}.`;
  return `All is quiet. ${HINTS.find(([kind]) => !story.steps.some(step => step.kind === kind))?.[1] ?? 'What next?'}`;
};

/** @type {() => {words: string, message?: Message}} */
const findHeadline = () => {
  if (hasEnded) return {words: 'The run has ended. Fix your program, then click Rerun.'};
  if (!story.steps.length) return {words: `Click a node to ${clickAction()[0]}.`};
  if (isFollowing && (isQuiet() || !run.sentences.length)) return {words: isRestarting ? 'Restarting your nodes\u2026' : describeQuiet()};
  if (t >= run.end && !isFollowing && !(DATA.isLive && isPlaying) && !DATA.run && shownEvent === null) {
    // The recording stops after a while even if the nodes keep trying.
    const isBusy = run.messages.some(each => each.sent > run.end - 4000 && (each.fate === 'partition' || each.fate === ''));
    if (DATA.isLive) return {words: 'Paused. Your nodes are still running.'};
    if (isBusy) return {words: 'The recording stops here. Heal the partition or restart the dead node to continue.'};
    return {words: describeQuiet()};
  }
  const sentences = run.sentences.slice(0, currentEvent() + 1);
  // While the story plays, its last caption stays.
  const caption = isPlaying || isFollowing ? sentences.findLast(each => each.isCaption) : undefined;
  return caption ?? sentences.at(-1) ?? {words: ''};
};

const drawHeadline = () => {
  const {words, message} = findHeadline();
  // A screen reader cannot keep up while the story plays.
  $('say').ariaLive = isPlaying || isFollowing ? 'off' : 'polite';
  setText($('say'), words);
  setText($('about'), story.about);
  $('inspect').style.visibility = message ? 'visible' : 'hidden';
  $('inspect').onclick = () => message && inspect(message);
};

const isPollOverdue = () => DATA.isLive && !isTxn() && liveNow() > POLL_PATIENCE;

const drawNotes = () => {
  const silent = allNodes().filter(node => isPollOverdue() && !run.responsive.has(node) && !isDownAt(node, t));
  setText($('silent'), silent.length ? `${listOf(silent.map(nameOf))} ${silent.length > 1 ? 'have' : 'has'} not answered any read, so the page cannot show what is stored there.` : '');
  const {premature} = run;
  $('slow').hidden = !premature || premature.sent > t || run.latency <= 100;
  if (premature?.original)
    setText($('slowtext'), `${nameOf(premature.from)} retransmitted after ${Math.round(premature.sent - premature.original.sent)} ms.`
      + ` That need not be a bug: this story slows the network down so that you can watch, and a round trip takes ${2 * run.latency} ms.`);
};
