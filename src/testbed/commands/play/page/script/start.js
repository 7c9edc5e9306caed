$('story').value = DATA.story;
$('command').textContent = DATA.command;
run = newRun();
layOut();
const start = () => requestAnimationFrame(frame);
// A link can name a moment, such as #t=9.5.
const readLink = () => { if (/^#t=[\d.]+$/.test(location.hash)) goTo(1000 * location.hash.slice(3)); };
if (DATA.run) {
  for (const id of ['undo', 'savepage', 'again']) $(id).hidden = true;
  $('story').readOnly = true;
  showRun(DATA.run);
  showError(DATA.note);
  isPlaying = false;
  showEvent(0);
  window.onhashchange = readLink;
  readLink();
  start();
} else if (DATA.isLive) {
  $('undo').hidden = true;
  $('again').textContent = 'Run it again';
  $('speed').value = 1;
  // The nodes may have the game of an earlier page.
  Promise.resolve(DATA.isRunning || submit(DATA.story)).then(poll).then(start);
} else submit(DATA.story).then(start);
