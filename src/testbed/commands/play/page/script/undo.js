// The story's earlier versions, and the way back to them.

/**
 * @typedef {object} Interruption A change that discarded later events, or ended a caption.
 * @property {number} count How many events it discarded.
 * @property {number} depth How many versions there were before it.
 * @property {number} t The time and the step that were on screen.
 * @property {number | null} shownEvent
 */

/** @type {string[]} The last version is the current one. */
let versions = [story.text];
/** @type {Interruption[]} Those since the story was opened or edited by hand. */
let interruptions = [];

/** Processes get typed text only with "Rerun". If something else replaces it, Undo restores it. */
const keepTypedText = () => {
  if (DATA.isLive && editor.value !== versions.at(-1)) versions.push(editor.value);
};

/** @type {() => Interruption} */
const newInterruption = () => ({t: stepEnd ?? t, shownEvent, depth: versions.length, count: 0});

/**
 * Keeps only this many versions. If that undoes an interruption, it returns to that moment.
 * @type {(depth: number) => Promise<void>}
 */
const revert = async depth => {
  const restored = interruptions.find(each => each.depth >= depth);
  interruptions = interruptions.filter(each => each.depth < depth);
  // It becomes a version again if the server accepts it.
  [editor.value] = versions.splice(depth - 1);
  if (!(await submit(editor.value)) || !restored || DATA.isLive) return;

  goTo(restored.t);
  ({shownEvent} = restored);
};

/** Takes back the last change, once it is done. An edit that the server rejected counts as one. */
const undo = async () => {
  for (let pending; pending !== changes; ) await (pending = changes);
  const depth = versions.length - Number(editor.value === versions.at(-1));
  if (depth > 0) await revert(depth);
};

/** Offers to undo the last action that discarded events, and any actions since. */
const drawDiscard = () => {
  const last = interruptions.findLast(each => each.count > 0);
  $('discard').hidden = !last;
  setText(
    $('discarded'),
    last ? `Your action discarded ${plural(last.count, 'later event')}.` : '',
  );
  $('restore').onclick = () => last && revert(last.depth);
};
