// Follows nodes that run as processes, by polling the server for new events.

/** The server's clock minus the page's. The fastest response gives the highest, and best, estimate. */
let clockOffset = -Infinity;
/** How far the page has read: the run's number, a byte of its recording, and a time in its logs. */
let cursor = {run: 0, bytes: 0, logTime: 0};

/** The current time of the story, slightly delayed so that its events have arrived. */
const liveNow = () => performance.now() + clockOffset - run.zero - 80;

/**
 * Whether a line of stderr only repeats a message, as Maelstrom's libraries do for each one.
 * @type {(text: string) => boolean}
 */
const isEcho = text => /^[\d\s/:.,TZ[\]-]*(n\d+:? )?((received|recv|got|sent|send|sending)( message)?:? *)?\{.*["']type["'] *:/i.test(text);

/** @type {(answer: any) => void} */
const addNews = ({now, lines, next, logs, failure}) => {
  clockOffset = Math.max(clockOffset, now / 1000 - performance.now());
  addLines(lines);
  if (lines.length) sortByTime(run.sentences);
  cursor.bytes = next;
  for (const [at, node, text] of logs) {
    cursor.logTime = Math.max(cursor.logTime, at);
    if (!isEcho(text)) run.logs.push({at: Math.max(0, at / 1000 - run.zero), words: `n${node}: ${text}`});
  }
  if (logs.length) sortByTime(run.logs);
  if (!failure || hasEnded) return;
  // A node died and took the run with it. The next step starts a new run.
  showError(failure, true);
  [hasEnded, isFollowing, isPlaying, t] = [true, false, false, run.end];
  const dead = failure.match(/^n(\d+) died/)?.[1];
  if (dead) run.outages.push({t: run.end, node: Number(dead), isDown: true});
};

const poll = async () => {
  const answer = await ask(`lines/${cursor.bytes}/${cursor.logTime}`);
  if (answer.error) showError(answer.error);
  else if (answer.run === cursor.run) addNews(answer);
  else {
    // The new run belongs to the story of the last change.
    await changes;
    [cursor, clockOffset, hasEnded] = [{run: answer.run, bytes: 0, logTime: 0}, -Infinity, false];
    resetRun();
    showError();
  }
  setTimeout(poll, answer.error ? 1000 : 50);
};
