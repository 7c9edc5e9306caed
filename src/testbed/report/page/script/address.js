// @ts-check
// The page's address, which leads to what the page shows.

// The kind of the reader's last input. The address changes only after there has been one.
let lastInput = '';
let addressTimer = 0;

const windowList = /** @type {HTMLSelectElement} */ ($('span'));

const listPicks = () => Object.keys(PICKED_DETAILS).filter(isPicked);

/** @returns {string} The address's hash. It leaves out what follows from the rest. */
const describeView = () => {
  const {t, cursor, decision, node, message, request, item, story, sentence} = state;
  const fields = {
    t: Math.floor(t) / 1e6,
    node: node >= 0 && node,
    value: item ?? false,
    trace: story !== null && story !== String(item) && story,
    step: story !== null && sentence + 1,
    // Several events and decisions may have the same time.
    event: cursor !== upperBound(eventTimes, t) - 1 && cursor,
    decision: decision >= 0 && decision,
    message: message >= 0 && message,
    request: request >= 0 && request,
    details: listPicks().length > 1 && pickedCategory(),
    window: !windowList.selectedOptions[0].defaultSelected && windowList.value,
    present: isTalk && 1,
  };
  return `#${new URLSearchParams(Object.entries(fields).filter(([, value]) => value !== false))}`;
};

const writeAddress = () => {
  const hash = describeView();
  if (state.isPlaying || !lastInput || hash === location.hash) return;
  try {
    history.replaceState(null, '', hash);
  } catch {
    // A browser may forbid this, or limit how often it is allowed.
  }
};

const writeAddressSoon = () => {
  clearTimeout(addressTimer);
  addressTimer = setTimeout(writeAddress, 250);
};

/**
 * Shows what an address describes, in place of what the page shows. Ignores invalid fields.
 * @param {string} address
 * @returns {boolean} Whether the address has a moment.
 */
const followAddress = address => {
  const fields = new URLSearchParams(new URL(address).hash.slice(1));
  const t = Math.round(parseFloat(fields.get('t')) * 1e6);
  if (!(t >= 0)) return false;

  /** @type {(name: string) => number} NaN if the field is no integer. */
  const integer = name => (/^-?\d+$/.test(fields.get(name)) ? Number(fields.get(name)) : NaN);
  /** @type {(name: string, count: number) => number} -1 if the field is no such index. */
  const index = (name, count) => (integer(name) >= 0 && integer(name) < count ? integer(name) : -1);

  pause();
  clearPicks();
  if (stories.has(fields.get('trace'))) tellStory(fields.get('trace'));
  else if (!isNaN(integer('value'))) pickItem(integer('value'));

  const [event, decision] = [integer('event'), integer('decision')];
  seek(t, eventTimes[event] === t ? event : undefined);
  if (decisionTimes[decision] === t) state.decision = decision;
  const hasStep = integer('step') - 1 in sentences;
  if (hasStep) showSentence(integer('step') - 1, true);

  const node = index('node', serverCount);
  const message = index('message', messageCount);
  const request = index('request', requestTimes.length);
  // Without a step, a trace keeps the picks of its sentence.
  if (hasStep || message >= 0 || request >= 0) pick(lastPicked, {node, message, request});
  else if (node >= 0 && node !== state.node) pickNode(node);
  if (listPicks().includes(fields.get('details'))) pick(fields.get('details'), {});

  const windows = [...windowList.options];
  const named = windows.find(each => each.value === fields.get('window'));
  (named ?? windows.find(each => each.defaultSelected)).selected = true;
  applyWindow();
  // A phone has no room for a presentation, and no button for one.
  const canPresent = getComputedStyle($('present')).display !== 'none';
  if (isTalk !== (canPresent && fields.has('present'))) setTalk(!isTalk);
  return true;
};

const setUpAddress = () => {
  for (const kind of ['keydown', 'pointerdown'])
    addEventListener(kind, () => (lastInput = kind), {capture: true});
  // Screen readers and voice control need neither a key nor a pointer.
  for (const kind of ['click', 'change'])
    addEventListener(kind, () => (lastInput ||= kind), {capture: true});

  addEventListener('hashchange', ({newURL}) => {
    // The link that skips to the replay replaces the address.
    if (!followAddress(newURL)) writeAddressSoon();
  });
  if (followAddress(location.href)) scrollToReplay();
};
