// Writes a CommonJS copy of the modules in dist/, with their types, for Jest and for projects that compile to require().

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { buildSync, transformSync } from 'esbuild'

const onlyForCommand = /^(aliases|cli|mcp|modules|schema)\b/

const withCommonJsImports = (path: string): string => readFileSync(path, 'utf8').replace(/(['"]\.\.?\/[\w./-]+)\.js(?=['"])/g, '$1.cjs')

for (const name of readdirSync('dist', { recursive: true, encoding: 'utf8' })) {
  if (onlyForCommand.test(name) || !name.includes('.')) continue
  const path = `dist/${name}`
  const text = withCommonJsImports(path)
  if (name.endsWith('.d.ts')) writeFileSync(path.replace(/ts$/, 'cts'), text)
  if (name.endsWith('.js'))
    writeFileSync(
      path.replace(/js$/, 'cjs'),
      transformSync(text, { format: 'cjs', platform: 'node', define: { 'import.meta.url': '__filename' } }).code,
    )
}

// These packages are only ES modules, which Jest cannot require, so the copy of the file that needs one has it inside.
for (const [file, name, licence] of [
  ['browser/text/diff', 'node-diff3', 'LICENSE.md'],
  ['browser/conditions', '@noble/hashes', 'LICENSE'],
  ['bytes', '@noble/hashes', 'LICENSE'],
  ['follow', 'eventsource-parser', 'LICENSE'],
]) {
  const path = `dist/${file}`
  buildSync({
    stdin: { contents: withCommonJsImports(`${path}.js`), resolveDir: '.' },
    outfile: `${path}.cjs`,
    bundle: true,
    external: ['*.cjs'],
    format: 'cjs',
    platform: 'node',
    banner: { js: `/*! This file includes ${name}.\n\n${readFileSync(`node_modules/${name}/${licence}`, 'utf8')}*/` },
  })
}
