// The theme switch in the header. It fires `themechange` on the window whenever the colours change.
'use strict';
{
  const THEMES = ['system', 'light', 'dark'];
  const STORAGE_KEY = 'hubcast-colours';
  const button = /** @type {HTMLElement} */ (document.getElementById('themes'));
  const announce = () => dispatchEvent(new Event('themechange'));

  /** @returns {string} */
  const readTheme = () => {
    try {
      return THEMES.find(theme => theme === localStorage.getItem(STORAGE_KEY)) ?? 'system';
    } catch {
      return 'system';
    }
  };

  /** @param {string} theme */
  const applyTheme = theme => {
    document.documentElement.dataset.theme = theme;
    button.textContent = `Theme: ${theme}`;
    button.onclick = () => {
      const next = THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length];
      try {
        localStorage.setItem(STORAGE_KEY, next);
      } catch {
        // Without storage, the choice lasts until the page is closed.
      }
      applyTheme(next);
    };
    announce();
  };

  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', announce);
  applyTheme(readTheme());
}
