// The reactions to buttons, lists and the mouse.

const option = (value, textContent, defaultSelected = false) =>
  element('option', {value, textContent, defaultSelected});

const setUpControls = () => {
  $('play').onclick = togglePlaying;
  $('back').onclick = () => stepEvent(-1);
  $('step').onclick = () => stepEvent(1);
  $('before').onclick = () => stepDecision(-1);
  $('next').onclick = () => stepDecision(1);
  $('clear').onclick = clearPicks;
  $('scrub').oninput = () => seek(($('scrub').value / 1000) * END);

  const speeds = [0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2, 5];
  const speedName = speed => (speed < 1 ? `1/${Math.round(1 / speed)}` : `${speed}\u00D7`);
  $('speed').append(...speeds.map(speed => option(speed, speedName(speed), speed === state.speed)));
  $('speed').onchange = () => {
    state.speed = Number($('speed').value);
  };

  const times = [5e5, 1e6, 2e6, 5e6];
  const counts = [30, 60, 120, 240];
  $('span').append(
    ...(hasColumns
      ? counts.map(count => option(count, `${count} events`, count === shownColumns))
      : times.map(time => option(time, `${time / 1e6} s`, time === shownTime))),
  );
  $('span').onchange = applyWindow;

  $('node').append(option(-1, 'any'), ...data.names.map((name, node) => option(node, name)));
  $('node').onchange = () => {
    const node = Number($('node').value);
    if (node >= 0) pickNode(node);
    else pick('', {node: -1});
  };
  $('value').onchange = applyTypedValue;
  $('value').oninput = () => {
    hasTypedValue = true;
    // A lone minus sign has no value either.
    if ($('value').value === '' && !$('value').validity.badInput) applyValue();
  };

  $('jump').append(
    option('', 'a moment\u2026'),
    ...listMoments().map(([t, name]) => option(t, name)),
  );
  $('jump').onchange = () => {
    if ($('jump').value !== '') jumpTo(Number($('jump').value));
  };
};

// Sets how much the diagram shows at once. In a talk, that is a shorter time.
const applyWindow = () => {
  if (hasColumns) shownColumns = Number($('span').value);
  else shownTime = isTalk ? 1e6 : Number($('span').value);
  update();
};

// Whether the reader has typed something into the Value field that the page does not show yet.
let hasTypedValue = false;
const applyTypedValue = () => {
  if (hasTypedValue) applyValue();
};
const applyValue = () => {
  const text = $('value').value;
  if (text === '') return clearItem();

  const item = Math.trunc(Number(text));
  pickItem(item);
  if (!arrivals.has(item)) return;
  pause();
  seek(startOf(item));
};

// Returns the beginning and the faults, each with a moment just before it.
const listMoments = () => {
  const before = (t, time) => Math.max(0, t - time);
  const moments = [[0, 'the start']];
  if (arrivals.size) moments.push([before(firstItemTime, 1000), `the first ${ITEM}`]);
  events.kind.forEach((kind, event) => {
    if (kind < KILL) return;
    const verb = kind === START ? 'restart' : EVENTS[kind];
    const {nodes} = nodeChanges[events.index[event]];
    if (nodes.length) moments.push([before(eventTimes[event], 1e5), `${verb} ${nameVictims(nodes)}`]);
  });
  cuts.forEach(({start, end, kind}, k) => {
    moments.push([before(start, 1e5), `partition ${k + 1}, ${kind}`]);
    if (end < Infinity) moments.push([before(end, 1e5), `heal ${k + 1}`]);
  });
  return moments.sort((a, b) => a[0] - b[0]);
};

// A click into the tree picks the nearest message or request, or else a node.
const setUpTree = () => {
  $('tree').addEventListener('click', event => {
    const [x, y] = pointerPosition(event, $('tree'));
    const distanceTo = (otherX, otherY) => Math.hypot(otherX - x, otherY - y);
    const distances = treeMarks.map(mark => distanceTo(mark.x, mark.y));
    const minimum = Math.min(...distances);
    if (minimum < 15) {
      pause();
      return pickMark(treeMarks[distances.indexOf(minimum)]);
    }
    const reach = Math.max(tree.radius * 1.4, 10);
    const node = positions.findIndex((_, node) => distanceTo(tree.x(node), tree.y(node)) < reach);
    if (node >= 0) pickNode(node);
    else clearPicks();
  });
};
const pickMark = ({message, request}) =>
  message >= 0 ? pickMessage(message) : pickRequest(request);

// In the diagram, dragging moves through time, and a click picks a message, a request or the node
// of a note. The mouse shows explanations.
const setUpDiagram = () => {
  const tip = $('lamporttip');
  const hideTip = () => {
    tip.style.display = 'none';
  };
  let drag = null;
  diagram.addEventListener('pointerleave', hideTip);
  diagram.addEventListener('pointerdown', event => {
    drag = {x: event.clientX, t: state.t, column: columnOf(state.cursor), hasMoved: false};
  });
  diagram.addEventListener('pointermove', event => {
    const [x, y] = pointerPosition(event, diagram);
    const mark = event.buttons ? null : markAt(x, y);
    if (mark) {
      tip.textContent = mark.hint ?? describeMark(mark);
      tip.style.display = 'block';
      const maximum = diagram.getBoundingClientRect().width - tip.offsetWidth;
      tip.style.left = Math.max(0, Math.min(maximum, x + 12)) + 'px';
      tip.style.top = Math.max(0, y - tip.offsetHeight - 10) + 'px';
    } else hideTip();
    if (!drag || !(event.buttons & 1)) return;
    const distance = event.clientX - drag.x;
    if (Math.abs(distance) > 4 && !drag.hasMoved) {
      drag.hasMoved = true;
      diagram.setPointerCapture(event.pointerId);
    }
    if (!drag.hasMoved) return;
    const part = distance / zoom / (plot.right - plot.left);
    if (!hasColumns) return seek(drag.t - part * shownTime);
    const column = Math.round(drag.column - part * plot.count);
    seekEvent(columns[Math.max(0, Math.min(columns.length - 1, column))]);
  });
  diagram.addEventListener('pointerup', event => {
    const hasMoved = drag?.hasMoved;
    drag = null;
    const mark = hasMoved ? null : markAt(...pointerPosition(event, diagram));
    if (!mark) return;
    pause();
    if (mark.note >= 0) {
      seek(notes[mark.note].t);
      pickNode(notes[mark.note].node);
    } else if (!mark.hint) pickMark(mark);
  });
};
const describeMark = ({message, request}) =>
  message >= 0
    ? `${nodeName(messages.src[message])} \u2192 ${nodeName(messages.dest[message])}: ${describeMessage(message)}`
    : describeRequest(request);

// Sets up the button that copies the command. If the browser forbids this, it selects the command.
const setUpCommand = command => {
  $('command').textContent = command;
  $('copy').onclick = async () => {
    let text = 'Copied';
    try {
      await navigator.clipboard.writeText(command);
    } catch {
      getSelection().selectAllChildren($('command'));
      text = 'Selected';
    }
    $('copy').textContent = text;
    setTimeout(() => {
      $('copy').textContent = 'Copy';
    }, 1500);
  };
};
