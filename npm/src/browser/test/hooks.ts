// Lets Node run the module's source, which has parameter properties and names its files as they are built.
import { existsSync, readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { transformSync } from 'esbuild'

const memoryDatabase = new URL('../../../../integration/judge/src/browser/storage.ts', import.meta.url).href
const isSource = (url = '') => url.endsWith('.ts')

registerHooks({
  resolve(name, context, next) {
    if (name === 'idb') return next(memoryDatabase)
    if (!isSource(context.parentURL)) return next(name, context)
    // The judge's helpers must get the same copy of a package as the tests.
    if (!name.startsWith('.')) return next(name, { ...context, parentURL: import.meta.url })
    const files = ['.ts', '/index.ts'].map((ending) => new URL(name.replace(/\.js$/, '') + ending, context.parentURL))
    return next(files.find((file) => existsSync(file))?.href ?? name, context)
  },
  load(url, context, next) {
    if (!isSource(url)) return next(url, context)
    const { code } = transformSync(readFileSync(new URL(url), 'utf8'), {
      loader: 'ts',
      format: 'esm',
      sourcemap: 'inline',
      sourcefile: url,
    })
    return { format: 'module', source: code, shortCircuit: true }
  },
})
