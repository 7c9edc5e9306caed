// Checks what the report says about a picked value, and its traces.

const wordSpread = ({request, nodes}) => {
  const unknown =
    'The report cannot tell which values some messages carry, so the table may lack arrivals.';
  if (wordIf('an unknown spread', lacksCarriers(), true)) return unknown;

  const share =
    wordIf('a partial spread', nodes.size < truth.nodes.length, `${nodes.size} of`) || 'all';
  const time = nodes.size > 1 ? ` in ${inMillis([...nodes.values()].at(-1).t - request.t)}` : '';
  const limit = wordIf('a truncated spread', truth.isTruncated, ', as far as this report goes');
  return `It reached ${share} ${counted(truth.nodes.length, 'node')}${time}${limit}.`;
};

const nodesLacking = value =>
  [...truth.finals].filter(([, read]) => !isInRead(read, value)).map(([node]) => node);

const checkValueDetails = (value, gain) => {
  const {t, dest} = gain.request;
  const [, sentences, ...rest] = itemDetails(value);

  const lacking = nodesLacking(value);
  const final = wordIf(
    'a final read without a value',
    lacking.length,
    ` It is not in the final read of ${listed(lacking)}.`,
  );
  const [, known, latency] = data.stable.find(([it]) => it === value) ?? [];
  const stable = wordIf(
    'a stable value',
    known <= truth.end,
    ` Its stable latency lasts until the last read that missed it: ${inMillis(latency)}.`,
  );
  const end = truth.asked.find(it => it.body.type in truth.outcome.operations).t + data.time_limit;
  const isLate = [...gain.nodes].some(([, it]) => it.t > end && !(lacksCarriers() && it.carrier));
  const late = ` Regular reads ended at ${inSeconds(end, 1)}, while it was still spreading.`;
  const start = `A client sent it to ${dest} at ${inSeconds(t)}.`;
  expect(
    'the spread of a value',
    sentences.textContent,
    `${start} ${wordSpread(gain)}${final}${stable}${stable && isLate ? late : ''}`,
  );
  if (lacksCarriers()) return;

  const wordRow = ([node, {t: at, carrier, isBack}]) => {
    const own = isBack ? 'seen here' : 'its client';
    const source = carrier ? `${kindOfMessage(carrier)} from ${carrier.src}` : own;
    const again = wordIf('a value that comes back', isBack, ', after a restart');
    return `+${inMillis(at - t)}|${node}|${source}${again}`;
  };
  const rows = [...gain.nodes, ...findReturns(value)].map(wordRow);
  expect('the arrivals of a value', rowsOf(rest.at(-1)), ['after|node|source', ...rows]);
};

const checkPickedValue = (value, {request, nodes}, t) => {
  state.item = value;
  const written = drawAt(t);
  const reached = [...nodes].filter(([, it]) => it.t <= t && !(lacksCarriers() && it.carrier));
  const bound = lacksCarriers() ? 'at least ' : '';
  expect(
    'how far a value has come',
    written.find(text => text.includes('has reached')),
    `value ${value} has reached ${bound}${reached.length} of ${counted(truth.nodes.length, 'node')}`,
  );

  const held = new Map(reached.map(([node]) => [node, gainsOfLife(node, t).get(value)]));
  const delays = [...held.values()].filter(Boolean).map(it => (it.t - request.t) / 1000);
  expect(
    'the delays beside the nodes',
    written.filter(text => /^\+\d/.test(text)).sort(),
    delays.map(it => `+${Math.round(it)}`).sort(),
  );

  const isShown = node => {
    const final = truth.finals.get(node);
    const isRead = final?.t <= t && isInRead(final, value);
    return Boolean(held.get(node) || wordIf('a kept value', isKept(node, value, t), 1) || isRead);
  };
  const unseen = truth.nodes.filter(node => held.has(node) && !isShown(node));
  const words = `not seen since a kill: ${listed(unseen)}`;
  expect(
    'where a kill may have erased a value',
    [written, $('tree').ariaLabel.split(/\. |\.$/)].map(texts =>
      texts.filter(text => /since a kill/.test(text)).map(text => text.toLowerCase()),
    ),
    Array(2).fill(wordIf('an erased value', unseen.length, [words]) || []),
  );

  const carriers = flightsAt(t).filter(
    it => !lacksCarriers() && valuesIn(it.message).includes(value),
  );
  const count = `${bound}${counted(carriers.length, 'message')} with value ${value}`;
  expect('the messages with a value', $('underwayhead').textContent, `In flight: ${count}`);
  expect('the same for screen readers', $('tree').ariaLabel.includes(` ${count} in flight`), true);

  const fills = drawnFills();
  for (const [node, read] of truth.finals) {
    const isFilled = isInRead(read, value) && isShown(node);
    expect('the fill for a value', [node, fills[indexOf(node)]], [node, Number(isFilled)]);
  }
};

const checkValues = () => {
  const sortOfValue = ([value, {nodes}]) =>
    [nodes.size > 1, nodes.size === truth.nodes.length, nodesLacking(value).length > 0].join();
  for (const [value, gain] of sample([...truth.gains], 20, sortOfValue))
    checkValueDetails(value, gain);

  for (const [value, gain] of sample([...truth.gains], 2, sortOfValue)) {
    const times = [...gain.nodes.values()].map(it => it.t);
    for (const t of [times[1] - 1 || gain.request.t, truth.end]) checkPickedValue(value, gain, t);
  }
};

/** The testbed words the traces, and other tests check those. The page must not change them. */
const checkTrace = ([item, title, conclusion, steps]) => {
  tellStory(item);
  const [, paragraph, list] = storyDetails(item);
  const wordOf = text => text.replace(/^-- /, '');
  expect('the conclusion of a trace', paragraph.textContent, conclusion);
  expect(
    'the steps of a trace',
    textsOf(list.children),
    steps.map(
      ([t, , , , text]) =>
        wordOf(text) +
        wordIf('a step after the cut', t > truth.end && truth.isTruncated, '') +
        inSeconds(t),
    ),
  );

  for (const [k, [t, node, line, , text]] of sample([...steps.entries()], 3)) {
    goToSentence(k);
    writePresentEvent();
    const place = `${title}: step ${k + 1} of ${steps.length + 1}, ${inSeconds(t)}`;
    expect('the place in a trace', $('captionat').textContent.slice(1), place.slice(1));
    expect('the caption of a trace', $('captiontext').textContent.startsWith(wordOf(text)), true);

    const sent = line < lineCount && truth.sent.find(it => it.id === truth.allLines[line]?.id);
    expect(
      'what a step of a trace picks',
      [state.node, messages.id[state.message]],
      [node, sent?.id],
    );
  }
};

const checkTraces = () => sample(unpackList(data.stories), 2).forEach(checkTrace);
