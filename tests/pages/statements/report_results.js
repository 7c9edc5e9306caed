// Checks what stands around the replay: verdict, figures, metrics, faults, legend and keys.

const factsIn = id => [...$(id).children].map(it => textsOf(it.children).join(': '));

const checkFindings = () => {
  const {verdict, causes, problems, warnings} = truth.outcome;
  expect(
    'the verdict',
    [$('badge').textContent, $('badge').matches('.bad')],
    [verdict, verdict === 'FAIL'],
  );

  const shown = plain(textsOf([$('verdict'), $('problems')]).join()).toLowerCase();
  const findings = [...problems, ...warnings, data.verdict.replace(/^\w+: /, '')].flatMap(it =>
    it.split('\n'),
  );
  const isMissing = text => !shown.includes(plain(text).slice(1, -1).toLowerCase());
  expect('a finding that is left out', findings.filter(isMissing), []);

  const failures = causes.filter((_, k) => !data.warnings.some(({cause}) => cause === k));
  const wordCause = ({title, count}) =>
    `${title}${wordIf('a repeated cause', count > 1, ` (one of ${count} such cases)`)}:`.toLowerCase();
  const headings = textsOf($('problems').querySelectorAll('.bad > b'));
  expect(
    'the causes',
    headings.map(it => it.toLowerCase()),
    failures.map(wordCause),
  );

  const expand = range => {
    const [first, last] = range.split('\u2013');
    return last ? Array.from({length: last - first + 1}, (_, k) => String(+first + k)) : [first];
  };
  const ranges = textsOf($('problems').querySelectorAll('.ranges span'));
  const lost = truth.isSet ? truth.outcome.lost.map(String) : [];
  expect(
    'the items with a problem',
    ranges.flatMap(range => expand(range.replace(/,$/, ''))).sort(),
    [...new Set([...lost, ...(data.wrong_items ?? [])])].sort(),
  );
};

const checkFigures = () => {
  const {lost, ops, msgs_per_op: perOp, stable_latency_ms: stable} = truth.outcome;
  const figures = {
    [`${data.item}${lost.length === 1 ? '' : 's'} lost`]: lost.length,
    'messages per operation': perOp,
    'median stable latency': stable?.p50,
    'maximum stable latency': stable?.p100,
    'of operations succeeded': truth.outcome.availability * 100,
    operations: ops,
  };
  for (const [k, {children}] of [...$('figures').children].entries()) {
    const [[number], name] = [numbersIn(children[0].textContent), children[1].textContent];
    const isRounded = Math.abs(number - figures[name]) < 0.0101;
    expect(
      'a headline figure',
      {[name]: number},
      {[name]: isRounded ? number : (figures[name] ?? null)},
    );
    if (!data.limits_apply || truth.outcome.aborted) continue;

    const limits = data.limits.map(it => [it[0], it[k + 1]]).sort((a, b) => a[1] - b[1]);
    const wordLimit = ([challenge, limit]) =>
      `${challenge}: < ${limit}${k ? ' ms' : ''}${wordIf('a missed limit', figures[name] >= limit, ', over') || ' ✓'}`;
    expect('the limits of a figure', textsOf(children[3].children), limits.map(wordLimit));
  }
};

const checkMetrics = () => {
  const {ops, item, lost, timeouts, aborted, server_messages: counts} = truth.outcome;
  const including = (total, parts) => {
    const used = parts.filter(([, count]) => count).map(([name, count]) => `${count} ${name}`);
    return used.length ? `${total}, including ${used.join(', ')}` : total;
  };
  const isOwn = truth.design !== 'other';
  const kinds = Object.entries({
    delta: counts.delta,
    [nameAcks()]: counts.ack,
    digest: counts.sync,
  });
  kinds.push(['other', counts.total - sum(kinds.map(([, count]) => count))]);
  const operations = data.kinds.filter(it => it.is_operation).map(it => [it.name, it.count]);

  const facts = [
    `Operations: ${including(ops, operations)}`,
    `Messages between nodes: ${including(counts.total, isOwn && !aborted ? kinds : [])}`,
    isOwn && `Deltas with no new value: ${counts.retransmitted}`,
    `Bytes per operation: ${truth.outcome.bytes_per_op}`,
    `Dropped: ${counts.dropped}`,
    wordIf('duplicates', counts.duplicated, `Duplicated: ${counts.duplicated}`),
    `Client timeouts: ${timeouts}`,
    `Availability: ${data.availability}`,
    item && `${data.item[0].toUpperCase()}${data.item.slice(1)}s lost: ${lost.length}`,
    data.quiet_after && `Last message between nodes: ${data.quiet_after} after the last operation`,
  ];
  expect('the metrics', factsIn('counts'), facts.filter(Boolean).slice(0, aborted ? 2 : Infinity));
  const settings = data.settings.map(it => it.join(': ').slice(1));
  expect(
    'the settings',
    factsIn('settings').map(it => it.slice(1)),
    settings,
  );
};

