// The chart of the stable latencies: a dot for each item.

const quantiles = results.stable_latency_ms;

// The items in the order in which they were accepted: {item, known, latency}. The checker has
// numbers of its own for items that are not integers.
const latencies = data.stable
  .map(([item, known, latency]) => ({item, known, latency}))
  .filter(({known}) => known <= END)
  .sort((a, b) => a.known - b.known);
// The positions of their dots.
let latencyDots = [];

const findNearestDot = (x, y) => {
  let [nearest, minimum] = [-1, 12 ** 2];
  latencyDots.forEach(([dotX, dotY], k) => {
    const distance = (dotX - x) ** 2 + (dotY - y) ** 2;
    if (distance < minimum) [nearest, minimum] = [k, distance];
  });
  return nearest;
};

// Returns when the clients stop sending requests, until their final reads.
const findEndOfLoad = () => {
  const first = requests.type.findIndex(type => LOAD_REQUESTS.includes(type));
  return (requestTimes[first] ?? 0) + data.time_limit;
};

const drawEndOfReads = ({c}, x, top, bottom) => {
  c.strokeStyle = c.fillStyle = colours.ink;
  c.lineWidth = 1.3;
  c.setLineDash([2, 3]);
  drawLine(c, x, top, x, bottom);
  c.setLineDash([]);
  alignText(c, 'right', 'top');
  drawOutlinedText(c, 'reads end', x - 4, top + 4, 3);
};

const addLatencyChart = () => {
  const longest = latencies.reduce((longest, {latency}) => Math.max(longest, latency / 1000), 0);
  const firstLimit = data.limits.length ? data.limits[0][3] : 0;
  const maximum = Math.max(firstLimit * 1.08, longest * 1.08, 10);
  const lost = results.lost.length;
  const half = lost
    ? `${plural(lost, data.item)} ${lost === 1 ? 'was' : 'were'} lost. Half of the others`
    : `Half of the ${data.item}s`;
  const quantileText = quantiles
    ? `${half} have a stable latency of at most ${formatNumber(quantiles.p50)} ms; the maximum is ${formatNumber(quantiles.p100)} ms.`
    : `No ${data.item} became stable.`;
  const scope = data.has_all_lines ? '' : 'The chart has only the start of the run, but these figures cover all of it. ';
  const readsEnd = findEndOfLoad();
  const definition = `Stable latency lasts until the last read that misses ${withArticle(data.item)}. Regular reads end at ${formatSeconds(readsEnd, 1)}, so a wait beyond that is cut short here.`;
  const omitted = data.stable_count - data.stable.length;
  const room = omitted ? [`The chart has no room for ${formatNumber(omitted)} of the ${data.item}s.`] : [];
  const otherNetwork =
    data.limits_apply || !data.limits.length
      ? []
      : ['The challenges\u2019 limits do not apply to this network. They are here for comparison.'];
  const higherLimits = data.limits
    .filter(([, , , limit]) => limit > maximum)
    .map(([name, , median, limit]) => `${name}\u2019s limits are above this chart: ${formatNumber(median)} and ${formatNumber(limit)} ms.`); // prettier-ignore

  addChart({
    title: `Stable latency of each ${data.item}, ms`,
    about: [scope + quantileText, definition, ...room, ...otherNetwork, ...higherLimits].join(' '),
    legend: [
      ['delta', `${withArticle(data.item)}, at the time when a node accepted it`],
      ['line', 'median'],
      ...(data.limits.length ? [['dash', 'limits', 'retransmission']] : []),
    ],
    draw(area) {
      const {c, left, right} = area;
      const [x, y] = drawAxes(area, maximum);
      latencyDots = latencies.map(({known, latency}) => [x(known), y(latency / 1000)]);
      c.fillStyle = colours.delta;
      c.globalAlpha = latencies.length > 3000 ? 0.3 : 0.6;
      for (const [dotX, dotY] of latencyDots) fillCircle(c, dotX, dotY, 2.2);
      c.globalAlpha = 1;
      c.lineWidth = 1.3;
      c.strokeStyle = colours.ink;
      if (quantiles) drawLine(c, left, y(quantiles.p50), right, y(quantiles.p50));
      drawLimits(area, y, maximum);
      if (readsEnd <= END) drawEndOfReads(area, x(readsEnd), y(maximum), y(0));
      const picked = isNumbered ? -1 : latencies.findIndex(({item}) => item === state.item);
      if (picked >= 0) {
        c.strokeStyle = colours.ink;
        c.lineWidth = 2;
        drawRing(c, ...latencyDots[picked], 6);
      }
    },
    describe(t, x, y) {
      const entry = latencies[findNearestDot(x, y)];
      if (!entry) return formatSeconds(t, 1);
      const name = isNumbered ? withArticle(data.item) : `${data.item} ${entry.item}`;
      return `${name}: ${formatMillis(entry.latency)}, accepted at ${formatSeconds(entry.known, 2)}`;
    },
    open(t, x, y) {
      const entry = latencies[findNearestDot(x, y)];
      if (!entry || isNumbered) return jumpTo(entry?.known ?? t);
      pickItem(entry.item);
      seek(startOf(entry.item) ?? entry.known);
    },
    columns: ['second', `${data.item}s`, 'median ms', 'maximum ms'],
    rows: () =>
      seconds.flatMap(second => {
        const own = latencies.filter(({known}) => Math.floor(known / 1e6) === second);
        const times = own.map(({latency}) => latency / 1000).sort((a, b) => a - b);
        if (!times.length) return [];
        const shown = [times[times.length >> 1], times.at(-1)].map(time => formatNumber(time));
        return [[second, times.length, ...shown]];
      }),
    points: () => latencies.map(({known}, k) => [known, ...latencyDots[k]]),
  });
};

// Draws the limits of the challenges as dashed lines.
const drawLimits = ({c, left, right}, y, maximum) => {
  const limits = data.limits
    .flatMap(([name, , median, limit]) => [
      [`${name} median`, median],
      [`${name} maximum`, limit],
    ])
    .filter(([, limit]) => limit <= maximum);
  setFont(c, 11.5);
  alignText(c, 'right', 'bottom');
  for (const [name, limit] of limits) {
    c.strokeStyle = colours.retransmission;
    c.lineWidth = 1.3;
    c.setLineDash([6, 4]);
    drawLine(c, left, y(limit), right, y(limit));
    c.setLineDash([]);
    // A label that would cover another one is left out. The text above the chart has its value.
    const hasRoom = limits.every(([, other]) => other <= limit || y(limit) - y(other) > 13);
    c.fillStyle = colours.retransmission;
    if (hasRoom && y(limit) > 20)
      drawOutlinedText(c, `${name} ${formatNumber(limit)}`, right - 2, y(limit) - 2, 3);
  }
};
