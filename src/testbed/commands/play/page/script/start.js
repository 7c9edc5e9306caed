// Starts the page in one of its modes: a saved recording, processes, or built-in nodes.

/** A link can name a moment in seconds, such as #t=9.5. */
const followLink = () => {
  if (/^#t=[\d.]+$/.test(location.hash)) goTo(1000 * Number(location.hash.slice(3)));
};

/** The server keeps the story across a reload, and the tab keeps the time and the undo history. */
const resumeSession = () => {
  try {
    const saved = JSON.parse(sessionStorage.getItem('hubcast-play') ?? 'null');
    window.onpagehide = () =>
      sessionStorage.setItem(
        'hubcast-play',
        JSON.stringify({versions, interruptions, t, isPlaying, shownEvent}),
      );
    if (saved?.versions.at(-1) !== story.text) return;
    ({versions, interruptions = []} = saved);
    if (DATA.isLive) follow();
    else ({t, isPlaying, shownEvent = null} = saved);
  } catch {
    // Without storage, the story plays from its beginning.
  }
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
    if (!DATA.isLive) await submit(story.text);
    playFromStart();
    resumeSession();
    if (DATA.isLive) await poll();
  }
  animate(performance.now());
};
start();
