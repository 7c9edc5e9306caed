// Checks the charts: the text above each, its table, and what it says about a point.

const readChart = title => {
  const head = [...$('charts').querySelectorAll('.charthead')].find(it =>
    it.textContent.startsWith(title),
  );
  if (!head) return undefined;

  const about = head.nextSibling;
  const [canvas, table] = [about.nextSibling.firstChild, about.nextSibling.nextSibling];
  table.open = true;
  table.dispatchEvent(new Event('toggle'));

  const press = key => {
    canvas.dispatchEvent(new KeyboardEvent('keydown', {key}));
    return canvas.ariaValueText;
  };
  // The first point, the eleventh, the twenty-first, and the last.
  const tips = ['Home', 'PageUp', 'PageUp', 'End'].map(press);
  return {about: about.textContent, rows: rowsOf(table), tips};
};

/** The starts of the run's periods of this length. A truncated report lacks part of the last one. */
const periodsOf = length => {
  const bins = truth.end - (truth.end % BIN_TIME);
  const count = truth.isTruncated ? Math.floor(bins / length) : Math.ceil(truth.end / length);
  return Array.from({length: count}, (_, k) => k * length);
};

/** The periods whose tips `readChart` reads, each with the time of its point. */
const tippedPeriods = () => {
  const starts = periodsOf(BIN_TIME);
  return [0, 10, 20, Infinity]
    .map(k => starts[Math.min(k, starts.length - 1)])
    .map(start => [start, Math.min(truth.end, start + BIN_TIME / 2)]);
};

const checkRates = () => {
  const {about, rows, tips} = readChart('Messages per second');
  const total = `${truth.sent.length} in ${wordIf('a partial total', truth.isTruncated, 'this report') || 'total'}.`;
  const extra = truth.sent.length - truth.outcome.server_messages.total;
  expect('the total of the chart', about.match(/[\d\u2009]+ in [\w ]+\./)[0], total);
  expect(
    'what the metrics leave out',
    numbersIn(about)[1],
    extra > 0 && !truth.isTruncated ? extra : undefined,
  );

  const isOther = ({body}) => truth.design !== 'other' && body.offset === undefined;
  const seriesOf = it =>
    isOther(it) ? 'other' : kindOfMessage(it).replace(/^(ack|hello)/, nameAcks());
  const series = Map.groupBy(truth.sent, seriesOf);
  const names = rows[0].split('|').slice(1, -1);
  expect(
    'the kinds in the chart',
    names.flatMap(it => it.split(', ')).sort(),
    [...series.keys()].sort(),
  );

  const load = truth.asked.filter(it => it.body.type in truth.outcome.operations);
  const columns = names.map(it => it.split(', ').flatMap(kind => series.get(kind) ?? []));
  columns.push(load.flatMap(it => [it, it.reply ?? []].flat()));
  const ratesIn = (start, length) => {
    const isIn = ({t}) => t >= start && (t < start + length || start + length === truth.end);
    return columns.map(column => Math.round((column.filter(isIn).length * 1e6) / length));
  };

  // A row has the mean of the bins that overlap its second.
  const wordRow = start => {
    const bins = periodsOf(BIN_TIME).filter(it => it < start + 1e6 && it + BIN_TIME > start);
    return [start / 1e6, ...ratesIn(bins[0], bins.length * BIN_TIME)].join('|');
  };
  expect('the messages in a second', rows.slice(1), periodsOf(1e6).map(wordRow));
  const wordTip = ([start, t]) => {
    const rates = ratesIn(start, BIN_TIME).map((rate, k) => `${rate} ${names[k] ?? 'client'}`);
    return `${inSeconds(t, 1)}: ${rates.join(', ')}`;
  };
  expect('the rates at a point', tips, tippedPeriods().map(wordTip));
};

const findPeak = () => {
  const changes = [...truth.links.values()].flatMap(({states}) =>
    states.map(({t, unacked}, k) => ({t, by: unacked - (states[k - 1]?.unacked ?? 0)})),
  );
  let [total, peak] = [0, {size: 0, t: 0}];
  for (const [t, own] of Map.groupBy(
    changes.sort((a, b) => a.t - b.t),
    it => it.t,
  )) {
    total += sum(own.map(it => it.by));
    if (total > peak.size) peak = {size: total, t};
  }
  return peak;
};

const checkBacklog = () => {
  const chart = readChart('Backlog');
  const hasBacklog =
    truth.design !== 'other' &&
    (truth.gains.size > 0 || truth.sent.some(it => it.body.values?.length));
  expect('whether there is a backlog', Boolean(chart), hasBacklog);
  if (!chart) return;

  const {size, t} = findPeak();
  const peak = `The peak in this chart is ${size}, at ${inSeconds(t, 1)}.`;
  expect('the peak of the backlog', chart.about.match(/The peak.*? s\./)[0], peak);
  expect('what the backlog counts', chart.about.includes('waits in a batch'), truth.hasQueues);

  const backlogAt = at => {
    const all = [...truth.links.values()];
    const groups = truth.design === 'full' ? [all, all.filter(it => isSuspected(it, at))] : [all];
    return groups.map(group => sum(group.map(link => stateOfLink(link, at).unacked)));
  };
  const rows = periodsOf(1e6).map(start => [start / 1e6, ...backlogAt(start)].join('|'));
  expect('the backlog in a second', chart.rows.slice(1), rows);
  const tips = chart.tips.map(tip => numbersIn(tip).slice(1));
  expect(
    'the backlog at a point',
    tips,
    tippedPeriods().map(([, at]) => backlogAt(at)),
  );
};

const checkLatencies = () => {
  const {lost, stable_latency_ms: stable} = truth.outcome;
  const {item} = data;
  const chart = readChart('Stable latency');
  expect('whether there are latencies', Boolean(chart), Boolean(truth.outcome.item));
  if (!chart || !stable) return;

  const were = lost.length === 1 ? 'was' : 'were';
  const half =
    wordIf(
      'lost values',
      lost.length,
      `${counted(lost.length, item)} ${were} lost. Half of the others`,
    ) || `Half of the ${item}s`;
  const scope = truth.isTruncated
    ? 'The chart has only the start of the run, but these figures cover all of it. '
    : '';
  const quantiles = `${half} have a stable latency of at most ${stable.p50} ms; the maximum is ${stable.p100} ms.`;
  expect('the quantiles', chart.about.split(' Stable latency lasts')[0], scope + quantiles);
  const first = truth.asked.find(it => it.body.type in truth.outcome.operations);
  expect(
    'the end of the reads',
    chart.about.match(/reads end at (.*? s)/)[1],
    inSeconds(first.t + data.time_limit, 1),
  );

  const points = data.stable.filter(([, known]) => known <= truth.end);
  const rows = periodsOf(1e6).flatMap(start => {
    const own = points.filter(([, known]) => known >= start && known < start + 1e6);
    const times = own.map(([, , latency]) => latency / 1000).sort((a, b) => a - b);
    return own.length
      ? [start / 1e6, own.length, times[own.length >> 1], times.at(-1)].join('|')
      : [];
  });
  expect('the latencies in a second', chart.rows.slice(1), rows);

  const wordPoint = ([value, known, latency]) =>
    `${truth.isSet ? `value ${value}` : `a ${item}`}: ${inMillis(latency)}, accepted at ${inSeconds(known, 2)}`;
  const tips = new Set(points.map(wordPoint).map(plain));
  expect(
    'a point that is no item',
    chart.tips.filter(tip => !tips.has(plain(tip))),
    [],
  );
};

const checkCharts = () => {
  checkRates();
  checkBacklog();
  checkLatencies();
};
