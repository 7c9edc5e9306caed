const drawAll = () => {
  drawService();
  drawMessages();
  drawNodes();
  drawTable();
  drawLog();
  drawLanes();
  // Nobody can listen to all events while the story goes on.
  const live = isPlaying || isFollowing ? 'off' : 'polite';
  if ($('say').ariaLive !== live) $('say').ariaLive = live;
  const isAtEnd = t >= run.end;
  const isQuiet = isAtEnd && !isFollowing && !DATA.run && shownEvent === null;
  const isNew = !hasSteps();
  $('say').textContent = hasEnded ? 'The run has ended. Mend your program, and run the story again.' : isNew ? `Click a node to ${giftOf()[0].replace('n#', 'it').replace('at it', 'there')}.` : isQuiet ? `All is quiet. ${nextHint()}` : lastSentence;
  const count = run.messages.filter(each => each.sent <= t && Math.max(each.from, each.to) < SERVICE).length;
  $('clock').textContent = `${(t / 1000).toFixed(3)} s, ${count} message${count === 1 ? '' : 's'}`;
  $('play').textContent = isFinished() ? 'Replay' : isPlaying || isFollowing ? 'Pause' : 'Play';
  $('time').max = Math.max(run.end, 1);
  if (document.activeElement !== $('time')) $('time').value = t;
};

// ---- Time ----

let [lastFrame, stepEnd] = [performance.now(), null];
const frame = now => {
  const passed = Math.min(100, now - lastFrame);
  lastFrame = now;
  if (isFollowing) t = Math.max(0, liveNow());
  else if (!hasSteps()) t = 0;
  else if (stepEnd !== null || isPlaying) {
    let speed = Number($('speed').value);
    const next = run.sentences.find(([at]) => at > t + 1e-6)?.[0] ?? run.end;
    const before = run.sentences.findLast(([at]) => at <= t)?.[0] ?? 0;
    const isFlying = run.messages.some(each => each.sent <= t && each.end > t && t < each.sent + run.latency * 1.4);
    // Nobody waits for silence longer than a second.
    if (!isFlying) speed = Math.max(speed, (next - before) / 1000);
    if (stepEnd !== null) speed = Math.max(speed, (stepEnd - t) / 150, 0.002);
    t = Math.min(t + passed * speed, stepEnd ?? run.end, Math.max(run.end, t));
    if (stepEnd !== null && t >= stepEnd) stepEnd = null;
    if (DATA.isLive && isPlaying && !hasEnded && t >= run.end) isFollowing = true;
  }
  drawAll();
  requestAnimationFrame(frame);
};
// Goes to a moment, and stays there.
const goTo = at => { [t, isPlaying, isFollowing, stepEnd, shownEvent] = [at, false, false, null, null]; };
// Shows an event: later ones of the same time have not happened yet.
const showEvent = index => {
  if (!run.sentences[index]) return;
  goTo(run.sentences[index][0]);
  shownEvent = index;
};
const presentEvent = () => shownEvent ?? run.sentences.findLastIndex(([at]) => at <= t);
const stepOn = () => {
  const index = presentEvent() + 1;
  if (index >= run.sentences.length) return;
  const [from, to] = [t, run.sentences[index][0]];
  showEvent(index);
  if (to > from) [t, stepEnd] = [from, to];
};
const stepBack = () => showEvent(Math.max(0, presentEvent() - 1));
// Goes from one of the author's sentences to the next one.
const stepSaid = step => {
  const [now, said] = [presentEvent(), run.sentences.map(([, node], index) => (node < 0 ? index : -1)).filter(index => index >= 0)];
  const index = step > 0 ? said.find(index => index > now) ?? run.sentences.length - 1 : said.findLast(index => index < now) ?? 0;
  showEvent(index);
};
