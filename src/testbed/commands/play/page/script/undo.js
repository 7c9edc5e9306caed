// The story's earlier versions, and the way back to them.

/**
 * @typedef {object} Interruption A change that discarded later events, or ended a caption.
 * @property {number} count How many events it discarded.
 * @property {number} depth How many versions there were before it.
 * @property {number} t The time and the step that were on screen.
 * @property {number | null} shownEvent
 */

/**
 * Each has the story that ran, and what the editor showed.
 * @type {{text: string, typed: string}[]}
 */
let versions = [];
/** @type {Interruption[]} Those since the story was opened. */
let interruptions = [];

/** Whether the editor has text that has not run. It shows each kind of line break as `\n`. */
const isEdited = () => editor.value !== story.text.replace(/\r\n?/g, '\n');

/** Every text that the user has typed, once it has left the editor or has run. */
const typedTexts = () => [...typedMenu.options].slice(1).map(each => each.value);
/** @type {(text: string) => void} */
const addTypedText = text => {
  if (!text.trim() || typedTexts().includes(text)) return;
  const lastLine = clip(text.trim().split('\n').at(-1) ?? '', 30);
  typedMenu.append(new Option(`Text ${typedMenu.length}, ending in: ${lastLine}`, text));
  typedMenu.hidden = false;
};

/** @type {(text: string) => void} The only way to replace the editor's text. */
const setEditor = text => {
  if (isEdited()) addTypedText(editor.value);
  editor.value = text;
};

/**
 * Keeps only this many versions. If that undoes an interruption, it returns to that moment.
 * @type {(depth: number) => Promise<void>}
 */
const revert = async depth => {
  const {text, typed} = versions[depth] ?? {text: story.text, typed: editor.value};
  const isRerun = text !== story.text;
  if (isRerun && !(await change('story', text))) return;
  setEditor(typed);
  versions.splice(depth);

  const restored = interruptions.find(each => each.depth >= depth);
  interruptions = interruptions.filter(each => each.depth < depth);
  if (DATA.isLive && isRerun) replayEnd = restored?.t ?? lastStepBy(Infinity);
  if (!restored || DATA.isLive) return;

  goTo(restored.t);
  ({shownEvent} = restored);
};

/** Takes back the last change. Typing counts as one. */
const undo = () =>
  enqueue(() => {
    if (!isEdited()) return versions.length && revert(versions.length - 1);
    showError(abortReason, true);
    return setEditor(story.text);
  });

/** Offers to undo the last action that discarded events, and any actions since. */
const drawDiscard = () => {
  const last = interruptions.findLast(each => each.count > 0);
  $('discard').hidden = !last;
  setText(
    $('discarded'),
    last ? `Your action discarded ${plural(last.count, 'later event')}.` : '',
  );
  $('restore').onclick = () => last && enqueue(() => revert(last.depth));
};
