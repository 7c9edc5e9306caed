// Redraws the page when its theme, its size or the presentation mode changes.

const redraw = () => {
  zoom = isTalk ? Math.min(innerWidth / 1280, innerHeight / 800) : 1;
  document.body.style.setProperty('--zoom', zoom);
  readColours();
  drawOverview();
  charts.forEach(chart => chart.draw());
  update();
};

// Enters or leaves the view for a talk. There the diagram shows a shorter time.
const setTalk = isOn => {
  isTalk = isOn;
  if (!hasColumns) shownTime = isOn ? 1e6 : Number($('span').value);
  document.body.classList.toggle('talk', isOn);
  scrollTo(0, 0);
  redraw();
};

const setUpAppearance = () => {
  addEventListener('themechange', redraw);
  new ResizeObserver(redraw).observe(document.documentElement);
  // The diagram is not drawn while it is outside of the window.
  const handleVisibility = entries => {
    isDiagramVisible = entries.at(-1).isIntersecting;
    if (isDiagramVisible) update();
  };
  new IntersectionObserver(handleVisibility, {rootMargin: '80px'}).observe(diagram);
  redraw();
};
