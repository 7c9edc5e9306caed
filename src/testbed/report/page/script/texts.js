// The texts that change with the time: the present event, the lists of messages and notes, and the
// descriptions of the pictures for screen readers.

const updateTexts = () => {
  // A screen reader would read out each change of a slider with the focus.
  if (!state.isPlaying) $('scrub').setAttribute('aria-valuetext', formatSeconds(state.t));
  const flights = flightsUnderWay();
  listFlights(flights);
  listNotes();
  const category = pickedCategory();
  if (category === 'node' || (category === 'item' && !state.isPlaying)) showPicked();
  $('tree').setAttribute('aria-label', describeTree(flights));
  diagram.setAttribute(
    'aria-label',
    `Space-time diagram of ${hasColumns ? plural(plot.count, 'event') : formatSeconds(shownTime, 1)} around ${formatSeconds(state.t)}. The list "In flight" has its messages.`,
  );
};

// Live regions read each change aloud, so a text is only written if it has changed.
const setText = (id, text) => {
  if ($(id).textContent !== text) $(id).textContent = text;
};

// Returns the last event. While the replay plays, that is the last fault, or event of nodes with a
// lane, because lanes that followed each message would flicker.
const findPresentEvent = () => {
  const isShown = event =>
    events.kind[event] >= CUT || nodesNamedIn(describeEvent(event)).every(hasLane);
  if (state.isPlaying)
    for (let event = state.cursor; event >= 0; event--) if (isShown(event)) return event;
  return state.cursor;
};

// The font sizes of a talk's caption, in pixels. It gets the first one with which it fits its box.
const CAPTION_SIZES = [28, 24, 21, 18, 16];

/** @type {(heading: string, text: string) => void} */
const writeCaption = (heading, text) => {
  setText('captionat', heading);
  setText('captiontext', text);
  if (!isTalk) return;

  const caption = $('captiontext');
  for (const size of CAPTION_SIZES) {
    caption.style.setProperty('--size', `${size}px`);
    if (caption.scrollHeight <= caption.clientHeight + 1) break;
  }
};

/** @returns {string} Why a picked item has no captions. A talk hides the details that say so. */
const describeUntracedItem = () => {
  const {item} = state;
  if (item === null) return '';
  const note = arrivals.has(item) ? NO_TRACE : describeAbsentItem();
  return `, ${ITEM} ${item}. ${note}.`;
};

const writePresentEvent = () => {
  const decision = decisions[state.decision];
  const event = decision ? decision.event : findPresentEvent();
  const text = decision?.text ?? (event >= 0 ? describeEvent(event) : 'Nothing has happened yet');
  const time = formatSeconds(decision?.t ?? eventTimes[event] ?? 0);
  const sentence = capitalizeUnlessName(text);
  setText('event', event === -1 ? `${sentence}.` : `${sentence} (at ${time})`);
  if (!sentences.length) return writeCaption(time + describeUntracedItem(), sentence + '.');

  const [t, , , , storyText] = sentences[state.sentence];
  const place = `step ${state.sentence + 1} of ${sentences.length}, ${formatSeconds(t)}`;
  const title = capitalizeUnlessName(stories.get(state.story).title);
  writeCaption(`${title}: ${place}`, withFullStop(storyText));
};

