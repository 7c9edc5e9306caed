// The results of a run: verdict, problems, metrics, settings and faults.

// The verdict without its label. In a failed run this is the first problem.
const summary = data.verdict.replace(`${data.outcome}: `, '');

const showResults = () => {
  $('subtitle').textContent = document.title.replace(data.program + ': ', '');
  $('badge').textContent = data.outcome;
  $('badge').classList.toggle('bad', data.outcome === 'FAIL');
  $('badge').classList.toggle('inconclusive', !['PASS', 'FAIL'].includes(data.outcome));
  const [headline, ...logLines] = summary.split('\n');
  $('verdict').append(...linkValues(capitalizeUnlessName(headline)), /[.:]$/.test(headline) ? '' : '.');
  if (logLines.length)
    $('problems').append(element('p', {className: 'note bad log'}, logLines.join('\n')));
  if (data.sums) $('verdict').after(element('p', {id: 'sums', className: 'soft small'}, describeSums()));
  const causes = results.causes.filter((_, k) => !data.warnings.some(({cause}) => cause === k));
  $('problems').append(...causes.map(causeNote), ...listProblems());
  $('problems').append(...data.missed_limits.map(missedLimitNote));
  $('problems').append(...data.warnings.map(warningNote), ...mistakes.map(mistakeNote));
  $('problems').append(...data.remarks.map(remarkNote));
  const said = [...data.warnings.map(({text}) => text), ...data.remarks, ...data.missed_limits];
  if (results.bill && !said.some(text => text.includes(results.bill.text))) {
    // The breakdown of the messages is a finding only if it may explain a failure.
    const text = `${capitalize(results.bill.text)}.`;
    if (data.outcome === 'PASS') $('counts').after(element('p', {className: 'soft small'}, text));
    else $('problems').append(remarkNote(text));
  }
  listDisorders();
  showMetrics();
  showCounts();
  const settings = data.settings.map(([name, value]) => [capitalize(name), value]);
  appendFacts('settings', settings);
  if (results.faults.length) showFaults();
  if (!data.has_all_lines) $('leftout').append(remarkNote(describeBeginning()));
  if (data.lacks_traces) {
    const note = 'The run is too long for this report to trace every item. To trace one, add it to ';
    const command = element('code', {}, data.trace_command);
    $('leftout').append(element('p', {className: 'note remark'}, note, command));
  }
  $('foot').textContent = describeSources();
};

// States a counter's expected sum, and each node's last. Nodes with the same sum are named together.
const describeSums = () => {
  const {failed = 0, indeterminate = 0} = results.operations.add ?? {};
  const open = failed + indeterminate;
  const others = open ? `, without ${plural(open, 'other increment')} that may count` : '';
  const groups = Map.groupBy(data.sums.last, ([, , sum]) => sum);
  const sums = [...groups].map(([sum, reads]) => `${sum} at ${listNodes(reads.map(([node]) => node))}`);
  const reads = sums.length ? `The last read returned ${sums.join('; ')}.` : 'No read succeeded.';
  return `The acknowledged increments add up to ${data.sums.expected}${others}. ${reads}`;
};

// The values that the findings are about, as far as the report can trace them.
const namedValues = new Set(
  isNumbered ? [] : [...(data.wrong_items ?? []), ...data.late_values].filter(item => stories.has(item)),
);

