// The items of the legends: a small picture of a mark, and its meaning.

// The SVG elements of each mark, and the colour in which they are drawn.
const LEGEND_MARKS = {
  delta: ['delta', '<circle cx="10" cy="7" r="4.5"/>'],
  ack: ['ack', '<circle cx="10" cy="7" r="4" fill="none" stroke-width="2"/>'],
  retransmission: ['retransmission', '<path d="M10 1.5L15.5 7 10 12.5 4.5 7z"/>'],
  hole: ['hole', '<path d="M5 3.5h10l-5 8.5z" fill="none" stroke-width="2"/>'],
  digest: ['digest', '<path d="M6 3h8v8h-8z" stroke="none"/>'],
  other: ['other', '<circle cx="10" cy="7" r="4.5"/>'],
  client: ['client', '<path d="M10 2.5l5 8.5H5z"/>'],
  drop: ['cut', '<path d="M6 3l8 8m0-8l-8 8" fill="none" stroke-width="2"/>'],
  cut: [
    'cut',
    `<path d="M0 7h20" stroke-dasharray="3 3" fill="none" stroke-width="1.5"/>
     <path d="M10 1.5v11" stroke-width="2.5"/>`,
  ],
  'one way': ['cut', '<path d="M0 7h14m-7-4l7 4-7 4M15 1.5v11" fill="none" stroke-width="2"/>'],
  suspect: [
    'ink',
    `<path d="M0 7h20" stroke-dasharray="5 2 1.5 2" fill="none" stroke-width="1.6"/>
     <circle cx="10" cy="7" r="5.5" fill="var(--panel)" stroke-width="1.2"/>
     <text x="10" y="10.2" text-anchor="middle" font-size="9" font-weight="700" stroke="none">?</text>`,
  ],
  'backup hub': [
    'delta',
    `<circle cx="4" cy="9.5" r="3" fill="none" stroke-width="2"/>
     <path d="M7 8Q12 0 19 9" fill="none" stroke-width="1.4"/>`,
  ],
  node: [
    'soft',
    `<path d="M5 7a5 5 0 0 0 10 0z" fill="var(--hold)" stroke="none"/>
     <circle cx="10" cy="7" r="5.5" fill="none" stroke-width="1.4"/>`,
  ],
  ring: [
    'delta',
    `<circle cx="10" cy="7" r="5.5" fill="none" stroke="var(--line)" stroke-width="2.6"/>
     <path d="M10 1.5a5.5 5.5 0 1 1 -5.5 5.5" fill="none" stroke-width="2.6"/>`,
  ],
  stack: [
    'delta',
    '<path d="M4 1.5h12v3h-12zm0 4h12v3h-12zm0 4h12v3h-12z" fill="var(--hold)" stroke-width="1"/>',
  ],
  // In the space-time diagram.
  batch: [
    'delta',
    `<path d="M1 3.5h15v7h-15z" fill="var(--hold)" stroke="none"/>
     <path d="M16.5 1v12" stroke="var(--delta)" stroke-width="2.4"/>`,
  ],
  'leaf batch': [
    'delta',
    `<path d="M1 5h15v4h-15z" fill="var(--hold)" stroke="none"/>
     <path d="M16.5 3.5v7" stroke="var(--delta)" stroke-width="1.6"/>`,
  ],
  down: ['cut', '<path d="M0 7h20" opacity="0.4" stroke-width="6"/>'],
  paused: ['cut', '<path d="M1.5 7h18" stroke-dasharray="3 4" opacity="0.4" stroke-width="6"/>'],
  slot: ['edge', '<path d="M10 0v14" stroke-dasharray="2 2" fill="none" stroke-width="1.2"/>'],
  'suspect time': [
    'ink',
    '<path d="M0 9.5h20" stroke-dasharray="5 2 1.5 2" fill="none" stroke-width="2"/>',
  ],
  // In charts. Their colours depend on the chart.
  area: ['ink', '<path d="M1 12L7 5l5 3 7-6v10z" stroke="none"/>'],
  dash: ['ink', '<path d="M1 7h18" stroke-dasharray="5 4" fill="none" stroke-width="1.5"/>'],
  line: ['ink', '<path d="M1 7h18" fill="none" stroke-width="1.8"/>'],
};

const legendItem = (mark, text, colour) => {
  const [ownColour, elements] = LEGEND_MARKS[mark];
  const ink = `var(--${colour ?? ownColour})`;
  const item = element('li');
  item.innerHTML = `<svg viewBox="0 0 20 14" aria-hidden="true" style="fill:${ink};stroke:${ink}">${elements}</svg>`;
  item.append(text);
  return item;
};
