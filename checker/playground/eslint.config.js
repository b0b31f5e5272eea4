import js from '@eslint/js';
import globals from 'globals';

export default [
  js.configs.recommended,
  {
    rules: {
      'eqeqeq': 'error',
      'max-len': ['error', 120],
      'prefer-const': 'error',
      // Text from a link or a command must stay text.
      'no-restricted-properties': ['error', { property: 'innerHTML' }, { property: 'insertAdjacentHTML' }],
    },
  },
  { files: ['web/*.js'], languageOptions: { globals: globals.browser } },
  { files: ['web/worker.js'], languageOptions: { globals: { Go: 'readonly', handleRequest: 'readonly' } } },
  {
    files: ['web/time.js'],
    languageOptions: { globals: { FATES: 'readonly', followLane: 'readonly', newDiagram: 'readonly' } },
  },
  { files: ['browser/*.js'], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
