// Redraws the page when its theme, its size or the presentation mode changes.

const redraw = () => {
  zoom = isTalk ? Math.min(innerWidth / 1280, innerHeight / 800) : 1;
  document.body.style.setProperty('--zoom', zoom);
  readColours();
  drawOverview();
  charts.forEach(chart => chart.draw());
  update();
};

// The share of the window's height that the findings may take until the reader asks for all.
const FINDINGS_SHARE = 0.3;

// Hides the findings that end below their share of the window, except for the first, and offers them.
const foldFindings = () => {
  const findings = [...document.querySelectorAll('#findings > div > *')];
  findings.forEach(finding => finding.classList.remove('folded'));

  const limit = $('findings').getBoundingClientRect().top + innerHeight * FINDINGS_SHARE;
  const folded = findings.slice(1).filter(finding => finding.getBoundingClientRect().bottom > limit);
  folded.forEach(finding => finding.classList.add('folded'));

  // The stylesheet hides them only in a wide window.
  $('morefindings').hidden = folded.every(finding => finding.offsetHeight > 0);
  $('morefindings').textContent = `Show ${plural(folded.length, 'more finding')}`;
};

// Where the replay's screen begins. It shares the first one, unless the table of faults takes that.
const findReplayTop = () => (data.has_recoveries ? $('replay').offsetTop : 0);
const scrollToReplay = () => scrollTo({top: findReplayTop(), behavior: 'instant'});

// Sizes the graph so that it ends on the replay's screen, if the findings leave room for that.
const fitWindow = () => {
  if (!isTalk) {
    foldFindings();
    const treeTop = $('tree').getBoundingClientRect().top + scrollY - findReplayTop();
    document.body.style.setProperty('--tree-top', `${Math.round(treeTop)}px`);
  }
  redraw();
};
const showAllFindings = () => {
  $('findings').classList.add('open');
  $('morefindings').hidden = true;
};

// Enters or leaves presentation mode.
const setTalk = isOn => {
  isTalk = isOn;
  applyWindow();
  document.body.classList.toggle('talk', isOn);
  redraw();
  scrollToReplay();
};

const setUpAppearance = () => {
  $('present').onclick = () => setTalk(true);
  $('leave').onclick = () => setTalk(false);
  $('morefindings').onclick = showAllFindings;
  $('findings').addEventListener('toggle', showAllFindings, {capture: true});
  addEventListener('resize', fitWindow);
  addEventListener('themechange', redraw);
  new ResizeObserver(redraw).observe(document.documentElement);
  // The diagram is not drawn while it is outside of the window.
  const handleVisibility = entries => {
    isDiagramVisible = entries.at(-1).isIntersecting;
    if (isDiagramVisible) update();
  };
  new IntersectionObserver(handleVisibility, {rootMargin: '80px'}).observe(diagram);
  fitWindow();
};
