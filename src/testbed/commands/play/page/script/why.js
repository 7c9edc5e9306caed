// Answers "why?" for the time on screen, and shows a message's wire format.

/**
 * What became of the attempts to reach a node.
 * @type {(messages: Message[], node: number, what: string) => string}
 */
const describeAttempts = (messages, node, what) => {
  const last = messages.at(-1);
  if (!last) return `No node has sent ${what} to n${node} yet.`;
  const senders = [...new Set(messages.map(each => nameOf(each.from)))];
  const count =
    messages.length === 1 ? 'once, at' : `${messages.length} times so far, most recently at`;
  const dropped = messages.filter(each => isDropped(each) && isSettled(each)).length;
  let fate = isQueued(last) ? `is queued until n${node} has restarted` : 'is still in flight';
  if (isSettled(last))
    fate = isDropped(last)
      ? `did not arrive: ${describeDropReason(last)}`
      : `arrived at ${seconds(last.end)}`;
  const earlier = dropped - Number(isDropped(last) && isSettled(last));
  return (
    `${listOf(senders)} sent ${what} to n${node} ${count} ${seconds(last.sent)}. ` +
    `That message ${fate}.` +
    (earlier ? ` ${plural(earlier, 'earlier one')} ${earlier === 1 ? 'was' : 'were'} dropped.` : '')
  );
};

/** The faults that keep values from spreading at the time on screen, each as a sentence. */
const describeFaults = () =>
  allNodes().flatMap(node => {
    const name = node === 0 && hasHub() ? 'The hub, n0,' : `n${node}`;
    if (isDown(node)) return [`${name} has been down since ${seconds(lastKill(node))}.`];
    return isCutOff(node) ? [`${name} is cut off.`] : [];
  });

/** @type {(value: number) => number[]} The running nodes that do not have a value. */
const findMissing = value => runningNodes().filter(node => !valuesOf(node).values.includes(value));

/** @type {(node: number, value: number) => Moment | undefined} The last kill that erased it. */
const findLoss = (node, value) =>
  run.values[node].findLast(
    (each, index, all) => each.isKill && hasHappened(each) && all[index - 1].values.includes(value),
  );

/** @type {(value: number) => string} */
const explainValue = value => {
  const missing = findMissing(value);
  if (!missing.length) {
    const running = runningNodes();
    const times = running.map(node => firstHad(node, value) ?? 0);
    const last = Math.max(...times);
    return running.length
      ? `Every running node has ${value}. ` +
          `It reached n${running[times.indexOf(last)]} last, at ${seconds(last)}.`
      : 'All nodes are down.';
  }
  const [reasons, unsent] = /** @type {string[][]} */ ([[], []]);
  for (const node of missing) {
    const loss = findLoss(node, value);
    const attempts = sentMessages().filter(
      each =>
        each.to === node &&
        isSent(each) &&
        each.payload.includes(value) &&
        (!loss || each.end > loss.t),
    );
    if (loss) reasons.push(`n${node} lost it when it was killed at ${seconds(loss.t)}.`);
    if (attempts.length) reasons.push(describeAttempts(attempts, node, 'it'));
    else if (!loss) unsent.push(`n${node}`);
  }
  if (unsent.length) reasons.push(`No message has carried it to ${listOf(unsent)} yet.`);
  const holders = allNodes().filter(node => hasStreams() && findUnsent(node).includes(value));
  const isLog = isHubcast && run.workload === 'kafka';
  return [
    `${value} is missing from ${listOf(missing.map(nameOf))}.`,
    ...(isLog ? ['A node has a message only once it knows that it is committed.'] : []),
    ...describeFaults(),
    ...reasons,
    ...holders.map(node => `n${node} is holding it for its next batch.`),
  ].join(' ');
};

/** The messages so far that carry anything. */
const sentUpdates = () => sentMessages().filter(each => isSent(each) && each.payload.length);

/** @type {(update: Message) => Message[]} It, and the later ones on its link that repeat it. */
const listAttempts = ({id, from, to, payload}) =>
  sentUpdates().filter(
    each =>
      each.id >= id &&
      each.from === from &&
      each.to === to &&
      payload.every(item => each.payload.includes(item)),
  );

/**
 * The dropped update that best explains a node's wrong sum: one since that sum was last right, and if
 * possible one for this node, that no repetition has made up for.
 * @type {(node: number) => Message | undefined}
 */
