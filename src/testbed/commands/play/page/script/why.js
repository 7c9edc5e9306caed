// A node that was killed has lost what it had, also if others send it again later.
const describeLoss = item => {
  const [value, has] = [Number(item.split('/').pop()), each => each.values.includes(value)];
  const lost = run.values.findIndex((known, node) => !isDownAt(node, t) && !has(valuesAt(node, t)) && known.some(each => each.t <= t && has(each)));
  const kill = run.outages.findLast(each => each.node === lost && each.isDown && each.t <= t);
  return kill ? ` n${lost} lost it when it was killed at ${(kill.t / 1000).toFixed(3)} s.` : '';
};
$('values').onclick = async event => {
  const item = event.target.dataset.why;
  if (!item) return;
  const showAnswer = text => { showError(text); $('error').classList.add('answer'); };
  // Processes may take seconds for their answers.
  if (DATA.isLive) showAnswer('Clients read from all nodes\u2026');
  const {text, error} = DATA.run ? {text: DATA.whys[item], error: 'The run ended before there was an answer.'} : await (await fetch(`/why/${item}`)).json();
  if (text) showAnswer(text + (text.includes('was killed') ? '' : describeLoss(item)));
  else showError(error);
};
