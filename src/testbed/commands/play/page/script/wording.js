// Turns messages into short labels and plain sentences.

/** @type {(text: string, length: number) => string} */
const clip = (text, length) => (text.length > length ? `${text.slice(0, length - 1)}\u2026` : text);
/**
 * Any field of a node's message can hold any JSON, so it must pass through here to be shown.
 * @type {(value: unknown) => string}
 */
const asText = value => clip(typeof value === 'string' ? value : (toJson(value) ?? 'nothing'), 200);
/** @type {(value: unknown) => value is any[][]} */
const isListOfLists = value => Array.isArray(value) && value.every(Array.isArray);

/** @type {(at: number) => string} */
const seconds = at => `${(at / 1000).toFixed(3)}\u00a0s`;
/** @type {(time: number) => string} Rounds milliseconds up, as in "4 min 58 s". */
const minutesAndSeconds = time => {
  const total = Math.ceil(time / 1000);
  return total < 60 ? `${total} s` : `${Math.floor(total / 60)} min ${total % 60} s`;
};
/** @type {(count: number, noun: string) => string} */
const plural = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;
/** @type {(word: string) => string} */
const articleFor = word => (/^(?!eu|one|uni|us[ae]|uu)[aeiou]/i.test(word) ? 'an' : 'a');
/** @type {(items: unknown[]) => string} */
const listOf = items => new Intl.ListFormat('en-GB').format(items.map(String));
/** @type {(items: unknown[]) => string} */
const abbreviate = items =>
  items.length > 4 ? `${items.slice(0, 3).join(' ')} +${items.length - 3}` : items.join(' ');

/**
 * What a message of any protocol carries: values, subtotals, writes or log entries. Each may be any JSON.
 * @type {(body: any) => unknown[]}
 */
const listCarried = body => {
  if (body.type === 'cas') return [`${toJson(body.from)} \u2192 ${toJson(body.to)}`];
  if (run.workload === 'kafka') {
    const found = [...toJson(body).matchAll(/"msg":(-?\d+)/g)].map(match => toInteger(match[1]));
    if (found.length || isHubcast) return [...new Set(found)];
  }

  const name = ['values', 'message', 'messages', 'msg', 'value', 'delta', 'items'].find(
    each => (body[each] ?? null) !== null,
  );
  // Where the clients' values are integers, a list is a batch of them, whatever its name.
  const isBatch = name?.endsWith('s') || !(isCounter() || isTxn());
  const list = name ? [body[name]].flat(isBatch ? 1 : 0) : [];
  if (isHubcast && isCounter())
    return list.map(([node, , plus, minus]) => `n${node}=${plus - minus}`);
  if (isHubcast && isTxn())
    return list.flatMap(each => each[3] ?? []).map(([key, value]) => `${key}=${value}`);

  // A node may send its whole state in one field, such as a total for each node.
  const fields = Object.entries(body).filter(
    ([name]) => !['type', 'msg_id', 'in_reply_to'].includes(name),
  );
  const state = fields.length === 1 ? fields[0][1] : null;
  if (list.length || !(state instanceof Object)) return list;
  return Array.isArray(state)
    ? state.map(asText)
    : Object.entries(state).map(([key, value]) => `${key}:${asText(value)}`);
};

/** @type {(value: any) => string | number} An array or an object is one value. */
const showValue = value => (typeof value === 'object' ? asText(value) : value);

/**
 * What identifies the content of a message. A node may wrap a client's integer in a list.
 * @type {(carried: any[]) => (string | number)[]}
 */
const payloadOf = carried => {
  const unwrapped = isCounter() || isTxn() ? [] : carried.flat(2);
  const plain = unwrapped.filter(each => typeof each !== 'object');
  return plain.length ? plain : carried.map(showValue);
};

/**
 * The log's items whose contents are not shown, by the field that identifies each.
 * @type {Record<string, [string, string]>}
 */
const PLAIN_LOG_ITEMS = {
  roll: ['roll', 'a roll call'],
  founders: ['founders', 'the list of founders'],
  absent: ['absent', 'the list of absent voters'],
  hello: ['hello', 'a greeting'],
  complete: ['verdict', 'a verdict on its journal'],
  admit: ['admit?', 'a request for admission'],
  gaps: ['gaps', 'a summary of gaps'],
  ping: ['ping', 'a ping'],
  pong: ['pong', 'a pong'],
  way_back: ['route', 'the way back'],
  answers: ['reply', 'the reply for a client'],
  index: ['part', 'a part of a long message'],
  receipt: ['receipt', 'a receipt'],
  committed: ['offset', 'a committed offset'],
};

