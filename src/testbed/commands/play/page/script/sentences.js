// Loads a complete recording, and ties each of its sentences to the event that it describes.

/**
 * What the transcript's marks say has happened to a message.
 * @type {Record<string, string>}
 */
const EVENT_OF_MARK = {o: 'send', '*': 'recv', x: 'drop', '~': 'queue'};

/** @type {[string, RegExp][]} A request's events, and the transcript's lines about them. */
const REQUEST_LINES = [
  ['send', /^a client sends n(\d+)/],
  ['recv', /^n(\d+) receives the queued \w+ (-?\d+)/],
  ['reply', /^n(\d+) replies to its client: (-?\d+)/],
];

/**
 * The request that a line of the transcript is about, and the key of its event.
 * @type {(words: string, told: Set<string | undefined>) => Partial<Sentence>}
 */
const findRequest = (words, told) => {
  for (const [event, pattern] of REQUEST_LINES) {
    const [, node, value] = words.match(pattern) ?? [];
    const request = run.requests.find(
      each =>
        each.node === Number(node) &&
        (!value || String(each.value) === value) &&
        (event !== 'recv' || each.isQueued) &&
        !told.has(eventKey(event, each.id)),
    );
    if (request) return {request, key: eventKey(event, request.id)};
  }
  return {};
};

/**
 * Finds the event of each of the story's steps, if it has one. The recording has them in order,
 * except that a request to a restarting node waits for it.
 * @type {() => (Moment | undefined)[]}
 */
const findStepEvents = () => {
  const requests = allNodes().map(node => run.requests.filter(each => each.node === node));
  const outages = [...run.outages];
  let nextCut = 1;
  return story.steps.map(({kind, node, hasCuts}) => {
    if (kind === 'request') return requests[Number(node)]?.shift();
    if (kind === 'kill' || kind === 'start') return outages.shift();
    if (kind !== 'cut' && kind !== 'heal') return undefined;

    // The testbed changes a partition by healing it first, which the user should not see.
    if (hasCuts && run.cuts[nextCut]?.pairs.length === 0) run.cuts.splice(nextCut, 1);
    return run.cuts[nextCut++];
  });
};

/** @type {(lines: Recording['sentences'], events: (Moment | undefined)[]) => void} */
const addTranscript = (lines, events) => {
  /**
   * Decisions to send, by time and link. The message replaces its decision.
   * @type {Map<string, Sentence>}
   */
  const decisions = new Map();
  const [sent, told] = [sentMessages(), new Set()];
  const faults = events.filter((_, index) =>
    ['kill', 'start', 'cut', 'heal'].includes(story.steps[index].kind),
  );

  for (const {at, mark, message: index, isCopy, words} of lines) {
    const first = index === null ? undefined : sent[index];
    const message = first && isCopy ? copyOf(first) : first;
    /** @type {Sentence} */
    const sentence = {at: at / 1000, message, isCaption: mark === ' ', words};
    if (message) sentence.key = eventKey(EVENT_OF_MARK[mark], message.id);
    if (mark === '@') Object.assign(sentence, findRequest(words, told));
    told.add(sentence.key);

    // In real time, the transcript has a cut when it was due, and the recording a moment later.
    const fault = mark === '#' && faults.shift();
    if (fault) [sentence.key, fault.t] = [fault.key, sentence.at];

    const decided = message ? null : words.match(DECISION_TO_SEND);
    if (decided) decisions.set([at, decided[1], decided[2]].join(), sentence);
    if (message) {
      const key = [at, message.from, message.to].join();
      const decision = mark === 'o' ? decisions.get(key) : undefined;
      if (decision && decisions.delete(key))
        run.sentences.splice(run.sentences.lastIndexOf(decision), 1);
      sentence.words = rewordTranscript(message, mark, decision?.words ?? words);
    }
    run.sentences.push(sentence);
  }
};

/**
 * Keeps the steps of an instant in the story's order. A caption that no transcript has placed
 * follows the sentence of the step before it, and so does a step without a sentence.
 * @type {(events: (Moment | undefined)[]) => void}
 */
const orderSteps = events => {
  const {sentences} = run;
  const captions = sentences.filter(isSay);
  /** @type {Sentence | undefined} */
  let previous;

  for (const [index, {at, kind}] of story.steps.entries()) {
    const caption = kind === 'say' ? captions.shift() : undefined;
    if (caption) caption.key = eventKey('say', index);
    if (caption && previous && !run.hasTranscript) {
      sentences.splice(sentences.indexOf(caption), 1);
      sentences.splice(sentences.indexOf(previous) + 1, 0, caption);
    }

    const moment = events[index] ?? {t: at};
    const own = caption ?? sentences.find(({key}) => key && key === moment.key);
    const hasWaited = kind === 'request' && moment.t > at;
    if (own) previous = hasWaited ? previous : own;
    else if (previous?.at === moment.t) [moment.key, moment.isAfter] = [previous.key, true];
    else moment.key = START_OF_INSTANT;
    run.steps.push(moment);
  }
};

/** @type {(recording: Recording) => void} Replaces the run with a complete recording. */
const loadRun = ({lines, sentences}) => {
  resetRun(sentences.length > 0);
  if (!lines.some(line => line.event === 'begin')) run.zero = 0;
  addLines(lines);
  run.sleeps = findSleeps(lines);

  const events = findStepEvents();
  addTranscript(sentences, events);
  orderSteps(events);
  sortByTime(run.sentences);
  run.end = Math.max(run.end, run.sentences.at(-1)?.at ?? 0);
};
