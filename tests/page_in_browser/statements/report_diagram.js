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

const nodeOfLane = y => truth.nodes.findLast((_, node) => plot.y(node) <= y);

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

const checkDiagram = () => {
  checkLines();
  checkSuspicions();
  checkSlots();
  checkBars();

  const visible = truth.notes.filter(it => it.t >= plot.begin && it.t <= plot.end);
  expect('the events in view', $('noteshead').textContent, `Events in view: ${visible.length}`);
};
