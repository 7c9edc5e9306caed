// Keeps a tab's story across a reload, and hands a closed tab's story to the next new one.

/**
 * @typedef {object} Session What a tab stores.
 * @property {number} page The `PAGE_ID` of the page that stored it.
 * @property {string} [server]
 * @property {string} [initial]
 * @property {string} text The story that ran.
 * @property {string | null} typed The editor's text, if it differs.
 * @property {string[]} typedTexts
 * @property {typeof versions} versions
 * @property {Interruption[]} interruptions
 * @property {number} t
 * @property {boolean} isPlaying
 * @property {number | null} shownEvent
 * @property {number | null} replayEnd
 * @property {boolean} [isActionLost]
 */

const PAGE_ID = Math.random();
/** The key of a tab's `Session` in its own storage, and of the closed tabs' in the shared one. */
const STORAGE_KEY = 'hubcast-play';
const MAX_CLOSED_TABS = 10;

/** @type {(storage: 'sessionStorage' | 'localStorage') => any} Null if the browser allows none. */
const readStorage = storage => {
  try {
    return JSON.parse(window[storage].getItem(STORAGE_KEY) ?? 'null');
  } catch {
    return null;
  }
};
/** @type {(storage: 'sessionStorage' | 'localStorage', value: unknown) => boolean} */
const writeStorage = (storage, value) => {
  try {
    window[storage].setItem(STORAGE_KEY, JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
};

/** @type {() => Session[]} The latest comes last. */
const readClosedTabs = () => readStorage('localStorage') ?? [];
/** @type {(session: Session) => Session} A long story's history can exceed the browser's quota. */
const dropHistory = session => ({...session, versions: [], interruptions: []});

/** @type {() => Session} */
const captureSession = () => {
  const source = {page: PAGE_ID, server: DATA.server, initial: DATA.initial};
  const texts = {text: story.text, typed: isEdited() ? editor.value : null};
  const history = {versions, interruptions, typedTexts: typedTexts()};
  return {...source, ...texts, ...history, t, isPlaying, shownEvent, replayEnd, isActionLost};
};

const saveSession = () => {
  const session = captureSession();
  if (!writeStorage('sessionStorage', session))
    writeStorage('sessionStorage', dropHistory(session));
};

/** A page cannot tell whether its tab is closing. After a reload, the next page takes it back. */
const closeSession = () => {
  saveSession();
  const session = captureSession();
  const isUntouched = session.text === DATA.initial && !versions.length && !session.typed;
  if (isUntouched && !session.typedTexts.length) return;

  const others = readClosedTabs().filter(each => each.page !== PAGE_ID);
  const closed = [...others, session].slice(-MAX_CLOSED_TABS);
  if (!writeStorage('localStorage', closed)) writeStorage('localStorage', closed.map(dropHistory));
};

/** @type {() => Session | undefined} The tab's own session, or else that of the last closed tab. */
const findSession = () => {
  const own = readStorage('sessionStorage');
  const session = own ?? readClosedTabs().at(-1);
  if (own || !session || session.server === DATA.server) return session;

  // A new `play` opens with the story that it was given, and offers the old one under Undo.
  const typedTexts = [...session.typedTexts, session.typed ?? ''];
  return {...session, initial: undefined, typed: null, typedTexts, isActionLost: false};
};

/** @type {(session: Session) => void} Keeps later tabs from resuming this session too. */
const claimSession = ({page}) => {
  const others = readClosedTabs().filter(each => each.page !== page);
  writeStorage('localStorage', others);
};

/** @type {(saved: Session) => void} Says what a restart of `play` has cost, if anything. */
const reportRestart = saved => {
  // The first Undo takes back what is typed.
  const undo = isEdited() ? 'Undo twice' : 'Undo';
  const losses = [
    saved.isActionLost && 'Your last action was not carried out.',
    saved.text !== story.text &&
      `The new play has opened another story. Press ${undo} to get yours back.`,
  ].filter(Boolean);
  if (!losses.length) return;

  setText($('restarted'), ['play has been restarted.', ...losses].join(' '));
  $('restarted').scrollIntoView({block: 'nearest'});
};

/** Runs the tab's story, unless the server has a new one, or processes that run one already. */
const resumeSession = async () => {
  const saved = findSession();
  const isSameStart = saved?.initial === DATA.initial;
  if (!DATA.isLive) {
    const isResumed = saved && isSameStart && (await submit(saved.text));
    if (!isResumed) await submit(story.text);
  }
  playFromStart();

  // A tab that closes before this point stores nothing, so the session had to stay where it was.
  if (saved) claimSession(saved);
  document.onvisibilitychange = saveSession;
  window.onpagehide = closeSession;
  if (!saved?.typedTexts) return;

  saved.typedTexts.forEach(addTypedText);
  setEditor(saved.typed ?? story.text);
  ({versions} = saved);
  if (saved.text !== story.text) versions.push({text: saved.text, typed: saved.text});
  if (saved.server !== DATA.server) reportRestart(saved);
  if (saved.text !== story.text || !isSameStart) return;

  ({interruptions} = saved);
  replayEnd = saved.replayEnd ?? -Infinity;
  if (DATA.isLive) follow();
  else ({t, isPlaying, shownEvent} = saved);
};