/** Returns the moments to which the buttons in an element lead. */
const followButtons = parent =>
  [...parent.querySelectorAll('button')].map(button => {
    button.click();
    return Math.round(state.t);
  });

const checkFault = (fault, k) => {
  const [head, ...rows] = $('faults').rows;
  const names = textsOf(head.cells).map(it => ({partition: 'fault', heal: 'end'})[it] ?? it);
  const millis = time => (time === null ? '–' : `${Math.floor(time)} ms`);
  const [start, end, recovery] = data.fault_times[k].map(it => (it === '-' ? '–' : it));
  const cells = {
    fault: truth.outcome.faults.every(it => it.fault === 'partition')
      ? fault.kind
      : `${fault.fault} ${fault.kind}`,
    ...{start, end, recovery},
    'reached during the fault':
      wordIf('a spread during a fault', fault.given, `${fault.reached} of ${fault.given}`) || '–',
    median: millis(fault.spread_median_ms),
    maximum: millis(fault.spread_max_ms),
    [data.victims_heading]: data.fault_victims[k],
  };
  expect(
    'a fault',
    textsOf(rows[k].cells).slice(0, -1),
    names.slice(0, -1).map(name => cells[name]),
  );

  // The results have milliseconds, and the recording microseconds.
  const events = {partition: ['cut', 'heal'], kill: ['kill', 'start'], pause: ['pause', 'resume']};
  const times = [fault.start_s, fault.end_s].flatMap((second, index) => {
    const isIt = ({event, t}) =>
      event === events[fault.fault][index] && Math.abs(t - second * 1e6) <= 501;
    return second === null ? [] : (truth.faults.find(isIt)?.t ?? second * 1e6);
  });
  const shown = times.filter(
    t => !wordIf('a fault after the cut', truth.isTruncated && t > truth.end, true),
  );
  expect(
    'where the buttons of a fault lead',
    followButtons(rows[k]),
    shown.map(t => Math.min(t, truth.end)),
  );
};

/** The results choose the operations, and the recording has their ends and times. */
const checkDisorder = ({key, operations}, k) => {
  const [heading, canvas] = ['h3', 'canvas'].map(it => $('disorders').querySelectorAll(it)[k]);
  const rows = operations.map(({client, start_s, did}) => {
    const own = truth.history.filter(it => it.client === client);
    const [begin, end] = own.slice(
      own.findLastIndex(it => it.event === 'invoke' && it.t / 1e6 === start_s),
    );
    const {dest} = truth.asked.find(it => it.src === (begin.src ?? client) && it.t >= begin.t);
    return {who: `${client} at ${dest}`, did, from: begin.t, to: end.event === 'ok' && end.t};
  });
  const wordRow = ({who, did, from, to}) =>
    `${who} ${did}, from ${from / 1e6} s${to ? ` to ${to / 1e6} s` : ''}`;
  expect(
    'a disorder',
    [heading.firstChild.textContent, followButtons(heading), canvas.ariaLabel],
    [`Key ${key} `, [rows[0].from], rows.map(wordRow).join('; ')],
  );

  canvas.id = `disorder${k}`;
  const draw = () => drawDisorder(canvas, operations);
  const bars = spyOn(canvas.id, 'fillRect', draw);
  const strings = spyOn(canvas.id, 'fillText', draw);

  // The axis is labelled first, and then each row twice.
  const ticks = strings.slice(0, -2 * rows.length);
  const labels = strings.slice(ticks.length).map(([label]) => label);
  const wordLabels = (it, row) => [it.who, (row === rows.length - 1 ? '✕ ' : '') + it.did];
  expect('the labels of a disorder', labels, rows.flatMap(wordLabels));

  // Two ticks give the scale. A bar is at least four pixels long.
  const [[t0, x0], [t1, x1]] = ticks.map(([label, x]) => [parseFloat(label) * 1e6, x]);
  const x = t => x0 + ((t - t0) * (x1 - x0)) / (t1 - t0);
  for (const [row, {from, to}] of rows.entries()) {
    const [left, , width] = bars[row];
    const errors = [left - x(from), to ? width - Math.max(4, x(to) - x(from)) : 0];
    expect('a bar of a disorder, in pixels too far', errors.map(Math.round), [0, 0]);
  }
};

