// The details of a picked node, and those of a picked item.

const nodeDetails = node => {
  if (isForeign) return foreignNodeDetails(node);
  const {t} = state;
  const name = nodeName(node);
  const [count, total] = [countHeld(node, t), upperBound(addTimes, t)];
  let role = `a leaf of ${nodeName(parentOf(node))}`;
  if (node === root) role = isStar ? 'the hub' : 'the root hub';
  else if (isHub(node)) role = 'a hub';
  const rows = neighbours[node].map(other => {
    const {end, acked, sent, received, isSuspect} = linkAt(linkBetween(node, other), t);
    const mark = element('span', {textContent: isSuspect ? 'suspect' : 'healthy'});
    if (isSuspect) [mark.style.color, mark.style.fontWeight] = ['var(--cut)', 600];
    const numbers = [end - acked, acked, sent, ...(hasQueues ? [received] : [])];
    return [nodeName(other), ...numbers.map(number => formatNumber(number)), ...(hasNodeLogs ? [mark] : [])];
  });
  const holdings = showsReads
    ? `These are its links at ${formatSeconds(t)}.`
    : `At ${formatSeconds(t)} it holds ${formatNumber(count)} of ${plural(total, ITEM)}. These are its links.`;
  const columns = ['to', 'unacked', 'acked', 'sent'];
  const explanation = paragraph(
    `unacked: the ${ITEMS} ${hasQueues ? 'queued or ' : ''}sent, without an ack. acked and sent: offsets in the stream to the neighbour.`,
  );
  const addColumn = (title, meaning) => {
    columns.push(title);
    explanation.append(` ${title}: ${meaning}.`);
  };
  if (hasQueues) addColumn('received', 'the neighbour\u2019s stream has arrived below this offset');
  if (hasNodeLogs) addColumn('state', `suspect if ${name} has logged that no reply came in time`);
  explanation.style.marginTop = '8px';
  return [
    pickedHeading(hasTree ? `Node ${name}, ${role}` : `Node ${name}`),
    paragraph(describeLife(node) + holdings + describeLastRead(node)),
    scrollingTable('links', columns, rows),
    explanation,
  ];
};

// Describes a node of another program: its messages, and the result of its last read.
const foreignNodeDetails = node => {
  const {t} = state;
  const countUntil = (ends, times) => ends.filter((end, i) => end === node && times[i] <= t).length;
  const sent = countUntil(messages.src, sendTimes);
  const received = flights.filter(
    ([i, arrival, fate]) => messages.dest[i] === node && fate === RECEIVED && arrival <= t,
  ).length;
  const text = `Until ${formatSeconds(t)} it has sent ${plural(sent, 'message')} to other nodes and services, and received ${formatNumber(received)}.`;
  return [
    pickedHeading((isService(node) ? 'Service ' : 'Node ') + nodeName(node)),
    paragraph(describeLife(node) + text + describeLastRead(node)),
  ];
};

/** @type {(node: number) => string} Its last restart and its present absence, each with a space after it. */
const describeLife = node => {
  const absence = absenceAt(node, state.t);
  const kill = absences[node].findLast(({isDown, start}) => isDown && start <= state.t);

  let text = '';
  if (kill && kill !== absence) {
    const journal = kill.hasJournals ? ', with its journal' : '';
    text += `It was killed at ${formatSeconds(kill.start)}, and restarted at ${formatSeconds(kill.end)}${journal}. `;
  }
  if (absence) text += `It has been ${nameAbsence(absence)} since ${formatSeconds(absence.start)}. `;
  return text;
};

/** @type {(node: number) => string} A sentence that starts with a space, or nothing. */
const describeLastRead = node => {
  const read = readAt(node, state.t);
  return read
    ? ` Its last read, at ${formatSeconds(read.t)}, showed ${plural(read.shown, ITEM)}. Clients had added ${formatNumber(read.of)} by then.`
    : '';
};

const NO_TRACE = 'This report has no trace of it';
const describeAbsentItem = () =>
  data.has_all_lines ? `This page has no such ${ITEM}` : `The replay ends before any such ${ITEM}`;

// Returns a paragraph that says why the report has no trace of an item, or nothing if it has one.
const explainMissingTrace = item => {
  if (stories.has(itemText(item))) return [];
  let reason = isNumbered ? 'it traces only what went wrong' : `it traces failed and stable ${ITEMS}, the slowest first, as many as fit`;
  if (data.has_ended_early) reason = 'the run ended before it was checked';
  const note = paragraph(`${NO_TRACE}: ${reason}.`);
  if (!isNumbered) note.append(' To get one, run ', element('code', {}, `${data.trace_command} ${item}`));
  return [note];
};

// Lists when each node received an item, and from which node.
const itemDetails = item => {
  const own = arrivals.get(item);
  if (!own) {
    const heading = pickedHeading(`${capitalize(ITEM)} ${item}`);
    const note = paragraph(`${describeAbsentItem()}.`);
    return [heading, note, ...(data.has_all_lines ? [] : explainMissingTrace(item))];
  }
  const [start, count, request] = [startOf(item), countNodes(own), addRequests.get(item)];
  const all = [...own, ...listReturns(item)];
  const rows = all.map(([node, t, message], k) => {
    const again = k < own.length ? '' : ', after a restart';
    let source = isNumbered ? 'created here, or first seen here' : 'its client';
    if (again) source = 'seen here' + again;
    if (message >= 0) {
      const text = `${kindName(message)} from ${nodeName(messages.src[message])}${again}`;
      source = textButton(text, () => pickMessage(message));
    }
    return ['+' + formatMillis(t - start), nodeName(node), source];
  });
  const table = scrollingTable('spread', ['after', 'node', 'source'], rows);
  all.forEach(([, t], k) => table.querySelectorAll('tbody tr')[k].classList.toggle('later', t > state.t)); // prettier-ignore
  const beginning =
    request === undefined
      ? `${itemText(item)}. First seen at ${nodeName(own[0][0])} at ${formatSeconds(start)}.`
      : `A client sent it to ${nodeName(requests.node[request])} at ${formatSeconds(start)}.`;
  const nodes = (count === nodeCount ? 'all ' : `${count} of `) + plural(nodeCount, 'node');
  const time = count > 1 ? ` in ${formatMillis(own.findLast(([node]) => !isService(node))[1] - start)}` : '';
  const spread = lacksArrivals
    ? `The report cannot tell which ${ITEMS} some messages carry, so the table may lack arrivals.`
    : `It reached ${nodes}${time}${data.has_all_lines ? '' : ', as far as this report goes'}.`;
  const lacking = finalReads.flatMap((read, node) => (read.has(item) ? [] : [node]));
  const final = lacking.length ? ` It is not in the final read of ${listNodes(lacking)}.` : '';
  const measured = isNumbered ? undefined : latencies.find(each => each.item === item);
  let latency = measured
    ? ` Its stable latency lasts until the last read that missed it: ${formatMillis(measured.latency)}.`
    : '';
  if (measured && own.at(-1)[1] > findEndOfLoad())
    latency += ` Regular reads ended at ${formatSeconds(findEndOfLoad(), 1)}, while it was still spreading.`;
  return [
    pickedHeading(`${capitalize(ITEM)} ${item}`, seekButton('go to its start', start)),
    paragraph(`${beginning} ${spread}${final}${latency}`),
    ...explainMissingTrace(item),
    table,
  ];
};
