// @ts-check
// The keyboard shortcuts, and the keys that a control with the focus keeps for itself.

// Whether the reader has finished with the control that has the focus: pressed Enter in the Value
// field, or chosen from a list with the mouse. It then keeps no key that is a shortcut.
let isControlFinished = false;

/** @type {(control: Element, key: string) => boolean} Whether a shortcut's key is the control's. */
const keepsKey = (control, key) => {
  if (control.matches('button, summary')) return key === ' ';
  if (isControlFinished) return false;
  if (control === $('value')) return ['ArrowLeft', 'ArrowRight', ',', '.'].includes(key);
  return control.matches('select') && key === ' ';
};

/** @param {KeyboardEvent} event */
const handleKey = event => {
  const key = event.key.length === 1 ? event.key.toLowerCase() : event.key;
  // Many keyboards need Option or AltGr for a bracket.
  const isBracket = event.altKey && '[]'.includes(key);
  const isModified = event.metaKey || (!isBracket && (event.ctrlKey || event.altKey));
  const control = /** @type {Element} */ (event.target);
  const isShortcut = !isModified && key in KEY_HANDLERS && !keepsKey(control, key);
  const isEntered = key === 'Enter' && control === $('value');
  if (isEntered || (isShortcut && key !== 'Escape')) applyTypedValue();

  if (!isShortcut) {
    // Shift may be the start of a shortcut.
    if (key !== 'Shift') isControlFinished = isEntered;
    return;
  }
  if (key.length === 1 || key.startsWith('Arrow')) event.preventDefault();
  KEY_HANDLERS[key](event);
};

const setUpKeys = () => {
  addEventListener('keydown', handleKey);
  for (const kind of ['focusin', 'pointerdown', 'input'])
    addEventListener(kind, () => (isControlFinished = false));
  for (const list of document.querySelectorAll('select'))
    list.addEventListener('change', () => (isControlFinished = lastInput === 'pointerdown'));
};

/** @type {(event: KeyboardEvent, step: number) => void} */
const pressArrow = ({shiftKey, target}, step) => {
  if (shiftKey) seek(state.t + step * 1e6);
  else if (target === $('scrub')) seek(state.t + step * 1e5);
  else stepDecision(step);
};

// How much of the window's height browsers scroll for a page.
const PAGE_SHARE = 0.875;

/** @type {(event: KeyboardEvent, step: number) => void} Outside a talk, these keys scroll. */
const pressPage = (event, step) => {
  // A list that still has the focus would take the key for another choice.
  const isInList = /** @type {Element} */ (event.target).matches('select');
  if (isTalk || isInList) event.preventDefault();
  if (isTalk) stepDecision(step);
  else if (isInList) scrollBy(0, step * PAGE_SHARE * innerHeight);
};

/** @param {number} step */
const changeSpeed = step => {
  const list = /** @type {HTMLSelectElement} */ ($('speed'));
  list.selectedIndex = Math.max(0, Math.min(list.options.length - 1, list.selectedIndex + step));
  state.speed = Number(list.value);
};

/**
 * Goes to the next of these moments, 100 ms before it. After the last one comes the first one.
 * @param {number[]} times
 */
const seekBefore = times => {
  const sorted = times.filter(isFinite).sort((a, b) => a - b);
  const next = sorted.find(t => t - 1e5 > state.t + 1) ?? sorted[0];
  if (next !== undefined) jumpTo(Math.max(0, next - 1e5));
};

const KEY_HANDLERS = {
  ' ': togglePlaying,
  ArrowLeft: event => pressArrow(event, -1),
  ArrowRight: event => pressArrow(event, 1),
  PageUp: event => pressPage(event, -1),
  PageDown: event => pressPage(event, 1),
  ',': () => stepEvent(-1),
  '.': () => stepEvent(1),
  '[': () => changeSpeed(-1),
  ']': () => changeSpeed(1),
  p: () => seekBefore(cuts.map(({start}) => start)),
  h: () => seekBefore([...cuts, ...absences.flat()].map(({end}) => end)),
  t: () => setTalk(!isTalk),
  Escape: () => (isTalk ? setTalk(false) : clearPicks()),
};
