// Checks the steps of the replay, and the details of messages and requests.

const isOnStream = ({body}) => truth.design !== 'other' && body.offset >= 0;

const kindOfMessage = ({body, repeats}) => {
  if (!isOnStream({body})) return body.type;
  if (body.type === 'sync') return 'digest';
  if (body.type === 'ack' && body.missing) return 'gap report';
  if (!body.values?.length) return body.yours === 0 ? 'hello' : 'ack';
  return repeats === body.values.length ? 'retransmission' : 'delta';
};

/** Acks and hellos share a name in the counts and the charts. */
const nameAcks = () => {
  const mayHaveHellos = truth.isTruncated || truth.sent.some(it => kindOfMessage(it) === 'hello');
  return `standalone ack${truth.design === 'star' && mayHaveHellos ? ' or hello' : ''}`;
};

const wordMessage = message => {
  const {values, probe, type} = message.body;
  const kind = kindOfMessage(message);
  const name =
    wordIf('a retransmission', kind === 'retransmission', kind) ||
    wordIf('a hello', kind === 'hello', kind) ||
    wordIf('a digest', kind === 'digest', kind) ||
    wordIf('a gap report', kind === 'gap report', kind) ||
    kind;
  const items =
    isOnStream(message) && values?.length ? ` with ${counted(values.length, ITEM)}` : '';
  return name + items + wordIf('a probe', probe && type !== 'sync', ' (probe)');
};

const wordDrop = ({t, why, message: {dest}}) => {
  const full = outage => `${dest} is ${outage}, and ten messages wait for it already`;
  return (
    wordIf('a random drop', why === 'loss', 'the network loses it') ||
    wordIf('a drop at a cut', why === 'partition', 'the link is cut') ||
    wordIf('a drop at a paused node', outageAt(dest, t) === 'paused', full('paused')) ||
    wordIf('a drop at a dead node', why === 'down', full('down'))
  );
};

const wordWait = ({wire, message: {t, dest}}, lead) =>
  wordIf('a wait', wire >= 0 && outageAt(dest, t + wire), `${lead} waited until ${dest} was back`);

const wordFault = ({event, kind, nodes}) => {
  if (!nodes)
    return wordIf('a heal', event === 'heal', 'all cuts end') || `a partition begins: ${kind}`;

  const [one, several] =
    wordIf('a kill', event === 'kill', ['crashes', 'crash']) ||
    wordIf('a restart', event === 'start', ['restarts', 'restart']) ||
    wordIf('a pause', event === 'pause', ['is paused', 'are paused']) ||
    wordIf('a resumption', event === 'resume', ['resumes', 'resume']);
  const names =
    wordIf('a fault of all nodes', nodes.length === truth.nodes.length, 'all nodes') ||
    (nodes.length > 4 ? `${nodes.length} nodes` : namesOf(nodes).join(', ') || 'no node');
  return `${names} ${nodes.length > 1 ? several : one}`;
};

const sizeOfRead = ({reply}) => (truth.isSet ? reply?.body.count : undefined);

const wordRequest = request => {
  const [value] = valuesIn(request);
  const what = value >= 0 ? `the value ${value}` : `a request: ${request.body.type}`;
  return `${request.src} sends ${request.dest} ${what}`;
};

const wordReply = request => {
  const {src, dest, body} = request.reply;
  const code = wordIf('an error code', body.code >= 0, ` ${body.code}`);
  const size = wordIf(
    'the size of a read',
    sizeOfRead(request) >= 0,
    `, ${counted(body.count, 'value')}`,
  );
  const late = wordIf('a late reply', request.gaveUp, ', too late');
  const isSum = results.workload.endsWith('counter') && body.type === 'read_ok';
  const sum = wordIf('a sum', isSum, `, the sum ${body.value}`);
  return `${src} replies to ${dest}: ${body.type}${code}${sum}${size}${late}`;
};

