// The results of a run: verdict, problems, metrics, settings and faults.

// The verdict without its label. In a failed run this is the first problem.
const summary = data.verdict.replace(`${data.outcome}: `, '');

const showResults = () => {
  $('subtitle').textContent = document.title.replace(data.program + ': ', '');
  $('badge').textContent = data.outcome;
  $('badge').classList.toggle('bad', data.outcome === 'FAIL');
  $('badge').classList.toggle('inconclusive', data.outcome === 'INCONCLUSIVE');
  const [headline, ...logLines] = summary.split('\n');
  $('verdict').textContent = capitalizeUnlessName(headline) + (/[.:]$/.test(headline) ? '' : '.');
  if (logLines.length)
    $('problems').append(element('p', {className: 'note bad log'}, logLines.join('\n')));
  if (data.stalls)
    $('problems').append(element('p', {className: 'note'}, `${capitalize(data.stalls)}.`));
  $('problems').append(...results.causes.map(causeNote), ...listProblems());
  $('problems').append(...mistakes.map(mistakeNote));
  if (results.bill) {
    const text = `${capitalize(results.bill.text)}.`;
    $('problems').append(element('p', {className: 'note'}, text));
  }
  listDisorders();
  showMetrics();
  showCounts();
  const settings = data.settings.map(([name, value]) => [capitalize(name), value]);
  appendFacts('settings', settings);
  if (results.faults.length) showFaults();
  if (!data.has_all_lines)
    $('leftout').append(element('p', {className: 'note'}, describeBeginning()));
  if (data.lacks_traces) {
    const note = 'The run is too long for this page to trace every item. Use the trace command.';
    $('leftout').append(element('p', {className: 'note'}, note));
  }
  $('foot').textContent = describeSources();
};

// Returns a note with a cause of the problems, and the story that shows it.
const causeNote = ({title, count, why, item, command}) => {
  const others = count > 1 ? `, and ${count - 1} more like it` : '';
  // The reason may begin with the title, as in "key 0 is not linearizable".
  const reason = why.startsWith(`${title} `) ? `it${why.slice(title.length)}` : why;
  const parts = [element('b', {}, `${capitalize(title)}${others}:`), ` ${reason} `];
  if (stories.has(item)) parts.push(storyButton('Watch it', item));
  else parts.push(element('code', {}, command));
  return element('p', {className: 'note bad'}, ...parts);
};

// Returns the problems. Those that the causes explain are folded, with a button for each item.
const listProblems = () => {
  const problemNote = problem => {
    // Only the last lines of a log have line breaks.
    const className = problem.includes('\n') ? 'note bad log' : 'note bad';
    return element('p', {className}, problem);
  };
  const isExplained = problem => results.causes.length && !data.other_problems.includes(problem);
  const problems = results.problems.filter(problem => problem !== summary);
  const explained = problems.filter(isExplained);
  const others = problems.filter(problem => !isExplained(problem)).map(problemNote);
  const items = (data.wrong_items ?? []).filter(item => stories.has(item));
  const buttons = items.slice(0, MAX_BUTTONS).map(item => {
    const onclick = () => tellStory(item);
    return element('button', {type: 'button', textContent: item, onclick});
  });
  if (!explained.length && !buttons.length) return others;
  const rest = explained.length ? `, and ${plural(explained.length, 'more problem')}` : '';
  const name = isNumbered ? 'item' : ITEM;
  const title = `Traces of ${plural(items.length, name)}${rest}`;
  const folded = element(
    'details',
    {},
    element('summary', {}, title),
    ...explained.map(problemNote),
    element('div', {className: 'chips'}, ...buttons),
  );
  return [...others, folded];
};
const MAX_BUTTONS = 200;

// States which part of the run a page has, if it has no room for all.
const describeBeginning = () => {
  const [count, total] = [messageCount, results.server_messages.total].map(each =>
    formatNumber(each),
  );
  return [
    `This page has the first ${formatSeconds(END, 1)} of the run, with ${count} of ${total} messages`,
    'between nodes. Replay, diagram and charts end there; the verdict is about the whole run, and',
    'messages.jsonl beside this page has everything.',
  ].join(' ');
};