const findLostUpdate = node => {
  /** @type {(snapshot: Snapshot) => boolean} */
  const isRight = each => hasHappened(each) && (each.values[0] ?? 0) === expectedSum(asOf(each.t));
  const since = run.values[node].findLast(isRight)?.t ?? -1;
  const drops = sentUpdates().filter(
    each => isDropped(each) && isSettled(each) && each.end >= since,
  );

  /** @type {(update: Message) => boolean} */
  const isMissing = update =>
    !listAttempts(update).some(each => !isDropped(each) && isSettled(each));
  const own = drops.filter(each => each.to === node);
  return own.find(isMissing) ?? drops.find(isMissing) ?? own[0];
};

/** @type {(node: number) => string} */
const explainSum = node => {
  const since =
    run.requests.findLast(each => each.kind === 'add' && hasHappened(each.confirmed))?.t ?? 0;
  const latest = sentUpdates().filter(each => each.to === node && each.sent >= since);
  const lost = findLostUpdate(node);
  const killed = lastKill(node) < 0 ? '' : ` It was killed at ${seconds(lastKill(node))}.`;
  return [
    `n${node} has ${valuesOf(node).values[0] ?? 0} instead of ${expectedSum()}.${killed}`,
    ...describeFaults(),
    ...(lost && !latest.includes(lost)
      ? [describeAttempts(listAttempts(lost), lost.to, 'an update')]
      : []),
    `The last increment was at ${seconds(since)}.`,
    describeAttempts(latest, node, 'an update'),
  ].join(' ');
};

/** @type {(request: ClientRequest) => string} */
const explainTxn = ({node, t: at, txn, confirmed}) =>
  `A client sent it to n${node} at ${seconds(at)}. ` +
  (confirmed && hasHappened(confirmed)
    ? `n${node} replied at ${seconds(confirmed.t)}: ${describeTxn(txn, true)}.`
    : `n${node} has not replied yet.`);

/**
 * The server explains how a run turned out. That answers the question only if the page shows the
 * end of the run and nothing is pending; otherwise the page describes the events so far.
 * @type {(item: string) => Promise<string>}
 */
const explain = async item => {
  const number = toInteger(item.replace(/^(n|T|0\/)/, ''));
  const soFar = isTxn()
    ? explainTxn(run.requests[number])
    : isCounter()
      ? explainSum(number)
      : explainValue(number);
  const missing = isTxn() ? [] : isCounter() ? [number] : findMissing(number);
  /** @type {(node: number) => boolean} */
  const isPending = node =>
    isHubcast ||
    hasCutLink(node) ||
    run.messages.some(each => each.to === node && each.payload.length && !isSettled(each));
  if ((!isAtEnd() && !isFollowing) || missing.some(isPending)) return soFar;
  const faults = missing.length ? describeFaults() : [];
  /** @type {string | undefined} */
  const text = DATA.whys ? DATA.whys[item] : (await post(`why/${item}`, story.text)).text;
  return (
    text?.replace(/\.?(?=\n\n|$)/, end => (faults.length ? `. ${faults.join(' ')}` : end)) ?? soFar
  );
};

/** Counts what the details have shown, so that a slow answer cannot replace a newer one. */
let detailsShown = 0;
const closeDetails = () => {
  detailsShown++;
  $('details').hidden = true;
};

/** @type {(title: string, text: string, message?: Message) => void} */
const showDetails = (title, text, message) => {
  detailsShown++;
  setText($('subject'), title);
  setText($('answer'), text);
  setText(
    $('wire'),
    message
      ? toJson(
          {src: nameOf(message.from), dest: nameOf(message.to), body: message.body},
          1,
        ).replace(/\n */g, ' ')
      : '',
  );
  setText($('fields'), message ? explainLabel(message) : '');
  $('mishaps').hidden = !message || !canDisturb(message) || !isSent(message) || isSettled(message);
  for (const [id, action] of Object.entries({drop, delay, duplicate}))
    $(id).onclick = () => message && action(message);
  $('details').hidden = false;
  // If the panel does not fit, its top counts.
  for (const id of ['details', 'subject']) $(id).scrollIntoView({block: 'nearest'});
};

/** @type {(message: Message) => void} */
const inspect = message =>
  showDetails(
    `Message sent at ${seconds(message.sent)}`,
    describeSending(message) + describeMishap(message),
    message,
  );

/** @type {(item: string) => Promise<void>} */
const showWhy = async item => {
  const title = `${item.replace('0/', '')} at ${seconds(t)}`;
  const answer = explain(item);
  showDetails(title, 'Reading from the nodes\u2026');
  const shown = detailsShown;
  const text = await answer;
  if (shown !== detailsShown) return;
  // The server's evidence follows its conclusion after a blank line.
  const [conclusion, ...evidence] = text.split('\n\n');
  showDetails(title, conclusion);
  setText($('wire'), evidence.join('\n\n'));
};
