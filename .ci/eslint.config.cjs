// ESLint's recommended rules for the scripts that .ci/check-js lists.
const fs = require('node:fs');
const path = require('node:path');
const js = require('@eslint/js');
const globals = require('globals');

// The scripts of a page share one global scope, so each may use what the others declare.
const PAGES = ['src/testbed/commands/play/page/script', 'src/testbed/report/page/script'];

/** @param {string} file @returns {string[]} The names that a script declares at its top level. */
const declaredIn = file => {
  const {body} = require('espree').parse(fs.readFileSync(file, 'utf8'), {ecmaVersion: 'latest'});
  /** @param {any} node @returns {string[]} */
  const namesOf = node =>
    node?.type === 'Identifier'
      ? [node.name]
      : ((node?.declarations ?? node?.elements ?? node?.properties)?.flatMap(namesOf) ??
        (node?.id || node?.value ? namesOf(node.id ?? node.value) : []));
  return body.flatMap(namesOf);
};

/** @param {string} directory @returns {object[]} The settings for each of a page's scripts. */
const configurePage = directory => {
  const scripts = fs.readdirSync(directory).map(name => path.join(directory, name));
  return scripts.map(file => {
    const shared = scripts.filter(other => other !== file).flatMap(declaredIn);
    return {
      files: [file],
      languageOptions: {globals: Object.fromEntries(shared.map(name => [name, 'writable']))},
      rules: {
        // Another script may be the one that assigns or uses a top-level name.
        'no-unassigned-vars': 'off',
        'no-unused-vars': ['error', {vars: 'local'}],
        // A node's output must never be parsed as markup.
        'no-restricted-properties': [
          'error',
          ...['innerHTML', 'outerHTML', 'insertAdjacentHTML'].map(property => ({property})),
        ],
      },
    };
  });
};

module.exports = [
  js.configs.recommended,
  {languageOptions: {sourceType: 'script', globals: globals.browser}},
  {files: ['.ci/*.cjs'], languageOptions: {sourceType: 'commonjs', globals: globals.node}},
  {
    // These run inside a page, and a test calls what they declare. An undefined name fails it.
    files: ['tests/**/*.js'],
    rules: {'no-undef': 'off', 'no-unused-vars': ['error', {vars: 'local'}]},
  },
  ...PAGES.flatMap(configurePage),
];