// Returns a note about a mistake that the replay can show, with the story of its item if it has one.
const mistakeNote = ([t, text, message, request, item]) => {
  const button = textButton('Watch it', () => {
    pause();
    seek(t);
    if (message >= 0) pickMessage(message);
    else if (request >= 0) pickRequest(request);
    $('replay').scrollIntoView();
  });
  const parts = [`${text} (at ${formatSeconds(t)}). `, button];
  if (stories.has(item)) parts.push(' ', storyButton('Watch the whole trace', item));
  return element('p', {className: 'note'}, ...parts);
};

// Shows the headline figures: those that the challenges limit, where the run measured them, and then
// others until the row is full. The last member is the index of the limit in `data.limits`.
const showMetrics = () => {
  const {availability} = results;
  const metrics = [
    ['messages per operation', results.msgs_per_op, 2, '', 1],
    ['median stable latency', quantiles?.p50, 0, 'ms', 2],
    ['maximum stable latency', quantiles?.p100, 0, 'ms', 3],
    ['of operations succeeded', availability && Math.floor(availability * 1e3) / 10, 1, '%'],
    ['operations', results.ops, 0, ''],
  ];
  const measured = metrics.filter(([, value]) => typeof value === 'number');
  for (const [name, value, decimals, unit, limitIndex] of measured.slice(0, 3)) {
    const number = element('b', {}, formatNumber(value, decimals));
    if (unit) number.append(unit === '%' ? '' : '\u00A0', element('span', {}, unit));
    const label = element('span', {className: 'soft small'}, name);
    const bar = data.limits_apply && limitIndex ? limitBar(value, limitIndex, unit) : [];
    $('figures').append(element('div', {className: 'figure'}, number, label, ...bar));
  }
  if (data.target_rows.length) {
    const rows = data.target_rows.map(
      ([name, figure, remark]) => `${capitalize(name)} ${figure}: ${remark}.`,
    );
    $('figures').after(element('p', {id: 'target', className: 'soft small'}, rows.join(' ')));
  }
};

// Returns a bar that compares a figure with its strictest limit, and a line that names every limit.
const limitBar = (value, limitIndex, unit) => {
  const part = value / Math.min(...data.limits.map(limits => limits[limitIndex]));
  const bar = element('i', {className: part < 1 ? '' : 'over'});
  bar.style.width = Math.min(100, part * 100) + '%';
  const names = data.limits.map(limits => {
    const limit = limits[limitIndex];
    const text = `${limits[0]}: < ${formatNumber(limit)} ${unit}`.trim();
    return element('span', {}, value < limit ? `${text} \u2713` : `${text}, not met`);
  });
  return [
    element('div', {className: 'bar', ariaHidden: 'true'}, bar),
    element('div', {className: 'limit'}, ...names),
  ];
};

const appendFacts = (id, facts) => {
  const items = facts.map(([name, value]) =>
    element('div', {}, element('dt', {}, name), element('dd', {}, value)),
  );
  $(id).append(...items);
};

const showCounts = () => {
  const {server_messages: server, operations, broadcasts, availability} = results;
  const kinds = Object.entries(operations).map(
    ([kind, {ok, failed, indeterminate}]) => `${formatNumber(ok + failed + indeterminate)} ${kind}`,
  );
  const share = broadcasts ? plural(broadcasts, 'broadcast') : kinds.join(', ');
  const facts = [
    ['Operations', `${formatNumber(results.ops)}, including ${share}`],
    ['Messages between nodes', formatNumber(server.total)],
    ['Dropped', formatNumber(server.dropped)],
    ['Timeouts', formatNumber(results.timeouts)],
    [
      'Availability',
      availability === null ? '\u2013' : `${Math.floor(availability * 1e4) / 100}%`,
    ],
  ];
  if (!isForeign)
    facts.splice(
      2,
      0,
      ['Deltas, standalone acks', `${formatNumber(server.delta)}, ${formatNumber(server.ack)}`],
      ['Retransmitted', formatNumber(server.retransmitted)],
    );
  if (server.duplicated) facts.push(['Duplicated', formatNumber(server.duplicated)]);
  if (results.item) facts.push([`${capitalize(ITEMS)} lost`, formatNumber(results.lost.length)]);
  if (typeof results.quiet_after_ms === 'number') {
    const time = (results.quiet_after_ms / 1000).toFixed(2);
    facts.push(['Last message between nodes', `${time} s after the last operation`]);
  }
  appendFacts('counts', facts);
};

