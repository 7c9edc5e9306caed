// Checks what the report says about nodes that are killed, and what they hold afterwards.

const hits = (fault, node) => fault.nodes?.includes(indexOf(node));
const isLoss = (step, node) => step.event === 'kill' && !step.journals && hits(step, node);
const hasLosses = () => truth.faults.some(it => it.event === 'kill' && !it.journals);

/** Returns the steps that show what a node holds: those since its last kill without a journal. */
const stepsOfLife = (node, t) => {
  const past = truth.steps.filter(it => it.t <= t);
  return past.slice(past.findLastIndex(it => isLoss(it, node)) + 1);
};

/** Returns how a node got each value in its present life. */
const gainsOfLife = (node, t) => {
  const gains = new Map();
  for (const step of stepsOfLife(node, t))
    for (const gain of step.gains ?? [])
      if (gain.node === node && !gains.has(gain.value)) gains.set(gain.value, {...gain, t: step.t});
  return gains;
};

/** Returns each return of a value to a node that had been killed with it, in the order of time. */
const findReturns = value => {
  const [holders, returns] = [new Map(), []];
  for (const step of truth.steps) {
    for (const node of holders.keys()) if (isLoss(step, node)) holders.set(node, false);
    for (const {node, carrier} of step.gains?.filter(it => it.value === value) ?? []) {
      if (holders.get(node) === false) returns.push([node, {t: step.t, carrier, isBack: true}]);
      holders.set(node, true);
    }
  }
  return returns;
};

/** Only its first read after a kill shows that a node has kept a value without a journal. */
const isKept = (node, value, t) => {
  const kill = truth.faults.findLast(it => it.t <= t && isLoss(it, node));
  const read = truth.setReads.find(it => it.node === node && it.t > kill?.t);
  return read?.t <= t && isInRead(read, value);
};

/** Returns the sentence with which a node's details begin after a fault. */
const wordLife = (node, t) => {
  const faults = truth.faults.filter(it => it.t <= t && hits(it, node));
  const [kill, start] = ['kill', 'start'].map(event => faults.findLast(it => it.event === event));
  const outage = outageAt(node, t);

  const journal = wordIf('a restart with a journal', start?.journals, ', with its journal');
  const restart =
    kill && start && outage !== 'down'
      ? `It was killed at ${inSeconds(kill.t)}, and restarted at ${inSeconds(start.t)}${journal}. `
      : '';
  const absence = outage && `It has been ${outage} since ${inSeconds(faults.at(-1).t)}. `;
  return restart + wordIf('an absent node', outage, absence);
};

/** Returns how full each node is drawn, from 0 to 1. */
const drawnFills = () => {
  const arcs = spyOn('tree', 'arc', drawNodes).filter(([, , , , end]) => end < 2 * Math.PI);
  return truth.nodes.map((_, node) => {
    const [, , , start = 0, end = 0] = arcs.find(([x, y]) => distanceTo(node, {x, y}) < 1) ?? [];
    return (1 - Math.cos((end - start) / 2)) / 2;
  });
};

/** The timeline has a bar from the start to the end of each kill and pause. */
const checkTimeline = () => {
  const {width} = $('overview').getBoundingClientRect();
  const timeAt = x => ((x - 7) / (Math.round(width) - 14)) * truth.end;
  const [starts, ends] = ['moveTo', 'lineTo'].map(it => spyOn('overview', it, drawOverview));
  const bars = starts.flatMap(([x, y], k) =>
    y === ends[k][1] ? [[x, ends[k][0]].map(timeAt).map(Math.round)] : [],
  );

  const spanOf = (fault, k) =>
    fault.nodes.map(node => {
      const next = truth.faults.slice(k + 1).find(it => hits(it, `n${node}`));
      return `${fault.t},${next?.t ?? truth.end}`;
    });
  const spans = truth.faults.flatMap((it, k) =>
    ['kill', 'pause'].includes(it.event) ? spanOf(it, k) : [],
  );
  expect('the outages on the timeline', bars.join(' '), [...new Set(spans)].join(' '));
};

/** Follows a node through a kill, with a value that it had before. */
const checkKill = kill => {
  const node = `n${kill.nodes[0]}`;
  const start = truth.faults.find(it => it.t >= kill.t && it.event === 'start' && hits(it, node));
  const read = truth.setReads.find(it => it.node === node && it.t > kill.t);
  const [value] = gainsOfLife(node, kill.t - 1).keys();
  const back = findReturns(value).find(([other, it]) => other === node && it.t > kill.t);

  const times = [kill.t - 1, kill.t, start?.t, read?.t, back?.[1].t - 1, back?.[1].t];
  for (const t of times.filter(it => it >= 0 && it <= truth.end)) {
    state.item = null;
    drawAt(t);
    checkNode(node, t);
    if (truth.isSet) checkFill(node, t);
    if (value !== undefined) checkPickedValue(value, truth.gains.get(value), t);
  }
};

const checkRestarts = () => {
  checkTimeline();
  const kills = truth.faults.filter(it => it.event === 'kill' && it.nodes.length);
  sample(kills, 3).forEach(checkKill);
};
