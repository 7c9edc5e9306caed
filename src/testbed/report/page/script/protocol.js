// Works out from the recording which protocol the nodes speak, and which node is their hub.

/** @type {(string | any)[]} The run's lines: log lines as strings, and events with their `text`. */
const lines = unpack(data.lines)
  .split('\n')
  .slice(0, -1) // The text ends with a line break.
  .map(text => (text[0] === '{' ? Object.assign(JSON.parse(text), {text}) : text));

/** @type {(name: string) => boolean} */
const isClient = name => /^c\d+$/.test(name);

/** @type {{src: string, dest: string, body: any}[]} The messages between nodes and services. */
const traffic = lines
  .filter(line => line.event === 'send')
  .map(line => line.message)
  .filter(({src, dest}) => !isClient(src) && !isClient(dest));

/** The fraction of messages that must involve a hub, as in `motion/layout.rs`. */
const MIN_HUB_SHARE = 0.9;

/**
 * Returns the node that nearly all messages go to or come from, or -1 if there is none.
 * @returns {number}
 */
const findHub = () => {
  const counts = new Map(data.names.map(name => [name, 0]));
  for (const {src, dest} of traffic) {
    const usesService = !counts.has(src) || !counts.has(dest);
    if (usesService) return -1;
    for (const name of new Set([src, dest])) counts.set(name, counts.get(name) + 1);
  }

  const byNode = [...counts.values()];
  const most = Math.max(...byNode);
  return most > 0 && most >= MIN_HUB_SHARE * traffic.length ? byNode.indexOf(most) : -1;
};
const trafficHub = findHub();

/**
 * Whether a message is a delta of `src/star.rs` with integer values, between two nodes.
 * @param {{src: string, dest: string, body: any}} message
 */
const isStarDelta = ({src, dest, body}) =>
  body.type === 'delta' &&
  [body.offset, body.ack].every(count => Number.isInteger(count) && count >= 0) &&
  Array.isArray(body.values ?? []) &&
  (body.values ?? []).every(Number.isInteger) &&
  src !== dest &&
  [src, dest].every(name => data.names.includes(name));

/** @type {(body: any) => boolean} Whether a delta has the fields of `src/star/restart.rs`. */
const hasLabel = ({incarnation, yours}) => [incarnation, yours].every(Number.isInteger);
/** @type {(body: any) => boolean} Whether it is a hello and no more. One with values is a delta. */
const isBareHello = body => hasLabel(body) && body.yours === 0 && !body.values?.length;

/**
 * Whether the offsets follow the acks, as the star's do. They run ahead in a variation that sends
 * each value once, and stay at 0 in one that sends its whole stream.
 * @returns {boolean}
 */
const offsetsFollowAcks = () => {
  const [starts, ends] = [new Set(), new Map()];
  for (const {src, dest, body} of traffic) {
    // A link that starts over skips an offset.
    const [start, stream] = [`${src} ${dest} ${body.offset}`, `${src} ${dest} ${body.incarnation}`];
    if (hasLabel(body) && body.offset > (ends.get(stream) ?? 0)) starts.add(start);
    ends.set(stream, body.offset + (body.values?.length ?? 0));

    if (body.offset > 0 && !starts.has(start)) return false;
    starts.add(`${dest} ${src} ${body.ack}`);
  }
  return traffic.some(({body}) => body.offset > 0) || traffic.every(({body}) => body.ack <= 1);
};

const isHubcast = !data.foreign;
/** Whether the nodes are the star, or a port of it: they send its deltas, over any links. */
const isStar =
  !isHubcast && data.has_integers && traffic.length > 0 && traffic.every(isStarDelta) && offsetsFollowAcks();
// A port may write an empty list as null, as Go does.
if (isStar) for (const {body} of traffic) body.values ??= [];
/** Whether the report knows nothing about the nodes' protocol. */
const isForeign = !isHubcast && !isStar;
/** Whether the nodes form a known tree. Otherwise, only their messages show which links they have. */
const hasTree =
  isHubcast || (isStar && traffic.every(({src, dest}) => [src, dest].includes(data.names[trafficHub])));
