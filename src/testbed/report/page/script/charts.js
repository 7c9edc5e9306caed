// The timeline above the controls, and the parts of a chart: its axes, its legend, its table, and
// the reactions to the mouse and the keyboard.

// Draws how many messages were sent at each time, with those that are retransmissions or did not
// arrive in another colour. Kills and pauses are above them.
const drawOverview = () => {
  const [c, width, height] = prepareCanvas($('overview'));
  const [left, right] = [7, width - 7];
  const positionOf = t => left + (t / END) * (right - left);
  shadeCuts(c, positionOf, 0, height, left, right);
  const bins = Math.max(20, Math.floor((right - left) / 3));
  const counts = new Uint32Array(bins);
  const troubleCounts = new Uint32Array(bins);
  for (let i = 0; i < messageCount; i++) {
    const bin = Math.min(bins - 1, Math.floor((sendTimes[i] / END) * bins));
    const isTrouble = messages.kind[i] === RETRANSMISSION || hasFailed(i);
    counts[bin]++;
    troubleCounts[bin] += isTrouble;
  }
  const scale = (height - (absences.flat().length ? 16 : 8)) / Math.max(1, ...counts);
  for (let bin = 0; bin < bins; bin++) {
    const x = left + (bin * (right - left)) / bins;
    c.fillStyle = colours.edge;
    c.fillRect(x, height - counts[bin] * scale, 2, counts[bin] * scale);
    c.fillStyle = colours.cut;
    c.fillRect(x, height - troubleCounts[bin] * scale, 2, troubleCounts[bin] * scale);
  }
  drawOverviewAbsences(c, positionOf);
};

// Draws each kill and pause as its sign, with a bar that lasts until the nodes are back.
const drawOverviewAbsences = (c, positionOf) => {
  const sorted = absences.flat().sort((a, b) => a.start - b.start);
  const spans = new Map(sorted.map(each => [`${each.start} ${each.end}`, each]));
  for (const {isDown, start, end} of spans.values()) {
    drawAbsenceBar(c, isDown, positionOf(start), positionOf(Math.min(end, END)), 8);
    drawAbsenceSign(c, isDown, positionOf(start), 8, 4.5);
  }
};

// All charts: {draw, move}. `move` shows the present time in the chart.
const charts = [];

// Draws the axes of a chart up to this maximum. Returns the scales: the position of a time, and
// that of a value.
const drawAxes = ({c, width, top, bottom, left, right}, maximum) => {
  const x = t => left + (t / END) * (right - left);
  const y = value => bottom - (value / maximum) * (bottom - top);
  setFont(c, 11.5);
  alignText(c, 'right', 'middle');
  c.strokeStyle = colours.line;
  c.fillStyle = colours.soft;
  c.lineWidth = 1;
  const valueStep = axisStep(maximum, 5);
  for (let value = 0; value <= maximum * 1.001; value += valueStep) {
    const lineY = Math.round(y(value)) + 0.5;
    drawLine(c, left, lineY, right, lineY);
    c.fillText(formatNumber(value, valueStep < 1 ? 1 : 0), left - 6, y(value));
  }
  alignText(c, 'center', 'alphabetic');
  const timeStep = axisStep(END / 1e6, width < 500 ? 5 : 10) * 1e6;
  for (let t = 0; t <= END; t += timeStep)
    c.fillText(formatSeconds(t, timeStep < 1e6 ? 1 : 0), Math.min(right - 10, x(t)), bottom + 17);
  shadeCuts(c, x, top, bottom, left, right);
  return [x, y];
};

// Returns a table of numbers, which is made when the reader opens it.
const foldedTable = (title, columns, listRows) => {
  const table = element('details', {}, element('summary', {textContent: title}));
  const row = (tag, cells) =>
    element('tr', {}, ...cells.map(textContent => element(tag, {className: 'n', textContent})));
  table.addEventListener('toggle', () => {
    if (!table.open || table.children.length > 1) return;
    const head = row('th', columns);
    for (const cell of head.children) cell.scope = 'col';
    const body = listRows().map(cells => row('td', cells));
    const all = element('table', {}, element('thead', {}, head), element('tbody', {}, ...body));
    table.append(element('div', {className: 'scroll', tabIndex: 0}, all));
  });
  return table;
};