const wordStep = step => {
  const {event, message} = step;
  if (!message) return wordFault(step);
  if (event === 'request') return wordRequest(message);
  if (event === 'reply') return wordReply(message);

  const {src, dest} = message;
  const what = wordMessage(message).replace(/^[aeiou]?/, it => (it ? `an ${it}` : 'a '));
  if (event === 'send') return `${src} sends ${dest} ${what}`;
  if (event === 'drop') return `${dest} does not receive ${what} from ${src}: ${wordDrop(step)}`;
  return `${dest} receives ${what} from ${src}${wordWait(step, ', which')}`;
};

const wordFate = ({t, dest, fates}) => {
  const [arrival, drop] = ['recv', 'drop'].map(event => fates.find(it => it.event === event));
  if (arrival)
    return `Received at ${inSeconds(arrival.t)}, after ${inMillis(arrival.t - t)}${wordWait(arrival, ': it')}.`;
  if (drop) return `${dest} does not receive it: ${wordDrop(drop)} (at ${inSeconds(drop.t)}).`;
  return wordIf('a message without a fate', true, 'Still in flight where this report ends.');
};

/** Returns the numbers and the nodes that the explanation of each field of a segment must name. */
const namedByFields = ({src, dest, body, repeats}) => {
  const {offset, values = [], ack, peer, yours} = body;
  const type =
    repeats === values.length
      ? repeats && [src]
      : values.length && [values.length - repeats, ...(repeats ? [repeats, src] : [])];
  if (truth.design === 'star')
    return {
      type: type || [],
      offset: truth.hasKills ? [src, dest, offset] : [dest, offset, src],
      ack: yours ? [src, ack, dest] : [dest],
      incarnation: [src, dest],
      yours: yours ? [dest] : [0, dest],
    };

  return {
    type: type || [],
    offset: [src, dest, ...(values.length ? new Set([offset, offset + values.length - 1]) : [])],
    peer: peer ? [dest, src, dest] : [0, src, dest],
    waited: [2 ** 32],
    ts: [src, dest, src],
    group: [src],
    watch: [src, dest, src],
    missing: [dest, dest],
    next: values.length ? [src] : [],
    ...Object.fromEntries(['ack', 'echo', 'end'].map(name => [name, [dest]])),
    ...Object.fromEntries(['epoch', 'need', 'probe', 'joined'].map(name => [name, [src]])),
    ...Object.fromEntries(['unreached', 'adopted'].map(name => [name, [src]])),
    ...{una: [dest, src], end: [src, dest]},
  };
};

const checkFields = (message, list) => {
  const {src, dest, body} = message;
  const fields = Object.entries({
    src,
    dest,
    ...body,
    ...(body.values && {values: [body.values.length]}),
  });
  const show = value => (Array.isArray(value) ? JSON.stringify(value) : value);
  expect(
    'the fields of a message',
    textsOf(list.querySelectorAll('dt')),
    fields.map(([name, value]) => `${name}: ${show(value)}`),
  );

  const explanations = textsOf(list.querySelectorAll('dd'));
  const named = namedByFields(message);
  expect(
    'what the explanation of a field names',
    explanations.map(text => text && (text.match(/\bn?\d+\b|undefined/g) ?? []).join()),
    fields.map(([name]) => (named[name] ?? []).join()),
  );
  expect('a field without an explanation', explanations.indexOf(''), -1);
  expect('a link outside the tree', explanations[1].includes('not a'), !truth.isOnTree(message));

  const all = explanations.join();
  const hasAck = truth.design === 'full' || (body.ack > 0 && body.yours > 0);
  const isPiggybacked = body.values?.length > 0 && hasAck;
  expect('a piggybacked ack', all.includes('piggybacked'), isPiggybacked);
  expect(
    'the kind in an explanation',
    /delta|retransmission|ack|gap|hello/.exec(explanations[2])[0],
    kindOfMessage(message).split(' ')[0],
  );
};

