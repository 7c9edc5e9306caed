// Adds a link to the list of runs to a report's header. The script element names the list's file,
// and the number of directories between the run's own and the report.
'use strict';
{
  const {index, depth} = /** @type {HTMLElement} */ (document.currentScript).dataset;
  // A report that was opened through store/latest/ is one level closer. `serve` calls the store
  // files/.
  const ancestor = location.pathname.split('/').at(-3 - Number(depth));
  const levels = Number(depth) + (ancestor === 'store' || ancestor === 'files' ? 1 : 2);
  const link = document.createElement('a');
  link.id = 'runs';
  link.href = '../'.repeat(levels) + index;
  link.textContent = 'All runs';
  document.getElementById('themes')?.before(link);
}
