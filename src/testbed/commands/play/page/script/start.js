// Starts the page in one of its modes: a saved recording, processes, or built-in nodes.

/** A link can name a moment in seconds, such as #t=9.5. */
const followLink = () => {
  if (/^#t=[\d.]+$/.test(location.hash)) goTo(1000 * Number(location.hash.slice(3)));
};

/** A tab keeps its own story across a reload, with the editor's text, the history and the time. */
const loadSession = () => {
  try {
    return JSON.parse(sessionStorage.getItem('hubcast-play') ?? 'null');
  } catch {
    // Without storage, the story plays from its beginning.
    return null;
  }
};
const saveSession = () => {
  const texts = {initial: DATA.initial, text: story.text, typed: isEdited() ? editor.value : null};
  const history = {versions, interruptions, typedTexts: typedTexts()};
  const saved = JSON.stringify({...texts, ...history, t, isPlaying, shownEvent, replayEnd});
  try {
    sessionStorage.setItem('hubcast-play', saved);
  } catch {
    // The browser allows no storage.
  }
};

/** Runs the tab's story, unless the server has a new one, or processes that run one already. */
const resumeSession = async () => {
  const saved = loadSession();
  if (!DATA.isLive) {
    const isResumed = saved?.initial === DATA.initial && (await submit(saved.text));
    if (!isResumed) await submit(story.text);
  }
  playFromStart();
  window.onpagehide = document.onvisibilitychange = saveSession;
  if (!saved?.typedTexts) return;

  saved.typedTexts.forEach(addTypedText);
  setEditor(saved.typed ?? story.text);
  ({versions} = saved);
  if (saved.text !== story.text) {
    versions.push({text: saved.text, typed: saved.text});
    return;
  }

  ({interruptions} = saved);
  replayEnd = saved.replayEnd ?? -Infinity;
  if (DATA.isLive) follow();
  else ({t, isPlaying, shownEvent} = saved);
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
