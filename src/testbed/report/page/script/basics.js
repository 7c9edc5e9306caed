// The data of the page, and functions for elements, numbers and sorted arrays.

const data = JSON.parse(document.getElementById('data').textContent);
const {results} = data;
const $ = id => document.getElementById(id);
const element = (tag, props = {}, ...kids) => {
  const node = Object.assign(document.createElement(tag), props);
  node.append(...kids);
  return node;
};
// One formatter for each number of decimals. They are slow to create.
const numberFormats = [];
const formatNumber = (number, digits = 0) => {
  const options = {minimumFractionDigits: digits, maximumFractionDigits: digits};
  numberFormats[digits] ??= new Intl.NumberFormat('en-GB', options);
  return numberFormats[digits].format(number).replace(/,/g, '\u2009');
};
// The times below have the unit microseconds.
const formatSeconds = (us, digits = 3) => (us / 1e6).toFixed(digits) + ' s';
const formatMillis = us => formatNumber(us / 1000, us < 10000 && us % 1000 ? 1 : 0) + ' ms';
const plural = (count, name) => formatNumber(count) + ' ' + name + (count === 1 ? '' : 's');
// Returns the index of the first element above `x` in a sorted array. `numberOf` returns the number
// by which the elements are sorted.
const upperBound = (sorted, x, numberOf = element => element) => {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (numberOf(sorted[middle]) <= x) low = middle + 1;
    else high = middle;
  }
  return low;
};