/**
 * The label and description of one item of hubcast's replicated log protocol.
 * @type {(item: any) => [string, string]}
 */
const describeLogItem = item => {
  const field = Object.keys(PLAIN_LOG_ITEMS).find(name => name in item);
  if (field) return PLAIN_LOG_ITEMS[field];

  /** @type {(entries: any[]) => string} */
  const values = entries =>
    listOf(
      entries.map(entry => entry.msg ?? (entry.found ? '(the cluster ID)' : '(a node joining)')),
    );
  if (item.entry) return ['offset', `the offset assigned to ${item.msg}`];
  if (item.append?.entries.length)
    return [
      'append',
      `the log ${item.append.entries.length > 1 ? 'entries' : 'entry'} ${values(item.append.entries)}`,
    ];
  if (item.append) return ['commit', `commit point ${item.commit}`];
  if (item.vote) return ['vote', `a vote in term ${item.term}`];
  if (item.propose || item.commands?.length)
    return ['command', `an append request for ${values(item.commands ?? [item.propose])}`];
  if (item.ack !== undefined) return ['ack', `an ack for ${plural(item.ack, 'log slot')}`];
  return item.term === undefined
    ? ['item', 'an item of the log']
    : ['term?', `a question about term ${item.term}`];
};

/** @type {(items: unknown[], noun: string) => string} Names a few items, and counts many. */
const describeItems = (items, noun) =>
  items.length > 6
    ? plural(items.length, noun)
    : `the ${noun}${items.length > 1 ? 's' : ''} ${listOf(items)}`;

/**
 * The label of a message's pill, and the noun phrase for it in a sentence.
 * @type {(body: any, payload: (string | number)[]) => [string, string]}
 */
const describeBody = (body, payload) => {
  const [short, type] = [asText(abbreviate(payload)), asText(body.type)];
  if (isBareHello(body)) return ['hello', 'a hello'];
  if (isStarDelta(body))
    return body.values?.length
      ? [short, `a delta with ${describeItems(payload, 'value')}`]
      : ['ack', 'an ack'];
  const message = `${articleFor(type)} \u201c${type}\u201d message`;
  if (!isHubcast) return payload.length ? [short, `${short} in ${message}`] : [type, message];
  if (body.type === 'census') return ['census', 'a cluster ID'];
  if (body.type === 'sync') return ['digest', 'a digest'];
  if (run.workload === 'kafka' && body.values?.length) {
    const items = /** @type {any[]} */ (body.values).map(describeLogItem);
    return [
      short || items[items.length - 1][0],
      listOf([...new Set(items.map(([, phrase]) => phrase))]),
    ];
  }
  if (!payload.length)
    return body.missing
      ? ['gap!', 'a report of a gap']
      : body.probe
        ? ['probe', 'a probe']
        : ['ack', 'an ack'];
  return [short, describeItems(payload, isCounter() ? 'subtotal' : isTxn() ? 'write' : 'value')];
};

/**
 * The offset and the ack of a broadcast message, in any protocol that gives its fields these names.
 * @type {(body: any, payload: unknown[]) => string}
 */
const describeNumbers = (body, payload) => {
  const {type, offset, ack} = body;
  if (run.workload !== 'broadcast' || (isHubcast && type === 'sync') || isBareHello(body))
    return '';
  const acked = Array.isArray(ack)
    ? abbreviate(ack.map(asText))
    : Number.isInteger(ack)
      ? String(ack)
      : '';
  return [payload.length && Number.isInteger(offset) && `offset ${offset}`, acked && `ack ${acked}`]
    .filter(Boolean)
    .join(', ');
};

/** @type {(message: Message) => Names} */
const nameEnds = ({from, to}) => ({sender: nameOf(from), receiver: nameOf(to)});

/** @type {(numbers: string, names?: Names) => string} */
const withAckFor = (numbers, names) => (names?.ackFor ? `${numbers} for ${names.ackFor}` : numbers);

/** @type {(sentence: string, message: Message, names: Names) => string} */
const withNumbers = (sentence, {numbers, body}, names) =>
  numbers ? `${sentence}: ${withAckFor(numbers, names)}${describeExtras(body)}` : sentence;

