// ---- Processes: the page asks for what is new ----

let [liveOffset, liveRun, liveBytes, logTime, hasEnded] = [0, 0, 0, 0, false];
const liveNow = () => performance.now() + liveOffset - run.zero - 80;
const poll = async () => {
  try {
    const answer = await (await fetch(`/lines/${liveBytes}/${logTime}`)).json();
    if (answer.run !== liveRun) {
      [liveRun, liveBytes, run, hasEnded] = [answer.run, 0, newRun(), false];
      logTime = 0;
      showError('');
      layOut();
    } else {
      if (Math.abs(answer.now / 1000 - performance.now() - liveOffset) > 50) liveOffset = answer.now / 1000 - performance.now();
      addLines(run, answer.lines);
      liveBytes = answer.next;
      for (const [at, node, text] of answer.logs) {
        logTime = Math.max(logTime, at);
        run.sentences.push([Math.max(0, at / 1000 - run.zero), node, `n${node} writes: ${text}`]);
      }
      if (answer.logs.length) sortEvents(run);
      if (answer.failure && !hasEnded) {
        // A node has died, and its run with it. The next step begins a new run.
        showError(answer.failure);
        [hasEnded, isFollowing, isPlaying, t] = [true, false, false, run.end];
        const dead = answer.failure.match(/^n(\d+) died/)?.[1];
        if (dead) run.outages.push({t: run.end, node: Number(dead), isDown: true});
      }
    }
  } catch { showError('The server has ended.'); }
  setTimeout(poll, 50);
};
