// Operations that have no order, because the store is not linearizable. Each one is a bar from its
// request to its reply.

const ROW_HEIGHT = 28;

const listDisorders = () => {
  $('disorders').hidden = !results.disorders.length;
  for (const {key, operations} of results.disorders) {
    const canvas = element('canvas', {className: 'wide'});
    canvas.style.height = operations.length * ROW_HEIGHT + 24 + 'px';
    canvas.setAttribute('role', 'img');
    const texts = operations.map(({client, node, did, start_s, end_s}) => {
      const end = end_s === null ? '' : ` to ${end_s} s`;
      return `${client} at ${node} ${did}, from ${start_s} s${end}`;
    });
    canvas.setAttribute('aria-label', texts.join('; '));
    const start = Math.round(operations[0].start_s * 1e6);
    const button = isLeftOut(start) ? '' : textButton('Watch it', () => watchMoment(start));
    $('disorders').append(element('h3', {}, `Key ${key} `, button), canvas);
    charts.push({draw: () => drawDisorder(canvas, operations), move() {}});
  }
};

const drawDisorder = (canvas, operations) => {
  const [c, width, height] = prepareCanvas(canvas);
  const isNarrow = width < 500;
  const starts = operations.map(({start_s}) => start_s * 1e6);
  const ends = operations.map(({end_s}) => (end_s === null ? Infinity : end_s * 1e6));
  const [begin, end] = [Math.min(...starts), Math.max(...ends.filter(isFinite))];
  const margin = Math.max(end - begin, 1000) * 0.04;
  const time = end - begin + 2 * margin;
  // The clients are on the left of the bars, and the operations on the right.
  const [left, right] = [isNarrow ? 74 : 100, width - (isNarrow ? 130 : 190)];
  const x = t => left + ((Math.min(t, end + margin) - begin + margin) / time) * (right - left);
  setFont(c, 12.5);
  alignText(c, 'center', 'middle');
  c.fillStyle = colours.soft;
  c.strokeStyle = colours.line;
  c.lineWidth = 1;
  const step = axisStep(time / 1e6, isNarrow ? 2 : 5) * 1e6;
  const decimals = Math.max(0, Math.min(6, Math.ceil(6 - Math.log10(step))));
  for (let t = Math.ceil((begin - margin) / step) * step; t <= end + margin; t += step) {
    const lineX = Math.round(x(t)) + 0.5;
    drawLine(c, lineX, 0, lineX, height - 24);
    c.fillText(formatSeconds(t, decimals), x(t), height - 11);
  }
  c.textAlign = 'left';
  operations.forEach(({client, node, did, end_s}, row) => {
    const y = (row + 0.5) * ROW_HEIGHT;
    const from = x(starts[row]);
    const to = Math.max(x(ends[row]), from + 4);
    // The last operation is the one that fits in no order.
    const isLast = row === operations.length - 1;
    c.fillStyle = colours.soft;
    c.fillText(`${client} at ${node}`, 0, y, left - 8);
    c.fillStyle = isLast ? colours.cut : colours.delta;
    c.globalAlpha = end_s === null ? 0.45 : 1;
    c.fillRect(from, y - 7, to - from, 14);
    c.globalAlpha = 1;
    c.fillStyle = isLast ? colours.cut : colours.ink;
    c.fillText((isLast ? '\u2715 ' : '') + did, to + 7, y, width - to - 7);
  });
};
