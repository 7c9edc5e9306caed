// Says how things stand once nothing more happens: what is still missing, and what to try next.

/**
 * How long before the end of a recording a blocked message shows that the nodes are still trying.
 */
const RETRY_WINDOW = 4000;

/** What to try next, by the kind of step that it adds. */
const HINTS = [
  ['lose', 'Click a link to drop its next message, then click a node.'],
  ['kill', 'Try killing a node.'],
  ['cut', 'Try cutting a node off.'],
];

/** @type {(items: unknown[]) => string} A list that fits into the headline. */
const shortListOf = items =>
  listOf(items.length > 5 ? [...items.slice(0, 3), `${items.length - 3} more`] : items);
/** @type {(nodes: number[]) => string} */
const namesOf = nodes => shortListOf(nodes.map(nameOf));
/**
 * A clause about these nodes, if there are any.
 * @type {(nodes: number[], one: string, many: string) => string[]}
 */
const sayOf = (nodes, one, many) =>
  nodes.length ? [`${namesOf(nodes)} ${nodes.length > 1 ? many : one}`] : [];

/** @type {(nodes: number[]) => string[]} */
const describeMissingValues = nodes => {
  const given = pastRequests()
    .filter(isValueRequest)
    .map(each => each.value);
  // A warm cluster has values that none of the story's requests gave it.
  const values = new Set([
    ...given,
    ...allNodes().flatMap(node => lastSnapshot(node, asOf(0)).values),
  ]);
  const held = new Map(nodes.map(node => [node, new Set(valuesOf(node).values)]));
  const gaps = [...values]
    .map(value => ({value, lacking: nodes.filter(node => !held.get(node)?.has(value))}))
    .filter(({lacking}) => lacking.length);
  if (!gaps.length) return [];

  const [{lacking}] = gaps;
  const alike = gaps.filter(each => each.lacking.join() === lacking.join()).map(each => each.value);
  const others = gaps.length - alike.length;
  const verb = alike.length > 1 ? 'are' : 'is';
  const clause = `${shortListOf(alike)} ${verb} missing from ${namesOf(lacking)}`;
  return [
    others
      ? `${clause}, and ${plural(others, 'other value')} ${others > 1 ? 'are' : 'is'} missing too`
      : clause,
  ];
};

/** @type {(nodes: number[]) => string[]} */
const describeWrongSums = nodes => {
  const sum = expectedSum();
  /** @type {(node: number) => number} */
  const sumAt = node => valuesOf(node).values[0] ?? 0;
  const wrong = nodes.filter(node => sumAt(node) !== sum);
  return sayOf(wrong, `has ${wrong.map(sumAt)} instead of ${sum}`, `do not have the sum ${sum}`);
};

/**
 * What keeps the cluster from being complete at the time on screen, as clauses, the gravest first.
 * @type {() => string[]}
 */
const findShortfalls = () => {
  const down = allNodes().filter(node => isDown(node));
  const running = runningNodes();
  const known = running.filter(node => run.hasTranscript || run.responsive.has(node));
  // Nobody polls a transactional node, so only its replies show what it has.
  const unknown = isTxn() ? [] : running.filter(node => !known.includes(node));
  const missing = isTxn()
    ? []
    : isCounter()
      ? describeWrongSums(known)
      : describeMissingValues(known);
  const pending = allNodes().filter(node =>
    pastRequests().some(each => each.node === node && !hasHappened(each.confirmed)),
  );
  return [
    ...missing,
    ...sayOf(down, 'is down', 'are down'),
    ...sayOf(unknown, 'has not answered any read', 'have not answered any read'),
    ...sayOf(pending, 'has not acknowledged every request', 'have not acknowledged every request'),
  ].slice(0, 2);
};

/** @type {(words: string) => string} Puts the shortfalls, if any, before these words. */
const afterShortfalls = words => [...findShortfalls(), words].join('. ');

/** The headline for nodes that have stopped sending. */
const describeSilence = () => {
  const armed = [...$('links').children].find(link => isArmed(link.id));
  if (armed)
    return afterShortfalls(
      `The next message between ${namesOf(endsOf(armed))} will be dropped. ` +
        `Click a node to ${clickAction()[0]}.`,
    );

  const shortfalls = findShortfalls();
  if (shortfalls.length) return `The nodes are silent, but ${shortfalls.join('. ')}.`;
  if (isTxn()) return 'The nodes are silent. Read from each one to see which writes it has.';
  const hints = HINTS.filter(([kind]) => kind !== 'lose' || linkTool.value === 'drop');
  const hint = hints.find(([kind]) => !story.steps.some(step => step.kind === kind));
  return `All is quiet. ${hint?.[1] ?? 'What next?'}`;
};

/**
 * The headline at the end of a recording of built-in nodes. It stops after a while even if they
 * keep trying.
 */
const describeEnd = () => {
  if (!run.lines.length && $('error').textContent)
    return 'The story has not run, because of an error.';
  if (abortReason) return 'After this, a node aborted the run with the error shown.';

  const undelivered = run.messages.filter(
    each => each.sent > run.end - RETRY_WINDOW && each.fate !== 'arrived',
  );
  if (undelivered.some(({from, to, fate}) => fate === 'partition' && isCut(from, to)))
    return afterShortfalls('The recording stops here. Heal the partition to continue.');
  const dead = undelivered.find(({to}) => isDown(to));
  if (dead)
    return afterShortfalls(`The recording stops here. Restart ${nameOf(dead.to)} to continue.`);

  if (story.steps.some(({kind}) => kind === 'end'))
    return afterShortfalls('The recording stops here.');

  const isSending = run.isActive || undelivered.some(({fate}) => fate === '');
  return isSending
    ? afterShortfalls('The recording stops here, but the nodes are still sending.')
    : describeSilence();
};