// Adds a chart:
// - `title` and `about` are texts, and `legend` has the arguments of `legendItem`.
// - `draw(area)` draws it. The area has the canvas context and the borders.
// - `describe(t, x, y)` returns the text for a position, and `open(t, x, y)` is called for a click.
// - `columns` and `rows()` are the content of its table.
// - `points(area)` returns the points that the arrow keys reach: [time, x, y]. Without y, a point
//   is a moment of the whole chart.
const addChart = ({title, about, legend, draw, describe, open, columns, rows, points}) => {
  const canvas = element('canvas', {height: 210, tabIndex: 0});
  const cursor = element('div', {className: 'cursor'});
  const ring = element('div', {className: 'ring'});
  const tip = element('div', {className: 'tip'});
  const box = element('div', {className: 'chart'}, canvas, cursor, ring, tip);
  const label = `${title}. ${about} Arrow keys go from point to point, Enter goes to that moment.`;
  const attributes = {label, valuemin: 0, valuemax: END / 1e6, valuenow: 0};
  canvas.setAttribute('role', 'slider');
  for (const name in attributes) canvas.setAttribute('aria-' + name, attributes[name]);
  const items = element('ul', {className: 'legend'}, ...legend.map(item => legendItem(...item)));
  items.style.margin = 0;
  $('charts').append(
    element('div', {className: 'charthead'}, element('h3', {textContent: title}), items),
    element('p', {className: 'soft small', textContent: about}),
    box,
    foldedTable(title + ' as a table', columns, rows),
  );

  let area = {left: 46, right: 46};
  const chart = {
    draw() {
      const [c, width, height] = prepareCanvas(canvas);
      area = {c, width, top: 8, bottom: height - 24, left: 46, right: width - 8};
      draw(area);
      chart.move();
    },
    move() {
      const x = area.left + (state.t / END) * (area.right - area.left);
      cursor.style.transform = `translateX(${x.toFixed(1)}px)`;
    },
  };
  charts.push(chart);

  const showTip = (text, x) => {
    tip.textContent = text;
    tip.style.display = 'block';
    tip.style.left = Math.max(0, Math.min(box.clientWidth - tip.offsetWidth, x + 12)) + 'px';
  };
  const hideTip = () => {
    tip.style.display = ring.style.display = 'none';
  };
  const positionOf = event => {
    const {left, top} = canvas.getBoundingClientRect();
    const [x, y] = [event.clientX - left, event.clientY - top];
    const t = ((x - area.left) / (area.right - area.left)) * END;
    return [Math.max(0, Math.min(END, t)), x, y];
  };
  canvas.addEventListener('pointermove', event => {
    const position = positionOf(event);
    showTip(describe(...position), position[1]);
  });
  canvas.addEventListener('pointerleave', hideTip);
  canvas.addEventListener('blur', hideTip);
  canvas.addEventListener('click', event => open(...positionOf(event)));

  // The arrow keys go from point to point. The first one is the last point before the present time.
  let index = -1;
  const present = all => upperBound(all, state.t, ([t]) => t) - 1;
  const visit = wanted => {
    const all = points(area);
    if (!all.length) return;
    index = Math.max(0, Math.min(all.length - 1, wanted));
    // A point without y is below the chart, so that no dot of the chart is near.
    const [t, x, y = 1e4] = all[index];
    showTip(describe(t, x, y), x);
    canvas.setAttribute('aria-valuenow', (t / 1e6).toFixed(2));
    canvas.setAttribute('aria-valuetext', tip.textContent);
    ring.style.display = 'block';
    ring.style.transform = `translate(${x - 6}px,${(all[index][2] ?? 8) - 6}px)`;
  };
  canvas.addEventListener('focus', () => {
    if (canvas.matches(':focus-visible')) visit(index >= 0 ? index : present(points(area)));
  });
  canvas.addEventListener('keydown', event => {
    const all = points(area);
    const steps = {
      ArrowRight: 1,
      ArrowUp: 1,
      ArrowLeft: -1,
      ArrowDown: -1,
      PageUp: 10,
      PageDown: -10,
      Home: -all.length,
      End: all.length,
    };
    const step = steps[event.key];
    if (step) visit((index < 0 ? present(all) : index) + step);
    else if (event.key === 'Enter' && index >= 0) {
      const [t, x, y = 1e4] = all[index];
      open(t, x, y);
    } else return;
    event.preventDefault();
    event.stopPropagation();
  });
};

// Counts the run's periods of this length. A truncated report omits the one that it has only part of.
const countPeriods = length => (data.has_all_lines ? Math.ceil : Math.floor)(END / length);

// The charts of rates have a bar for each bin of time: at most 80 bins.
const BIN_TIME = [1e5, 2e5, 5e5, 1e6, 2e6, 5e6, 1e7, 1e8].find(time => END / time <= 80) ?? 1e9;
const binCount = countPeriods(BIN_TIME);
// Returns the bin of a time, which is `binCount` if it is omitted.
const binOf = t => Math.min(Math.ceil(END / BIN_TIME) - 1, Math.floor(t / BIN_TIME));
const binPoints = ({left, right}) =>
  Array.from({length: binCount}, (_, bin) => {
    const t = Math.min(END, (bin + 0.5) * BIN_TIME);
    return [t, left + (t / END) * (right - left)];
  });

// The whole seconds that the bins cover, for the tables.
const secondCount = Math.min(countPeriods(1e6), Math.ceil((binCount * BIN_TIME) / 1e6));
const seconds = Array.from({length: secondCount}, (_, second) => second);
