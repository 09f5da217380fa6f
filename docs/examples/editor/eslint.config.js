import css from '@eslint/css'
import js from '@eslint/js'
import tscompat from '@koddsson/eslint-plugin-tscompat'
import compat from 'eslint-plugin-compat'
import { defineConfig } from 'eslint/config'
import { createRequire } from 'node:module'
import ts from 'typescript-eslint'

// The oldest browsers that the page supports. tsconfig.json holds the language to them, and these rules the DOM.
const oldest = { safari: 15.4, chrome: 109, firefox: 115 }
const browsers = Object.entries(oldest).map(([name, version]) => `${name} ${version}`)

// The two plugins miss static members, such as AbortSignal.timeout, so these come straight from MDN's data.
const isSupported = ({ support }) => Object.entries(oldest).every(([name, version]) => [support[name]].flat().some((entry) => parseFloat(entry.version_added) <= version))
const newerStatics = Object.entries(createRequire(import.meta.url)('@mdn/browser-compat-data').api).flatMap(([object, members]) =>
  Object.keys(members)
    .filter((name) => name.endsWith('_static') && !isSupported(members[name].__compat))
    .map((name) => ({ object, property: name.replace('_static', ''), message: `One of ${browsers.join(', ')} lacks it.` })),
)

export default defineConfig(
  { ignores: ['dist', 'eslint.config.js'] },
  { files: ['**/*.ts'], extends: [js.configs.recommended, ts.configs.recommendedTypeChecked], languageOptions: { parserOptions: { projectService: true } } },
  {
    files: ['page/**/*.ts'],
    plugins: { compat, tscompat },
    settings: { browsers },
    rules: {
      'compat/compat': 'error',
      'tscompat/tscompat': ['error', { browserslist: browsers }],
      'no-restricted-properties': ['error', ...newerStatics],
    },
  },
  // All of these browsers have what was in every browser by the end of 2021. They also have the two exceptions.
  {
    files: ['page/**/*.css'],
    plugins: { css },
    language: 'css/css',
    rules: { 'css/use-baseline': ['error', { available: 2021, allowProperties: ['color-scheme'], allowPropertyValues: { 'overflow-wrap': ['anywhere'] } }] },
  },
)
