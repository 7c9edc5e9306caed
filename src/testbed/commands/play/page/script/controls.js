// ---- Controls ----

$('play').onclick = () => {
  shownEvent = null;
  if (isFinished()) {
    [t, isPlaying] = [0, true];
    return;
  }
  if (isFollowing) [isFollowing, isPlaying] = [false, true];
  [isPlaying, stepEnd] = [!isPlaying, null];
};
$('step').onclick = stepOn;
$('back').onclick = stepBack;
$('first').onclick = () => goTo(0);
$('time').oninput = () => goTo(Number($('time').value));
const changeSpeed = step => { $('speed').selectedIndex = Math.max(0, Math.min(4, $('speed').selectedIndex + step)); };
// Goes to the next partition, or to its end.
const goToNext = changes => { const next = changes.find(each => each.t > t); if (next) goTo(next.t); };
const setTalk = isOn => document.body.classList.toggle('talk', isOn);
$('talk').onclick = () => setTalk();
$('time').onchange = () => $('time').blur();
$('story').onchange = () => DATA.isLive || submit($('story').value);
// Of a story with a mistake, the mistake goes first.
$('undo').onclick = () => {
  if (past.length > 1 && $('story').value === past.at(-1)) past.pop();
  submit(past.at(-1));
};
$('again').onclick = () => { t = 0; isPlaying = true; submit(DATA.isLive ? $('story').value : DATA.story); };
const download = (text, name, type) => {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([text], {type}));
  link.download = name;
  link.click();
};
$('save').onclick = () => download($('story').value, 'my.story');
$('savepage').onclick = async () => {
  const {page, error} = await post('/page', $('story').value).catch(() => ({error: 'The server has ended.'}));
  showError(error);
  if (page) download(page, 'my-story.html', 'text/html');
};
$('messages').onpointerdown = event => {
  const id = Number(event.target.closest('.message')?.dataset.id);
  const message = run.byId.get(id);
  if (message) lose(message);
};
document.onkeydown = event => {
  if (event.target.matches('textarea, select, input') || event.ctrlKey || event.metaKey || event.altKey) return;
  const button = event.target.closest('[role=button]');
  const isPress = event.key === 'Enter' || event.key === ' ';
  if (isPress && event.target.matches('button')) return;
  const message = run.byId.get(Number(button?.dataset.id));
  const press = message ? () => lose(message) : button?.onclick;
  const node = /^\d$/.test(event.key) && event.key < run.nodes ? () => giveValue(Number(event.key)) : null;
  const said = event.shiftKey && {ArrowRight: () => stepSaid(1), ArrowLeft: () => stepSaid(-1)}[event.key];
  // Page keys are those of a remote control for talks.
  const keys = {' ': $('play').onclick, ArrowRight: stepOn, ArrowLeft: stepBack, PageDown: stepOn, PageUp: stepBack, t: () => setTalk(), Escape: () => setTalk(false),
    '[': () => changeSpeed(-1), ']': () => changeSpeed(1), p: () => goToNext(run.cuts.filter(each => each.pairs.length)), h: () => goToNext(run.cuts.filter(each => !each.pairs.length))};
  const action = (isPress && press) || node || said || keys[event.key.length > 1 ? event.key : event.key.toLowerCase()];
  if (action) { event.preventDefault(); action(); }
};
