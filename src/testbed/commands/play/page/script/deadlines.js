// A simulated star's tick deadline, from the timeouts that it passed to `poll`.

/**
 * `until` is `Infinity` without a deadline, and absent after a kill.
 * @typedef {Moment & {until?: number}} Sleep
 */

/**
 * Each node's sleeps. Only a simulated star's recording has any.
 * @type {(lines: any[]) => Sleep[][]}
 */
const findSleeps = lines =>
  allNodes().map(node =>
    lines.flatMap(
      /** @returns {Sleep[]} */ (event, line) => {
        if (event.event === 'kill' && event.nodes.includes(node))
          return [{t: timeOf(event), key: keyOf(event, line)}];
        return event.event === 'sleep' && event.node === node
          ? [{t: timeOf(event), until: timeOf({t: event.until ?? Infinity})}]
          : [];
      },
    ),
  );

/**
 * The node that reads or writes a line in this step.
 * @type {(sentence: Sentence) => number | undefined}
 */
const actorOf = ({request, message, key}) => {
  if (!message) return request?.node;
  return key === eventKey('send', message.id)
    ? message.from
    : key === eventKey('recv', message.id)
      ? message.to
      : undefined;
};

/**
 * `share` is how much of the timeout is left, from 1 to 0.
 * @type {(node: number) => {words: string, share?: number} | undefined}
 */
const findDeadline = node => {
  // A turn can take several steps, and the node calls `poll` only after the last.
  const turn = run.sentences.filter(each => each.at === t && actorOf(each) === node);
  const done = turn.filter(({key}) => hasHappened({t, key}));
  const sleep = run.sleeps[node]?.findLast((each, index) =>
    hasHappened({key: index ? turn.at(-1)?.key : START_OF_INSTANT, ...each}),
  );
  if (sleep?.until === undefined || isDown(node)) return undefined;

  if (sleep.until <= t) return {words: 'woken by its tick', share: 0};
  if (done.length && done.length < turn.length) return {words: 'woken by input'};
  if (sleep.until === Infinity) return {words: 'sleeps until input'};
  return {
    words: `tick in ${Math.round(sleep.until - t)} ms`,
    share: (sleep.until - t) / (sleep.until - sleep.t),
  };
};

/** A ring around a node, which is open at the top for its role. */
const newRing = () =>
  draw(
    'g',
    {class: 'ring'},
    ...['track', 'left'].map(part =>
      draw('path', {class: part, d: 'M27 -44.4A52 52 0 1 1 -27 -44.4', pathLength: 100}),
    ),
  );

/** @type {(group: Element, share?: number) => void} */
const drawRing = (group, share) => {
  group.classList.toggle('timed', share !== undefined);
  group.querySelector('.ring .left')?.setAttribute('stroke-dasharray', `${100 * (share ?? 0)} 200`);
};
