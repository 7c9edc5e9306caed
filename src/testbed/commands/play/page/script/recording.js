// ---- The recording ----

// The place of a service, such as seq-kv, is behind the nodes.
const SERVICE = 99;
const indexOf = name => (/^n\d+$/.test(name) ? Number(name.slice(1)) : /^\w+-(kv|tso)$/.test(name) ? SERVICE : -1);
// The story without its comments, capital letters and tabs.
const plainStory = () => $('story').value.replace(/#.*/g, '').replace(/[^\S\n]+/g, ' ').replace(/^ /gm, '').toLowerCase();
const setting = (name, normal) => Number(plainStory().match(new RegExp(`^${name} (\\d+)`, 'm'))?.[1] ?? normal);
// The workload of the story, by its setting or its first request.
const WORKLOADS = {send: 'kafka', add: 'g-counter', txn: 'txn-rw-register'};
const workload = () => {
  const story = plainStory();
  return story.match(/^workload (\S+)/m)?.[1] ?? WORKLOADS[story.match(/^\d+ (send|add|txn) /m)?.[1]] ?? 'broadcast';
};
const newRun = () => {
  const nodes = setting('nodes', 5);
  return {
    nodes, workload: workload(), latency: Math.max(1, setting('latency', 100)), zero: Infinity, end: 0, isOver: false, isTold: false,
    isInferred: false, finalReads: new Map(),
    messages: [], byId: new Map(), values: Array.from({length: nodes}, () => [{t: -1, values: []}]),
    requests: [], waiting: new Map(), fed: [], service: '', asked: new Set(), cuts: [{t: -1, pairs: []}], outages: [], sentences: [], used: new Map(),
  };
};
// The author's sentences in the story.
const addSaid = run => {
  for (const [, at, words] of $('story').value.matchAll(/^\s*(\d+)\s+say\s+((?:[^#\n]|#(?=\S))+)/gim)) run.sentences.push([Number(at), -1, words.trim()]);
};
const sortEvents = run => run.sentences.sort(([a], [b]) => a - b);
const isCounter = () => run.workload.endsWith('counter');
const addLines = (run, lines) => {
  for (const event of lines) {
    if (event.event === 'unpolled') run.isInferred = true;
    if (event.event === 'begin') run.zero = event.t / 1000;
    const at = Math.round(event.t - run.zero * 1000) / 1000;
    // Before that, a warm cluster gets its first values.
    if (!(at >= 0) && event.event !== 'values') continue;
    const known = run.byId.get(event.id);
    switch (event.event) {
      case 'send': {
        const {src, dest, body} = event.message;
        const [from, to] = [indexOf(src), indexOf(dest)];
        if (from === SERVICE || to === SERVICE) {
          // A node may also ask a service because the page reads from it. That is no part of the story.
          const isAnswer = from === SERVICE && run.asked.delete(`${dest} ${body.in_reply_to}`);
          if (!isAnswer && ![...run.waiting.values()].some(each => each.node === from)) continue;
          if (!isAnswer) run.asked.add(`${src} ${body.msg_id}`);
          const [label, hasValues] = labelOf(run, body);
          run.service = from === SERVICE ? src : dest;
          const message = {id: event.id, from, to, body, label, hasValues, sent: at, end: Infinity, fate: ''};
          run.messages.push(message);
          run.byId.set(event.id, message);
          tell(run, at, Math.min(from, to), isAnswer ? `${src} answers ${dest}: ${label}` : `${src} asks ${dest}: ${hasValues ? body.type + ' ' : ''}${label}`);
        } else if (from >= 0 && to >= 0) {
          const [label, hasValues] = labelOf(run, body);
          const message = {id: event.id, from, to, body, label, hasValues, sent: at, end: Infinity, fate: ''};
          run.messages.push(message);
          run.byId.set(event.id, message);
          const pair = Math.min(from, to) * SERVICE + Math.max(from, to);
          if (!run.used.has(pair)) run.used.set(pair, at);
          tell(run, at, from, `n${from} sends n${to}: ${hasValues && body.type !== label ? body.type + ' ' : ''}${label}`);
        } else if (run.isOver) continue;
        else if (/^c/.test(src)) addRequest(run, at, Number(src.slice(1)), to, body);
        else if (/^c/.test(dest)) addReply(run, at, Number(dest.slice(1)), from, body);
        else continue;
        break;
      }
      case 'recv':
        if (!known) continue;
        [known.end, known.fate, run.fed[known.to]] = [at, 'arrived', at];
        inferValues(run, at, known.to, known.body);
        if (Math.max(known.from, known.to) < SERVICE) tell(run, at, known.to, `n${known.to} receives ${known.label} from n${known.from}`);
        break;
      case 'drop':
        if (!known) continue;
        [known.end, known.fate] = [at, event.why];
        tell(run, at, known.to, `the message ${known.label} from n${known.from} to n${known.to} is lost${event.why === 'loss' ? '' : event.why === 'down' ? `: n${known.to} is down` : ': the link is cut'}`);
        break;
      case 'values': {
        let {node, values} = event;
        // The final polls may return a log in several parts.
        if (run.isInferred && run.isOver) run.finalReads.set(node, (values = [...(run.finalReads.get(node) ?? []), ...values]));
        // A poll sees a change up to 200 ms after the message that caused it.
        run.values[node].push({t: at - run.fed[node] < 250 ? run.fed[node] : at, values});
        break;
      }
      case 'cut': run.cuts.push({t: at, pairs: event.src_dest.map(String)}); break;
      case 'heal': run.cuts.push({t: at, pairs: []}); break;
      case 'kill': case 'start':
        for (const node of event.nodes) {
          run.outages.push({t: at, node, isDown: event.event === 'kill'});
          if (event.event === 'kill') run.values[node].push({t: at, values: []});
          tell(run, at, node, event.event === 'kill' ? `n${node} is killed` : `n${node} starts again, with an empty memory`);
        }
        break;
      // What follows is for the verdict.
      case 'end': run.isOver = true; continue;
      default: continue;
    }
    run.end = Math.max(run.end, at);
  }
};
const lastBefore = (list, time) => list.findLast(each => each.t <= time);
const valuesAt = (node, time, own = run) => lastBefore(own.values[node], time);
const isDownAt = (node, time) => run.outages.findLast(each => each.node === node && each.t <= time)?.isDown ?? false;
const cutsAt = time => lastBefore(run.cuts, time).pairs;