// Matches a value in a sentence: "value 7", or one in a list such as "lost: 7, 9 and 12 more".
const VALUE_NAME = /(\b[Vv]alue -?\d+\b|(?<=: (?:-?\d+, )*)-?\d+(?=, | and | \(|$))/;

/**
 * Splits a finding into plain strings, and links for the values that it names.
 * @param {string} text
 */
const linkValues = text =>
  text.split(VALUE_NAME).map((part, k) => {
    const value = part.split(' ').at(-1);
    const isMatch = k % 2 === 1;
    return isMatch && namedValues.has(value) ? storyButton(part, value) : part;
  });

/** @param {string} text */
const withFullStop = text => (/[.!?]$/.test(text) ? text : `${text}.`);

/** @param {string} text */
const missedLimitNote = text =>
  element('p', {className: 'note'}, ...linkValues(withFullStop(capitalizeUnlessName(text))));

/**
 * Returns a note with a sentence from the terminal. Only quotations from a log have line breaks.
 * @param {string} text
 */
const sentenceNote = text => {
  if (text.includes('\n')) return element('p', {className: 'note log'}, text);
  return element('p', {className: 'note'}, withFullStop(text));
};

/** @param {string} text Something that is neither a problem nor a warning. */
const remarkNote = text => {
  const note = sentenceNote(capitalizeUnlessName(text));
  note.classList.add('remark');
  return note;
};

/** @param {{text: string, cause: number | null}} warning `cause` is an index in `results.causes`. */
const warningNote = ({text, cause}) => {
  const note = sentenceNote(text);
  note.prepend(element('b', {}, 'Warning:'), ' ');
  if (cause !== null) note.append(' ', offerTrace(results.causes[cause]));
  return note;
};

/**
 * Returns a button that shows a cause's trace, or its command if the report has no such trace.
 * @param {{item: string, command: string}} cause
 */
const offerTrace = ({item, command}) =>
  stories.has(item) ? storyButton('Watch it', item) : element('code', {}, command);

// Returns a note with a cause of the problems. Its title is a link to the trace, if there is one.
const causeNote = ({title, count, why, item, command}) => {
  const others = count > 1 ? ` (one of ${count} such cases)` : '';
  // The reason may begin with the title, as in "key 0 is not linearizable".
  const reason = why.startsWith(`${title} `) ? `it${why.slice(title.length)}` : why;
  const name = capitalizeUnlessName(title);
  const heading = element('b', {}, stories.has(item) ? storyButton(name, item) : name, `${others}:`);
  const note = element('p', {className: 'note bad'}, heading, ` ${reason} `);
  if (!stories.has(item)) note.append(element('code', {}, command));
  return note;
};

// Returns the problems. Those that the causes explain are folded, with a list of the items.
const listProblems = () => {
  const problemNote = problem => {
    // Only the last lines of a log have line breaks.
    if (problem.includes('\n')) return element('p', {className: 'note bad log'}, problem);
    return element('p', {className: 'note bad'}, ...linkValues(problem));
  };
  const isExplained = problem => results.causes.length && !data.other_problems.includes(problem);
  const problems = results.problems.filter(problem => !summary.includes(problem));
  const explained = problems.filter(isExplained);
  const others = problems.filter(problem => !isExplained(problem)).map(problemNote);
  const groups = groupWrongItems();
  if (!explained.length && !groups.length) return others;

  const titles = groups.map(({title}) => title);
  if (explained.length) titles.push(plural(explained.length, 'more problem'));
  const folded = element(
    'details',
    {},
    element('summary', {}, `List of ${titles.join(', and ')}`),
    ...explained.map(problemNote),
    ...groups.map(itemsNote),
  );
  return [...others, folded];
};

/** @returns {{title: string, items: string[]}[]} The lost values, and the other failed items. */
const groupWrongItems = () => {
  const lost = new Set(isNumbered ? [] : results.lost.map(String));
  const rest = (data.wrong_items ?? []).filter(item => !lost.has(item));
  const name = (lost.size ? 'other ' : '') + (isNumbered ? 'item' : ITEM);
  const groups = [
    {title: plural(lost.size, `lost ${ITEM}`), items: [...lost]},
    {title: `${plural(rest.length, name)} with a problem`, items: rest},
  ];
  return groups.filter(({items}) => items.length);
};

/**
 * Sorts the integers among these items, and joins consecutive ones. The other items follow.
 * @param {string[]} items
 * @returns {string[][]} Each range's first item, and its last one if that is another.
 */
const toRanges = items => {
  const isInteger = item => /^-?\d{1,15}$/.test(item);
  const ranges = [];
  for (const item of items.filter(isInteger).sort((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last && item - last.at(-1) === 1) last[1] = item;
    else ranges.push([item]);
  }
  return [...ranges, ...items.filter(item => !isInteger(item)).map(item => [item])];
};

/**
 * Lists items as ranges, whose ends are links to their traces.
 * @param {{title: string, items: string[]}} group
 */
const itemsNote = ({title, items}) => {
  const link = item => (stories.has(item) ? storyButton(item, item) : item);
  const list = element('div', {className: 'ranges scroll'});
  toRanges(items).forEach(([first, last], k, all) => {
    const range = element('span', {}, link(first), ...(last ? ['\u2013', link(last)] : []));
    list.append(range);
    if (k === all.length - 1) return;
    range.append(',');
    list.append(' ');
  });

  const hint = isNumbered ? '' : ` To follow any of them, type it into ${capitalize(ITEM)} below.`;
  return element('div', {className: 'note bad'}, `${title}.${hint}`, list);
};

// States which part of the run a page has, if it has no room for all.
const describeBeginning = () => {
  const [count, total] = [messageCount, results.server_messages.total].map(each =>
    formatNumber(each),
  );
  return [
    `This report covers the first ${formatSeconds(END, 1)} of the run, with ${count} of ${total} messages`,
    'between nodes. The replay, diagram and charts stop there. The verdict covers the whole run,',
    'and messages.jsonl in this directory has every message.',
  ].join(' ');
};

// Returns a note about a mistake that the replay can show, with the story of its item if it has one.
const mistakeNote = ([t, text, message, request, item]) => {
  const button = textButton('Watch it', () => {
    watchMoment(t);
    if (message >= 0) pickMessage(message);
    else if (request >= 0) pickRequest(request);
  });
  const parts = [`${text} (at ${formatSeconds(t)}). `, button];
  if (stories.has(item)) parts.push(' ', storyButton('Watch the whole trace', item));
  return element('p', {className: 'note'}, ...parts);
};

// Shows the first three headline figures that the run measured. One that the challenges limit ends
// with its value and its index in `data.limits`.
//
// A run that measured recovery begins with what it lost. Its stable latency understates the wait, so
// that is left to the chart, which says why.
const showMetrics = () => {
  const whole = value => (typeof value === 'number' ? formatNumber(value) : null);
  const lost = data.has_recoveries && results.item ? results.lost.length : null;
  const latency = data.has_recoveries ? null : quantiles;
  $('terms').hidden = !latency || !data.limits.length;

  const metrics = [
    [`${data.item}${lost === 1 ? '' : 's'} lost`, whole(lost), ''],
    ['messages per operation', data.messages_per_op, '', results.server_messages.total / results.ops, 1],
    ['median stable latency', whole(latency?.p50), 'ms', latency?.p50, 2],
    ['maximum stable latency', whole(latency?.p100), 'ms', latency?.p100, 3],
    ['of operations succeeded', crashCount ? null : data.availability?.replace('%', ''), '%'],
    ['operations', whole(results.ops), ''],
  ];
  const measured = metrics.filter(([, text]) => text);
  for (const [name, text, unit, value, limitIndex] of measured.slice(0, 3)) {
    const number = element('b', {}, text);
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

// Returns a gauge that ends at the highest limit and has a tick at each limit, and a line of labels
// that each end at their tick.
const limitBar = (value, limitIndex, unit) => {
  const limits = data.limits.map(each => ({name: each[0], limit: each[limitIndex]}));
  limits.sort((a, b) => a.limit - b.limit);
  const percent = amount => `${Math.min(100, (amount / limits.at(-1).limit) * 100)}%`;
  const fill = element('i', {className: value < limits[0].limit ? '' : 'over'});
  fill.style.width = percent(value);
  const ticks = limits.map(({limit}) => element('u', {style: `left: ${percent(limit)}`}));
  const labels = limits.map(({name, limit}, k) => {
    const text = `${name}: < ${formatNumber(limit)} ${unit}`.trim();
    const style = `flex-grow: ${limit - (limits[k - 1]?.limit ?? 0)}`;
    return element('span', {style}, value < limit ? `${text} \u2713` : `${text}, over`);
  });
  return [
    element('div', {className: 'bar', ariaHidden: 'true'}, fill, ...ticks),
    element('div', {className: 'limit'}, ...labels),
  ];
};

const appendFacts = (id, facts) => {
  const items = facts.map(([name, value]) =>
    element('div', {}, element('dt', {}, name), element('dd', {}, value)),
  );
  $(id).append(...items);
};

/** @type {{name: string, count: number, is_operation: boolean}[]} */
const usedKinds = data.kinds.filter(({count}) => count > 0);

// How often the test replaced a client. That lowers the availability, through no fault of the node.
const crashCount = usedKinds.find(({name}) => name === 'crash')?.count ?? 0;

/**
 * Formats a total with those of its parts that are not zero.
 * @param {number} total
 * @param {{name: string, count: number}[]} parts
 */
const formatTotal = (total, parts) => {
  const shown = parts.filter(({count}) => count > 0);
  const texts = shown.map(({name, count}) => `${formatNumber(count)} ${name}`);
  return formatNumber(total) + (texts.length ? `, including ${texts.join(', ')}` : '');
};

// Returns the messages by kind. Other programs have their own types.
const listMessageParts = () => {
  if (isForeign || data.has_ended_early) return [];
  const {total, delta, ack, sync} = results.server_messages;
  return [
    {name: 'delta', count: delta},
    {name: ACKS_NAME, count: ack},
    {name: 'digest', count: sync},
    {name: 'other', count: total - delta - ack - sync},
  ];
};

// Returns the facts that are known only if the run reached its end.
const listOutcomes = () => {
  const server = results.server_messages;
  const facts = isForeign ? [] : [['Deltas with no new value', formatNumber(server.retransmitted)]];
  if (results.bytes_per_op !== null) facts.push(['Bytes per operation', formatNumber(results.bytes_per_op)]);
  facts.push(['Dropped', formatNumber(server.dropped)]);
  if (server.duplicated) facts.push(['Duplicated', formatNumber(server.duplicated)]);

  facts.push(['Client timeouts', formatNumber(results.timeouts)]);
  facts.push(['Availability', data.availability ?? '\u2013']);
  if (results.item) facts.push([`${capitalize(data.item)}s lost`, formatNumber(results.lost.length)]);
  if (data.quiet_after)
    facts.push(['Last message between nodes', `${data.quiet_after} after the last operation`]);
  return facts;
};

// Returns a sentence for each kind of operation that is not simply one request.
const explainKinds = () => {
  const sentences = usedKinds
    .filter(kind => !kind.is_operation)
    .map(({name, count}) => `The clients also sent ${plural(count, `${name} request`)}, as part of their polls.`);
  if (usedKinds.some(({name}) => name === 'assign'))
    sentences.push('An \u201Cassign\u201D tells a client which logs to poll at the end, and sends no request.');
  if (crashCount)
    sentences.push(
      'A \u201Ccrash\u201D is a client\u2019s, not a node\u2019s: as in Maelstrom, the test replaces a client on purpose, and the new one polls from the start.',
      'It sends no request and never counts as a success, so it lowers the availability of a correct node, too.',
    );
  return sentences;
};

const showCounts = () => {
  const operations = usedKinds.filter(kind => kind.is_operation);
  appendFacts('counts', [
    ['Operations', formatTotal(results.ops, operations)],
    ['Messages between nodes', formatTotal(results.server_messages.total, listMessageParts())],
    ...(data.has_ended_early ? [] : listOutcomes()),
  ]);

  const explanation = explainKinds().join(' ');
  if (explanation) $('counts').after(element('p', {id: 'kinds', className: 'soft small'}, explanation));
};

// The kinds of the events that start and end each type of fault.
const FAULT_EVENTS = {partition: [CUT, HEAL], kill: [KILL, START], pause: [PAUSE, RESUME]};

/** @type {(kind: number, t: number) => number | undefined} The event of this kind at `t`. */
const findEvent = (kind, t) => {
  const event = events.kind.indexOf(kind, upperBound(eventTimes, t - 1));
  return eventTimes[event] === t ? event : undefined;
};

// Shows the table of the faults, without the columns that have only dashes. If all are partitions, it
// uses their words. If the run measured recovery, the table comes before the replay.
const showFaults = () => {
  const {faults, partitions} = results;
  const hasOnlyPartitions = faults.length === partitions.length;
  const [startName, endName] = hasOnlyPartitions ? ['start', 'heal'] : ['start', 'end'];
  const watchButton = (name, number, kind, t) => {
    if (t === null || isLeftOut(t)) return '';
    const button = textButton(`the ${name}`, () => watchMoment(t, findEvent(kind, t)));
    button.setAttribute('aria-label', `Watch the ${name} of fault ${number}`);
    return button;
  };
  const millis = time => (time === null ? '\u2013' : `${formatNumber(Math.floor(time))} ms`);
  const rows = faults.map((fault, k) => {
    const reached = fault.given ? `${formatNumber(fault.reached)} of ${formatNumber(fault.given)}` : '\u2013'; // prettier-ignore
    const spread = [reached, millis(fault.spread_median_ms), millis(fault.spread_max_ms)];
    const [start, end] = [startName, endName].map((name, side) =>
      watchButton(name, k + 1, FAULT_EVENTS[fault.fault][side], data.fault_moments[k][side]),
    );
    return [
      hasOnlyPartitions ? fault.kind : `${fault.fault} ${fault.kind}`,
      ...data.fault_times[k].map(time => (time === '-' ? '\u2013' : time)),
      ...spread,
      element('span', {}, data.fault_victims[k]),
      element('span', {}, start, ' ', end),
    ];
  });
  const reachedHeading = 'reached during the fault';
  const columns = [
    hasOnlyPartitions ? 'partition' : 'fault',
    startName,
    endName,
    'recovery',
    reachedHeading,
    'median',
    'maximum',
    data.victims_heading,
    'watch',
  ];
  const omitEmpty = cells => cells.filter((_, k) => rows.some(row => row[k] !== '\u2013'));
  const shown = omitEmpty(columns);

  const notes = data.recovery_notes.map(note => ` ${capitalize(note.replace(/^-/, '\u2013'))}.`);
  const meanings = {
    recovery: `Recovery is the time from the ${endName} until every node has all ${data.item}s accepted before it.${notes.join('')}`,
    [reachedHeading]: `Reached counts the ${data.item}s that got to every connected node during the fault, ignoring its first and last seconds, so a short fault has no count.`,
    median: 'The median and maximum are how long that took.',
  };
  const explanation = shown.flatMap(column => meanings[column] ?? []).join(' ');

  $('partitions').hidden = false;
  $('partitions').append(
    scrollingTable('faults', shown, rows.map(omitEmpty)),
    element('p', {className: 'soft small'}, explanation),
  );
  if (data.has_recoveries) {
    $('h-faults').textContent = `Recovery from each ${columns[0]}`;
    $('replay').before($('partitions'));
  }
};

// Describes the files from which the page was made.
const describeSources = () => {
  const parts = [
    'Generated by hubcast\u2019s testbed from results.json, messages.jsonl and history.jsonl in this directory.',
    `The replay has ${formatNumber(eventTimes.length)} events.`,
  ];
  if (hasQueues) parts.push('Links, batches and backlog are derived from the messages.');
  else if (!isForeign) parts.push('In this run, the messages do not show what waits inside a node, so there are no batches here.');
  if (isHubcast && hasNodeLogs) {
    parts.push('Suspects come from the nodes\u2019 logs (node-logs/).');
    if (!results.virtual) parts.push('Log lines are timestamped when the testbed reads them.');
  }
  return [...parts, CLIENT_NOTE].join(' ');
};
const CLIENT_NOTE = `The network adds no latency to clients\u2019 messages; the replay stretches each to ${CLIENT_SHOWN / 1000} ms to make it visible.`;
