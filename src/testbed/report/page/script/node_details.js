// The details of a picked node, and those of a picked item.

const nodeDetails = node => {
  if (isForeign) return foreignNodeDetails(node);
  const {t} = state;
  const name = nodeName(node);
  const [count, total] = [upperBound(storeTimes[node], t), upperBound(firstTimes, t)];
  let role = `a leaf of ${nodeName(parentOf(node))}`;
  if (node === root) role = isStar ? 'the hub' : 'the root hub';
  else if (isHub(node)) role = 'a hub';
  const rows = neighbours[node].map(other => {
    const {end, acked, sent, received, isSuspect} = linkAt(linkBetween(node, other), t);
    const mark = element('span', {textContent: isSuspect ? 'suspect' : 'healthy'});
    if (isSuspect) [mark.style.color, mark.style.fontWeight] = ['var(--cut)', 600];
    const numbers = [end - acked, acked, sent, received].map(number => formatNumber(number));
    return [nodeName(other), ...numbers, ...(isHubcast ? [mark] : [])];
  });
  const source = hasNodeLogs
    ? `They are derived from the messages, and the suspects are from ${name}\u2019s log.`
    : 'They are derived from the messages.';
  const meaning = hasNodeLogs
    ? 'no reply came in time'
    : 'a probe was sent, and no new ack has arrived since';
  const suspects = isHubcast
    ? ` suspect: ${meaning}, so the neighbour receives nothing but probes.`
    : '';
  const holdings = showsReads
    ? `By ${formatSeconds(t)} it has received ${formatNumber(count)} of ${plural(total, ITEM)}.`
    : `At ${formatSeconds(t)} it holds ${formatNumber(count)} of ${plural(total, ITEM)}.`;
  const columns = ['to', 'unacked', 'acked', 'sent', 'received', ...(isHubcast ? ['state'] : [])];
  const explanation = paragraph(
    `unacked: the ${ITEMS} without an ack. acked and sent: offsets in the stream to the neighbour. received: the neighbour\u2019s stream has arrived below this offset.${suspects}`,
  );
  explanation.style.marginTop = '8px';
  return [
    pickedHeading(`Node ${name}, ${role}`),
    paragraph(`${holdings} These are its links at that time. ${source}${describeLastRead(node)}`),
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
    paragraph(text + describeLastRead(node)),
  ];
};

/** @type {(node: number) => string} A sentence that starts with a space, or nothing. */
const describeLastRead = node => {
  const read = readAt(node, state.t);
  return read
    ? ` Its last read, at ${formatSeconds(read.t)}, showed ${plural(read.shown, ITEM)} of the ${formatNumber(read.of)} that clients had sent before.`
    : '';
};

// Lists when each node received an item, and from which node.
const itemDetails = item => {
  const own = arrivals.get(item);
  if (!own) {
    const reason = data.has_all_lines ? '' : ' (see what it left out, above)';
    return [pickedHeading(`${capitalize(ITEM)} ${item}`), paragraph(`This page has no such ${ITEM}${reason}.`)]; // prettier-ignore
  }
  const [origin, start] = own[0];
  const name = nodeName(origin);
  const rows = own.map(([node, t, message]) => {
    let source = isNumbered ? 'created here, or first seen here' : 'its client';
    if (message >= 0) {
      const text = `${kindName(message)} from ${nodeName(messages.src[message])}`;
      source = textButton(text, () => pickMessage(message));
    }
    return ['+' + formatMillis(t - start), nodeName(node), source];
  });
  const table = scrollingTable('spread', ['after', 'node', 'source'], rows);
  own.forEach(([, t], k) => table.querySelectorAll('tbody tr')[k].classList.toggle('later', t > state.t)); // prettier-ignore
  const beginning = isNumbered
    ? `${itemText(item)}. First seen at ${name} at ${formatSeconds(start)}.`
    : `A client sent it to ${name} at ${formatSeconds(start)}.`;
  const nodes =
    (own.length === serverCount ? 'all ' : `${own.length} of `) + plural(serverCount, 'node');
  const time = own.length > 1 ? ` after ${formatMillis(own.at(-1)[1] - start)}` : '';
  const spread = data.has_unseen_arrivals
    ? 'The testbed can read only some of the messages, so the table may lack arrivals.'
    : `It is on ${nodes}${time}.`;
  const measured = isNumbered ? undefined : latencies.find(each => each.item === item);
  const latency = measured
    ? ` Its stable latency for clients is ${formatMillis(measured.latency)}.`
    : '';
  return [
    pickedHeading(`${capitalize(ITEM)} ${item}`, seekButton('go to its start', start)),
    paragraph(`${beginning} ${spread}${latency}`),
    table,
  ];
};
