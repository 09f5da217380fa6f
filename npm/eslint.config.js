import js from '@eslint/js'
import tscompat from '@koddsson/eslint-plugin-tscompat'
import compat from 'eslint-plugin-compat'
import { defineConfig } from 'eslint/config'
import { createRequire } from 'node:module'
import ts from 'typescript-eslint'

// The oldest browsers that the browser module supports. Its tsconfig.json holds the language to them, and these rules the DOM.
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
  { ignores: ['dist', 'src/generated.ts', 'eslint.config.js'] },
  js.configs.recommended,
  ts.configs.recommendedTypeChecked,
  { languageOptions: { parserOptions: { projectService: true } } },
  {
    files: ['src/browser/**/*.ts'],
    ignores: ['src/browser/test/**'],
    plugins: { compat, tscompat },
    settings: { browsers },
    rules: {
      'compat/compat': 'error',
      'tscompat/tscompat': ['error', { browserslist: browsers }],
      'no-restricted-properties': ['error', ...newerStatics],
      'no-restricted-syntax': ['error', { selector: 'StaticBlock', message: 'Safari 15.4 lacks this part of ES2022.' }],
    },
  },
)