const wordVictims = nodes => {
  if (nodes.length === truth.nodes.length) return 'all nodes';
  return nodes.length > 4 ? `${nodes.length} nodes` : namesOf(nodes).join(', ') || 'no node';
};

const checkJumps = () => {
  const wordJump = (fault, k) => {
    const number = truth.faults.slice(0, k + 1).filter(it => it.event === 'cut').length;
    const {t, event, kind, nodes = []} = fault;
    const victims = wordVictims(nodes);
    const name = {
      cut: `partition ${number}, ${kind}`,
      heal: `heal ${number}`,
      start: `restart ${victims}`,
    }[event];
    return `${Math.max(0, t - 1e5)} ${name ?? `${event} ${victims}`}`;
  };
  const jumps = [...$('jump').options].filter(it => it.value && !it.text.startsWith('the '));
  expect(
    'the moments to jump to',
    jumps.map(it => `${it.value} ${it.text}`).sort(),
    truth.faults
      .map(wordJump)
      .filter((_, k) => truth.faults[k].nodes?.length !== 0)
      .sort(),
  );
};

/** The legend and the list of keys promise just what the replay has. */
const checkPromises = () => {
  const has = (...names) => truth.steps.some(it => names.includes(it.event));
  const legend = $('legend').textContent;
  expect(
    'the faults in the legend',
    ['dropped', 'partition', '✕ down', '‖ paused'].map(words => legend.includes(words)),
    ['drop', 'cut', 'kill', 'pause'].map(event => has(event)),
  );
  expect(
    'the bars in the legend of the lanes',
    ['is down', 'is paused', 'restart'].map(words => $('laneslegend').textContent.includes(words)),
    ['kill', 'pause', 'start'].map(event => has(event)),
  );
  expect(
    'whether a kill empties a node',
    $('replaynote').textContent.includes('A killed node is drawn empty'),
    hasLosses(),
  );
  expect('what a fill means', legend.includes('all values received'), !truth.showsReads);

  const keys = $('keys').innerText;
  expect(
    'the keys',
    ['batch', 'next partition', 'end of a fault'].map(words => keys.includes(words)),
    [findBatches('n0', true).some(it => !it.isLost), has('cut'), has('heal', 'start', 'resume')],
  );
};

const checkExtent = () => {
  const {total} = truth.outcome.server_messages;
  const covered = `the first ${inSeconds(truth.end, 1)} of the run, with ${truth.sent.length} of ${total} messages`;
  const shown = $('leftout').textContent.match(/the first .*? messages/)?.[0] ?? '';
  expect(
    'how much the report covers',
    shown,
    wordIf('a truncated report', truth.isTruncated, covered),
  );
  expect(
    'the number of steps',
    $('foot').textContent.match(/The replay has (.*?) events/)?.[1],
    `${truth.steps.length}`,
  );
};

/** A report that has nothing to explain opens just after a message was sent. */
const checkOpening = () => {
  if (truth.outcome.aborted) expect('where a crash opens', state.t, truth.end);
  else if (state.story === null && truth.sent.length) {
    const age = state.t - truth.sent.findLast(it => it.t <= state.t)?.t;
    expect('a message where the report opens', age <= data.latency, true);
  }
};

const checkResults = () => {
  checkOpening();
  checkFindings();
  checkFigures();
  checkMetrics();
  truth.outcome.faults.forEach(checkFault);
  truth.outcome.disorders.forEach(checkDisorder);
  checkJumps();
  checkPromises();
  checkExtent();
};
