// Redraws the page when its theme, its size or the presentation mode changes.

const redraw = () => {
  zoom = isTalk ? Math.min(innerWidth / 1280, innerHeight / 800) : 1;
  document.body.style.setProperty('--zoom', zoom);
  readColours();
  drawOverview();
  charts.forEach(chart => chart.draw());
  update();
};

// Sizes the graph so that it ends on the first screen, and offers the findings that were cut off for it.
const fitFirstScreen = () => {
  if (!isTalk) {
    $('morefindings').hidden = $('findings').scrollHeight <= $('findings').clientHeight + 1;
    const treeTop = $('tree').getBoundingClientRect().top + scrollY;
    document.body.style.setProperty('--tree-top', `${Math.round(treeTop)}px`);
  }
  redraw();
};
const showAllFindings = () => {
  $('findings').classList.add('open');
  $('morefindings').hidden = true;
};

// Enters or leaves presentation mode. There the diagram shows a shorter time.
const setTalk = isOn => {
  isTalk = isOn;
  if (!hasColumns) shownTime = isOn ? 1e6 : Number($('span').value);
  document.body.classList.toggle('talk', isOn);
  scrollTo(0, 0);
  redraw();
};

const setUpAppearance = () => {
  $('present').onclick = () => setTalk(true);
  $('leave').onclick = () => setTalk(false);
  $('morefindings').onclick = showAllFindings;
  $('findings').addEventListener('toggle', showAllFindings, {capture: true});
  addEventListener('resize', fitFirstScreen);
  addEventListener('themechange', redraw);
  new ResizeObserver(redraw).observe(document.documentElement);
  // The diagram is not drawn while it is outside of the window.
  const handleVisibility = entries => {
    isDiagramVisible = entries.at(-1).isIntersecting;
    if (isDiagramVisible) update();
  };
  new IntersectionObserver(handleVisibility, {rootMargin: '80px'}).observe(diagram);
  fitFirstScreen();
};
