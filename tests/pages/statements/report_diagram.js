// Checks the space-time diagram, as it was last drawn.

const checkLines = () => {
  const marks = diagramMarks.filter(it => !it.hint);
  for (const mark of sample(marks, 20, it => it.isDropped)) {
    const message = truth.sent[mark.message] ?? truth.asked[mark.request];
    const {t, src, dest, fates} = message;
    const isRequest = isClientName(src);
    const lanes = [isRequest ? dest : src, dest].map(name => plot.y(indexOf(name)));
    expect('the lanes of a mark', [mark.y1, mark.y2], lanes);
    const tip = isRequest ? wordRequest(message) : `${src} → ${dest}: ${wordMessage(message)}`;
    expect('the tip of a mark', describeMark(mark), tip);

    if (fates.length !== 1) continue;
    expect('a cross in the diagram', mark.isDropped, fates[0].event === 'drop');
    if (!hasColumns && !mark.isDropped)
      expect('the times of a line', [mark.x1, mark.x2], [t, fates[0].t].map(plot.x));
  }
};

const nodeOfLane = y => truth.nodes.find((_, node) => Math.abs(plot.y(node) - y) < plot.pitch / 2);

/** The number on a bar is the size of its batch, whose sentence has been checked. */
const checkBars = () => {
  for (const [count, x, y] of spyOn('lamport', 'fillText', drawBatches)) {
    const bar = diagramMarks.find(it => it.hint && it.y1 === y - 0.5 && (it.x1 + it.x2) / 2 === x);
    expect('the number on a bar', count, numbersIn(bar.hint.split(': ')[1])[0]);

    const batch = findBatches(nodeOfLane(y), true).find(it => plot.x(it.end) === bar.x2);
    if (!hasColumns) expect('the start of a bar', bar.x1, plot.x(batch.start));
  }
};

const checkSuspicions = () => {
  for (const {hint, x1, y1} of diagramMarks.filter(it => it.hint?.includes(' suspects '))) {
    const src = nodeOfLane(y1);
    const wordAt = ({t}) =>
      `${src} suspects ${listed(peersOf(src).filter(dest => isSuspected({src, dest}, t)))}`;
    const recorded = truth.logs.filter(it => it.node === src && plot.x(it.t) === x1).map(wordAt);
    if (!hasColumns) expect('whom a node suspects', hint, recorded[0]);
  }
};

/** A delta of the hub announces the next slot, and the time between the later ones. */
const checkSlots = () => {
  const slotsOf = ({t, body: {next, every}}) =>
    [0, 1, 2, 3].map(k => t + (next + k * Math.max(1, every)) * 1000);
  for (const {hint} of sample(
    diagramMarks.filter(it => it.hint?.startsWith('A slot')),
    2,
  )) {
    const deltas = truth.sent.filter(it => hint.includes(` ${it.src}:`) && it.body.every >= 0);
    const isAnnounced = deltas.flatMap(slotsOf).some(t => hint.endsWith(`by ${inSeconds(t)}`));
    expect('a slot that no delta announced', isAnnounced || hint, true);
  }
};

/** The present crosses the band of each node that is down or paused, and a partition's shade. */
const checkBands = () => {
  const now = plot.x(state.t);
  const [starts, ends] = ['moveTo', 'lineTo'].map(it => spyOn('lamport', it, drawAbsences));
  const crossed = starts.filter(([x], k) => x <= now && now < ends[k][0]);
  const absent = truth.nodes.filter(node => outageAt(node, state.t));
  expect('the outages in the diagram', crossed.map(([, y]) => nodeOfLane(y)).sort(), absent.sort());

  const shades = spyOn('lamport', 'fillRect', () => shadeCuts(plot.c, t => t, 0, 9, 0, Infinity));
  const isShaded = shades.some(
    ([t, , length]) => length > 1 && t <= state.t && state.t < t + length,
  );
  expect('the shade of a partition', isShaded, Boolean(partitionAt(state.t)));
};

const checkDiagram = () => {
  if (!hasColumns && state.t < truth.end) checkBands();
  checkLines();
  checkSuspicions();
  checkSlots();
  checkBars();

  const visible = truth.notes.filter(it => it.t >= plot.begin && it.t <= plot.end);
  expect('the events in view', $('noteshead').textContent, `Events in view: ${visible.length}`);
  const times = visible.slice(0, 6).map(it => inSeconds(it.t));
  expect('the times of the events in view', textsOf($('notes').querySelectorAll('.num')), times);
};