const checkMessage = ([i, message]) => {
  const {t, id, src, dest, body} = message;
  const parts = messageDetails(i);
  const find = selector => parts.find(part => part.matches(selector));

  const title = parts[0].firstChild.textContent.toLowerCase();
  expect('the title of a message', title, `${kindOfMessage(message)} ${src} → ${dest}`);
  const fate = `Sent at ${inSeconds(t)}. ${wordFate(message)} Number ${id} in messages.jsonl.`;
  expect('the fate of a message', parts[1].textContent, fate);
  expect('where the button of a message leads', followButtons(parts[0]), [t]);
  expect('the JSON of a message', JSON.parse(find('pre').textContent), {src, dest, body});

  if (body.type === 'sync')
    expect('whose digest it is', parts[3].textContent.match(/n\d+/g), [src, dest, src]);
  else if (isOnStream(message)) checkFields(message, find('dl'));

  if (!truth.isSet || !valuesIn(message).length || lacksCarriers()) return;
  const chips = textsOf(find('.chips').querySelectorAll('[aria-label]')).map(Number);
  expect('the values of a message', chips, valuesIn(message).slice(0, 40));
};

const checkRequest = ([i, request]) => {
  const {t, src, dest, body, reply, gaveUp} = request;
  const parts = requestDetails(i);

  const size = sizeOfRead(request) >= 0 ? ` with ${counted(reply.body.count, 'value')}` : '';
  const outcome =
    wordIf('no reply', !reply, 'This report has no reply with its msg_id as in_reply_to.') ||
    `The reply came after ${inMillis(reply.t - t)}${size}.`;
  const timeout = wordIf('a timeout', gaveUp, ` The client gave up at ${inSeconds(gaveUp)}.`);
  expect('the outcome of a request', textsOf([parts[0].firstChild, parts[1]]), [
    `Client ${src}: ${body.type}`,
    `Sent at ${inSeconds(t)}. ${outcome}${timeout}`,
  ]);

  const fields = parts.find(part => part.matches('dl')).querySelectorAll('dt');
  const shown = textsOf(fields).map(text => text.split(': ')[1]);
  const recorded = [src, dest, body.type, body.msg_id, ...valuesIn(request)];
  expect('the fields of a request', shown, recorded.map(String));

  const [asked, replied] = parts[2].textContent.split('\n');
  expect('the JSON of a request', JSON.parse(asked), {src, dest, body});
  if (reply?.body.count >= 0)
    expect(
      'a shortened reply',
      replied.match(/(\d+) items?, not shown/)?.[1],
      `${reply.body.count}`,
    );
  else expect('the JSON of a reply', replied && JSON.parse(replied).body, reply?.body);
};

const checkResumptions = () => {
  for (const {t, nodes} of truth.faults.filter(it => it.event === 'resume'))
    for (const node of nodes) {
      const own = truth.faults.filter(it => it.nodes?.includes(node));
      const index = own.findLastIndex(it => it.t === t && it.event === 'resume');
      expect('what a node resumes from', own[index - 1].event, 'pause');
    }
};

const checkMessages = () => {
  expect(
    'a step',
    events.t.map((t, k) => `${t} ${describeEvent(k)}`),
    truth.steps.map(step => `${step.t} ${wordStep(step)}`),
  );
  checkResumptions();

  const sortOfMessage = ([, it]) =>
    [
      kindOfMessage(it),
      !it.repeats,
      !it.body.yours,
      it.fates.map(({why, wire}) => why ?? wire >= 0),
    ].join();
  sample([...truth.sent.entries()], 8, sortOfMessage).forEach(checkMessage);

  const sortOfRequest = ([, it]) => [it.body.type, it.reply?.body.type, !it.gaveUp].join();
  sample([...truth.asked.entries()], 5, sortOfRequest).forEach(checkRequest);
};