/** @type {(body: any) => string} The fields that a learner has added to the star's delta. */
const describeExtras = body =>
  Object.entries(isStarDelta(body) ? body : {})
    .filter(([name]) => !['type', 'offset', 'values', 'ack'].includes(name))
    .filter(([name]) => !hasLabel(body) || !['incarnation', 'yours'].includes(name))
    .map(([name, value]) => `, ${asText(name)}=${asText(value)}`)
    .join('');

/** @type {(message: Message) => string} What a delta's fields for restarts mean, if it has them. */
const explainLabel = ({from, to, body}) => {
  if (!hasLabel(body)) return '';

  const yours = body.yours
    ? `\u201cyours\u201d is the incarnation of n${to} that the ack is for. Any other ignores the ack.`
    : `\u201cyours\u201d is 0, which makes this a hello: n${to} ignores its ack, and replies in any case.`;
  return (
    `\u201cincarnation\u201d is a random number that n${from} picks when it starts. ` +
    `If it changes, the link starts over: n${to} sends all its values again. ${yours}`
  );
};

/** @type {(message: Message, by: number) => string} Why its reply could not arrive by then. */
const describeRoundTrip = (message, by) => {
  const words = `a round trip takes ${2 * run.latency} ms here`;
  if (by - message.sent < 2 * run.latency) return words;

  const delay = Math.round(findAckDelay(message));
  return `${words}, plus the ${delay} ms that ${nameOf(message.to)} holds its ack`;
};

/** @type {(message: Message) => string} */
const describeSending = message => {
  const {phrase, original, sent, names = nameEnds(message)} = message;
  const sentence = withNumbers(
    `${names.sender} ${original ? 'retransmits' : 'sends'} ${phrase} to ${names.receiver}`,
    message,
    names,
  );
  if (!original || !isPremature(message)) return sentence;
  return (
    `${sentence}${message.numbers && ','} after ${Math.round(sent - original.sent)} ms, ` +
    `before a reply could arrive: ${describeRoundTrip(original, sent)}`
  );
};
/**
 * What the story does to a message, to follow the sentence about its sending.
 * @type {(message: Message) => string}
 */
const describeMishap = message => {
  if (message.isCopy) return `; this is the network's copy, ${message.lateBy} ms behind`;
  if (message.lateBy !== undefined) return `; the network delays it by ${message.lateBy} ms`;
  if (copyOf(message)) return '; the network duplicates it';
  return message.fate === 'loss' ? '; the network drops it' : '';
};
/**
 * What sets a message apart in a picture, other than its colour.
 * @type {(message: Message) => string}
 */
const tagOf = ({isCopy, lateBy, original}) =>
  [original && '\u21bb', isCopy ? 'copy' : lateBy !== undefined && 'late']
    .filter(Boolean)
    .join(' ');
/** @type {(message: Message) => string} */
const nameMessage = ({from, label, isCopy, lateBy}) =>
  isCopy
    ? `the copy of ${nameOf(from)}'s message (${label})`
    : `${nameOf(from)}'s ${lateBy === undefined ? '' : 'late '}message (${label})`;
/** @type {(message: Message, names?: Names) => string} */
const describeArrival = (message, names = nameEnds(message)) => {
  const {phrase, isCopy, lateBy} = message;
  const lateness = isCopy || lateBy === undefined ? '' : `, ${lateBy} ms late`;
  return withNumbers(
    `${names.receiver} receives ${isCopy ? 'a copy of ' : ''}${phrase} from ${names.sender}${lateness}`,
    message,
    names,
  );
};
/** @type {(node: number) => string} */
const describeKill = node =>
  `n${node} is killed and loses its memory${hasJournals() ? ', but not its journal' : ''}`;
/** @type {(message: Message) => string} */
const describeDropReason = ({to, fate}) =>
  fate === 'loss'
    ? 'the network dropped it'
    : fate === 'down'
      ? `${nameOf(to)} was down`
      : 'the link was cut';
/** @type {(message: Message) => string} */
const describeDrop = message =>
  `${nameMessage(message)} never reaches ${nameOf(message.to)}: ${describeDropReason(message)}`;

/**
 * Rewords a line of the transcript, which describes messages in wire notation.
 * @type {(message: Message, mark: string, note: string, names?: Names) => string}
 */
const rewordTranscript = (message, mark, note, names) => {
  if (mark === 'x') return describeDrop(message);
  if (mark === '~') return `${nameOf(message.to)} is down, so ${nameMessage(message)} is queued`;
  if (mark !== 'o') return describeArrival(message, names) + note;
  return describeSending(message) + note + describeMishap(message);
};
