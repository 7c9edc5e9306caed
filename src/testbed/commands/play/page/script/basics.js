'use strict';
const DATA = /*DATA*/;
const $ = id => document.getElementById(id);
// Makes an element a button, also for the keyboard and for screen readers.
const makeButton = (element, name, action) => {
  for (const [attribute, value] of Object.entries({role: 'button', tabindex: 0, 'aria-label': name})) element.setAttribute(attribute, value);
  element.append(draw('title', {}, name));
  element.onclick = action;
  return element;
};
const draw = (tag, attributes = {}, ...children) => {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
};
const post = async (path, body) => {
  const response = await fetch(path, {method: 'POST', body});
  return response.json();
};

// All times are in milliseconds since the story began.
let t = 0;
let isPlaying = true;
// Whether the page shows the processes as they are now, and not an earlier moment.
let isFollowing = DATA.isLive;
// The event that a step has shown: its index in `run.sentences`. Several have the same time.
let shownEvent = null;
let run;
// Where a lost message ends: its way from 0 to 1, by sender, receiver and time.
const lossPlaces = new Map();
