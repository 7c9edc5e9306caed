// The messages around this moment, one lane for each node.
const MAX_LINES = 300;
const drawLanes = () => {
  const span = 14 * run.latency;
  const [start, y] = [Math.max(0, t - span * 0.75), node => 13 + 22 * Math.min(node, run.nodes)];
  const x = at => 40 + ((lanesWidth - 46) * (at - start)) / span;
  const nodes = [...Array(run.nodes).keys()];
  const parts = nodes.map(node => `<line class="lane${isDownAt(node, t) ? ' down' : ''}" x1="34" x2="${lanesWidth - 4}" y1="${y(node)}" y2="${y(node)}"/>`);
  const visible = run.messages.filter(each => each.sent <= Math.min(t, start + span) && Math.min(each.end, each.sent + run.latency) >= start).slice(-MAX_LINES);
  for (const {from, to, sent, end, fate, hasValues} of visible) {
    const [isLost, isLong] = [fate && fate !== 'arrived' && end <= t, Math.min(t, end, sent + run.latency)];
    const way = isLost ? 0.5 : Math.min(1, (isLong - sent) / Math.max(1, Math.min(end, sent + run.latency) - sent));
    const [x1, y1] = [x(sent), y(from)];
    const [x2, y2] = [isLost ? x1 + (x(sent + run.latency) - x1) / 2 : x(isLong), y1 + (y(to) - y1) * way];
    parts.push(`<path class="${isLost ? 'lost' : hasValues ? 'value' : ''}" d="M${x1} ${y1}L${x2} ${y2}${isLost ? 'm-4 -4l8 8m0 -8l-8 8' : ''}"/>`);
  }
  for (const {t: at, node} of run.requests) if (at >= start && at <= t) parts.push(`<circle r="5" cx="${x(at)}" cy="${y(node)}"/>`);
  parts.push(`<line class="now" x1="${x(t)}" x2="${x(t)}" y1="2" y2="${run.nodes * 22 + 2}"/>`);
  // The names cover the messages that began before.
  if (run.service) parts.unshift(`<line class="lane" x1="34" x2="${lanesWidth - 4}" y1="${y(SERVICE)}" y2="${y(SERVICE)}"/>`);
  parts.push(`<rect width="34" height="${run.nodes * 22 + 26}"/>`, ...nodes.map(node => `<text x="4" y="${y(node)}">n${node}</text>`));
  if (run.service) parts.push(`<text x="4" y="${y(SERVICE)}">${run.service.slice(-2)}</text>`);
  $('lanes').innerHTML = parts.join('');
  $('lanes').onclick = event => {
    const box = $('lanes').getScreenCTM();
    goTo(Math.max(0, Math.min(run.end, start + (((event.clientX - box.e) / box.a - 40) * span) / (lanesWidth - 46))));
  };
};