// Shows the table of the faults. If all are partitions, it uses their words. If all were too short,
// it has no columns for the values that spread meanwhile.
const showFaults = () => {
  const {faults, partitions} = results;
  const hasOnlyPartitions = faults.length === partitions.length;
  const hasSpread = faults.some(fault => fault.given);
  const [startName, endName] = hasOnlyPartitions ? ['start', 'heal'] : ['start', 'end'];
  const watchButton = (name, number, second) => {
    const button = textButton(`the ${name}`, () => {
      $('replay').scrollIntoView();
      seek(second * 1e6);
    });
    button.setAttribute('aria-label', `Watch ${name} ${number}`);
    return button;
  };
  const seconds = time => (time === null ? '\u2013' : `${time.toFixed(1)} s`);
  const millis = time => (time === null ? '\u2013' : `${formatNumber(time)} ms`);
  const rows = faults.map((fault, k) => {
    const reached = fault.given ? `${formatNumber(fault.reached)} of ${formatNumber(fault.given)}` : '\u2013'; // prettier-ignore
    const spread = [reached, millis(fault.spread_median_ms), millis(fault.spread_max_ms)];
    const start = watchButton(startName, k + 1, fault.start_s);
    const end = watchButton(endName, k + 1, fault.end_s ?? fault.start_s);
    return [
      hasOnlyPartitions ? fault.kind : `${fault.fault} ${fault.kind}`,
      seconds(fault.start_s),
      seconds(fault.end_s),
      millis(fault.recovery_ms),
      ...(hasSpread ? spread : []),
      element('span', {}, start, ' ', end),
    ];
  });
  const columns = [
    hasOnlyPartitions ? 'partition' : 'fault',
    startName,
    endName,
    'recovery',
    ...(hasSpread ? ['reached', 'median', 'maximum'] : []),
    'watch',
  ];
  const recovery = `Recovery: the time from the ${endName} until reads of all nodes show all ${ITEMS} that were accepted before the ${endName}.`;
  const unknown = results.item ? '' : ' It is missing if no reply could show it.';
  const reached = ` Reached: the ${ITEMS} that were on all connected nodes before the ${endName}, and the time that this took. The first and the last seconds of the fault do not count.`;
  const explanation = element('p', {className: 'soft small'}, recovery + unknown + (hasSpread ? reached : '')); // prettier-ignore
  explanation.style.margin = '6px 0 0';
  $('partitions').append(
    element('hr', {className: 'rule'}),
    scrollingTable('faults', columns, rows),
    explanation,
  );
};

// Describes the files from which the page was made.
const describeSources = () => {
  const parts = [
    'Made by hubcast\u2019s testbed from results.json and messages.jsonl beside this file.',
    `${formatNumber(eventTimes.length)} events.`,
  ];
  if (!isForeign) {
    parts.push('Links, batches and backlog are derived from the messages.');
    parts.push(
      hasNodeLogs
        ? 'The suspects are from the nodes\u2019 logs (node-logs/).'
        : 'So are the suspects, because a node probes them.',
    );
    if (hasNodeLogs && !results.virtual)
      parts.push('A log line of a real node has the time at which the testbed read it.');
  }
  return [...parts, CLIENT_NOTE].join(' ');
};
const CLIENT_NOTE = `Clients\u2019 messages arrive at once. The page shows them for ${CLIENT_SHOWN / 1000} ms.`;
