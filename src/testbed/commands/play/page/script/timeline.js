// The timeline: the messages and faults around the time on screen, with one lane for each node.

/** More messages than this would slow every frame, and could not be told apart. */
const MAX_LINES = 300;
/** The width of the lanes' names, in pixels. */
const GUTTER = 34;
/** Long enough to show a drop together with its retransmission, which takes a second or two. */
const MIN_SPAN = 4000;

/** A presented timeline grows with the text, which is 14.4 pixels high in 1280 by 720. */
const timelineScale = () =>
  document.body.matches('.present')
    ? Math.max(1, parseFloat(getComputedStyle(document.body).fontSize) / 14.4)
    : 1;

/** The timeline's first moment, its duration, and the width that this takes. */
const timeWindow = () => {
  const span = Math.max(MIN_SPAN, 14 * run.latency);
  return {
    start: Math.max(0, t - span * 0.75),
    span,
    width: Math.max(100, $('lanes').clientWidth / timelineScale() - GUTTER - 12),
  };
};

const drawTimeline = () => {
  const {start, span, width} = timeWindow();
  const lanes = allServers();
  const gap = Math.min(18, 170 / lanes.length);
  const [bottom, right] = [lanes.length * gap + 4, GUTTER + width + 12];
  /** @type {(at: number) => number} */
  const x = at => GUTTER + 6 + (width * (at - start)) / span;
  /** @type {(node: number) => number} */
  const y = node => 2 + gap * (Math.min(node, run.nodes) + 0.5);
  /** @type {(kind: string, d: string) => SVGElement} */
  const path = (kind, d) => draw('path', {class: kind, d});
  const parts = lanes.map(node => path('lane', `M${GUTTER} ${y(node)}H${right}`));

  for (const node of allNodes())
    for (const {kind, from, to} of findBands(node).filter(band => band.to >= start)) {
      // Even a restart in the instant of the kill leaves a mark.
      const length = Math.max(2, x(to) - x(from));
      const height = kind === 'cut' ? 0 : gap * 0.7;
      const top = `M${x(from)} ${y(node) - height / 2}h${length}`;
      parts.push(path(`band ${kind}`, height ? `${top}v${height}h${-length}z` : top));
    }

  const visible = run.messages.filter(each => isSent(each) && dueOf(each) >= start);
  for (const message of visible.slice(-MAX_LINES)) {
    const {from, to, sent, end, fate} = message;
    const duration = Math.max(
      1,
      Math.min(fate === 'arrived' ? end : Infinity, dueOf(message)) - sent,
    );
    const share = Math.min(1, (t - sent) / duration);
    const tip = `${x(sent + duration * share)} ${y(from) + (y(to) - y(from)) * share}`;
    const isLost = isShownDropped(message);
    parts.push(path(isLost ? 'lost dashed' : colourOf(message), `M${x(sent)} ${y(from)}L${tip}`));
    // The cross is on the lane of the node that missed the message.
    if (isLost && isSettled(message) && share === 1)
      parts.push(path('lost cross', `M${tip}m-4 -4l8 8m0 -8l-8 8`));
    if (tagOf(message) && share === 1 && gap >= 18)
      parts.push(draw('text', {class: 'tag', x: x(sent + duration) + 6, y: y(to)}, tagOf(message)));
  }
  for (const {t: at, node} of pastRequests())
    if (at >= start) parts.push(draw('circle', {r: 4.5, cx: x(at), cy: y(node)}));
  parts.push(path('now', `M${x(t)} 0V${bottom}`));

  // The names cover whatever began before the window.
  parts.push(draw('rect', {width: GUTTER, height: bottom}));
  for (const node of lanes.filter((_, index) => index % Math.ceil(12 / gap) === 0))
    parts.push(draw('text', {y: y(node)}, nameOf(node).replace(/.*-/, '')));

  if (visible.length > MAX_LINES) {
    const words = `${plural(visible.length - MAX_LINES, 'earlier message')} not shown`;
    parts.push(draw('text', {class: 'omitted', x: right, y: 8}, words));
  }

  const least = (span * 70) / width;
  const power = 10 ** Math.floor(Math.log10(least));
  const step = power * ([1, 2, 5].find(factor => factor * power >= least) ?? 10);
  for (let at = Math.ceil(start / step) * step; x(at) < right - 18; at += step)
    parts.unshift(
      path('lane', `M${x(at)} 0V${bottom + 3}`),
      draw(
        'text',
        {class: 'tick', x: x(at), y: bottom + 12},
        `${Number((at / 1000).toFixed(3))} s`,
      ),
    );
  $('lanes').setAttribute('viewBox', `0 0 ${right} ${bottom + 22}`);
  $('lanes').style.height = `${(bottom + 22) * timelineScale()}px`;
  $('lanes').replaceChildren(...parts);
};

/** @type {(event: MouseEvent) => void} */
const seekInTimeline = event => {
  const {start, span, width} = timeWindow();
  const offset =
    (event.clientX - $('lanes').getBoundingClientRect().left) / timelineScale() - GUTTER - 6;
  goTo(Math.max(0, Math.min(run.end, start + (offset * span) / width)));
};