// The names of nodes, clients and services begin with a small letter.
const capitalizeUnlessName = text => {
  const [first] = text.split(/[ ,'\u2019]/);
  const isName = data.names.includes(first) || /^c\d+$/.test(first);
  return isName ? text : capitalize(text);
};

// Returns the messages in flight. If an item is picked, returns only those that carry it.
const flightsUnderWay = () =>
  flightsAround(state.t, state.t)
    .filter(flight => flightEnd(flight) > state.t)
    .filter(([i]) => state.item === null || hasItem(i, state.item));

// Replaces the entries of a list. The same entry, or the button for more, keeps the focus.
const replaceList = (list, entries, maximum, isOpen, toggle) => {
  const focused = list.contains(document.activeElement) ? document.activeElement.dataset : {};
  const [[name, value] = []] = Object.entries(focused);
  const shown = (isOpen ? entries : entries.slice(0, maximum)).map(makeEntry => makeEntry());
  if (entries.length > maximum)
    shown.push(element('li', {}, moreButton(entries.length - maximum, isOpen, toggle)));
  list.replaceChildren(...shown);
  if (name) list.querySelector(`[data-${name}="${value}"]`)?.focus({preventScroll: true});
};

const listEntry = (sign, colour, button, time) => {
  const mark = element('span', {className: 'mark', textContent: sign});
  mark.style.color = `var(--${colour})`;
  mark.setAttribute('aria-hidden', 'true');
  return element(
    'li',
    {},
    mark,
    button,
    element('span', {className: 'soft small num', textContent: time}),
  );
};

const countFlights = flights => {
  const count = plural(flights.length, 'message');
  if (state.item === null) return count;
  return `${lacksArrivals ? 'at least ' : ''}${count} with ${itemName(state.item)}`;
};

const listFlights = flights => {
  $('underwayhead').textContent = `In flight: ${countFlights(flights)}`;
  const entries = flights.map(flight => () => {
    const [i] = flight;
    const rest = flightEnd(flight) - state.t;
    const [from, to] = [nodeName(messages.src[i]), nodeName(messages.dest[i])];
    const button = textButton(`${from} \u2192 ${to}, ${describeMessage(i)}`, () => {
      pause();
      pickMessage(i);
    });
    button.dataset.message = i;
    const time = rest < Infinity ? formatMillis(Math.round(rest / 1000) * 1000) : '';
    return listEntry(KIND_SIGNS[lookOf(i)], KIND_COLOURS[lookOf(i)], button, time);
  });
  replaceList($('underway'), entries, 5, state.hasAllMessages, () => {
    state.hasAllMessages = !state.hasAllMessages;
    updateTexts();
  });
};

// Lists the notes in the visible part of the diagram. The focus on a note marks it there, as the
// mouse does.
const listNotes = () => {
  const first = upperBound(noteTimes, plot.begin - 1);
  const visible = notes.slice(first, upperBound(noteTimes, plot.end));
  $('noteshead').textContent = `Events in view: ${formatNumber(visible.length)}`;
  const entries = visible.map((note, k) => () => {
    const index = first + k;
    const text = describeNote(note);
    const button = textButton(text, () => {
      pause();
      seek(note.t);
      state.decision = decisions.findIndex(each => each.t === note.t && each.text === text);
    });
    button.dataset.note = index;
    const mark = note => {
      if (state.note === note) return;
      state.note = note;
      update();
    };
    button.onfocus = () => mark(index);
    button.onblur = () => mark(-1);
    return listEntry(NOTE_SIGNS[note.what] ?? 'i', 'ink', button, formatSeconds(note.t));
  });
  replaceList($('notes'), entries, 6, state.hasAllNotes, () => {
    state.hasAllNotes = !state.hasAllNotes;
    listNotes();
  });
};

const describeTree = flights => {
  const {t, suspectLinks, backupHubs, hub, unseen} = state;
  const cut = cutAt(t);
  const parts = [`${countFlights(flights)} in flight`];
  if (ADD_REQUEST) parts.unshift(`${plural(upperBound(addTimes, t), ITEM)} so far`);
  if (cut) {
    const directions = plural(cut.pairs.size, 'direction') + (hasTree ? ' of the tree' : '');
    parts.push(`partition ${cut.kind} with ${directions} cut`);
  } else parts.push('no partition');
  const absent = [...absences.keys()].filter(node => absenceAt(node, t));
  for (const name of ['down', 'paused']) {
    const nodes = absent.filter(node => nameAbsence(absenceAt(node, t)) === name);
    if (nodes.length) parts.push(`${name}: ${listNodes(nodes)}`);
  }
  if (suspectLinks) parts.push(`${plural(suspectLinks, 'link')} suspect`);
  if (backupHubs.length) parts.push(`backup hub: ${listNodes(backupHubs)}`);
  const picture = hasTree ? 'The tree' : 'The nodes';
  const summary = `${picture} at ${formatSeconds(t)}: ${parts.join(', ')}`;
  return [summary, hub, unseen && capitalize(unseen)].filter(Boolean).join('. ') + '.';
};
