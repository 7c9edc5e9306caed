// The values that a message has, or its type. hubcast's own messages have parts of a sum, writes of
// transactions and entries of a log.
const labelOf = ({workload}, body) => {
  if (body.type === 'cas') return [`${JSON.stringify(body.from)} \u2192 ${JSON.stringify(body.to)}`, true];
  const known = ['values', 'message', 'messages', 'msg', 'value', 'delta', 'items'].map(name => body[name]).find(each => each !== undefined);
  let list = [known ?? []].flat();
  if (body.type === 'delta' && workload.endsWith('counter')) list = list.map(([node, , plus, minus]) => `n${node}: ${plus - minus}`);
  else if (body.type === 'delta' && workload.startsWith('txn')) list = list.flatMap(each => each[3] ?? []).map(([key, value]) => `${key}=${value}`);
  else if (workload === 'kafka') list = [...new Set([...JSON.stringify(body).matchAll(/"msg":(\d+)/g)].map(each => each[1]))];
  list = list.flat(2).filter(each => typeof each !== 'object');
  // The whole state of a learner's node, such as its own sum of each node.
  const fields = Object.entries(body).filter(([name]) => !['type', 'msg_id', 'in_reply_to'].includes(name));
  if (!list.length && fields.length === 1 && typeof fields[0][1] === 'object') list = JSON.stringify(fields[0][1]).replace(/["{}[\]]/g, '').split(',').filter(Boolean);
  if (!list.length) return [body.missing ? 'hole!' : body.type === 'delta' && workload === 'broadcast' ? 'ack' : body.type, false];
  return [list.length > 4 ? `${list.slice(0, 3).join(' ')} +${list.length - 3}` : list.join(' '), true];
};
