// Starts the page in one of its modes: a saved recording, processes, or built-in nodes.

/** A link can name a moment in seconds, such as #t=9.5. */
const followLink = () => {
  if (/^#t=[\d.]+$/.test(location.hash)) goTo(1000 * Number(location.hash.slice(3)));
};

const start = async () => {
  editor.value = story.text;
  $('command').textContent = DATA.commands.trace;
  $('continue').textContent = DATA.commands.play;
  $('caller').textContent = DATA.commands.caller;
  document.body.dataset.mode = isSaved ? 'saved' : DATA.isLive ? 'live' : 'memory';
  resetRun();
  setUpFocus();
  setUpPlayback();
  if (DATA.run) {
    editor.readOnly = true;
    $('source').removeAttribute('open');
    $('downloaded').hidden = !DATA.commands.needsDownload;
    loadRun(DATA.run);
    if (DATA.verdict) {
      setText($('verdict'), DATA.verdict.join(': '));
      $('verdict').classList.add(DATA.verdict[0] === 'PASS' ? 'good' : 'bad');
    }
    showError(DATA.note);
    isPlaying = false;
    showEvent(0);
    window.onhashchange = followLink;
    followLink();
  } else {
    setUpEditing();
    await resumeSession();
    if (DATA.isLive) await poll();
  }
  animate(performance.now());
};
start();
