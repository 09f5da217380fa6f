import js from '@eslint/js'
import { defineConfig } from 'eslint/config'
import ts from 'typescript-eslint'

export default defineConfig(js.configs.recommended, ts.configs.recommendedTypeChecked, {
  languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: `${import.meta.dirname}/..` } },
}, {
  files: ['adminpage/**/*.js'],
  rules: { 'no-undef': 'off' }, // tsc checks that
}, {
  // The scene and the views import the connection, so an import in the other direction would close a cycle.
  files: ['playground/src/{session,wire,past}.ts'],
  rules: { 'no-restricted-imports': ['error', { patterns: ['./*', '!./components', '!./past', '!./place', '!./refusals', '!./token', '!./wire'] }] },
})
