// Bundles the MCP server into dist/mcp, with the licences of what it contains. As dependencies, its packages would add
// some 19 MB to every app.

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { buildSync } from 'esbuild'

interface Manifest {
  license: string
  dependencies: Record<string, string>
}

const manifestIn = (folder: string) => JSON.parse(readFileSync(`${folder}/package.json`, 'utf8')) as Manifest

rmSync('dist/mcp', { recursive: true, force: true })
const { metafile } = buildSync({
  entryPoints: ['src/mcp/command.ts', 'src/mcp/layout-worker.ts'],
  outdir: 'dist/mcp',
  bundle: true,
  platform: 'node',
  format: 'esm',
  target: 'node26',
  external: Object.keys(manifestIn('.').dependencies),
  metafile: true,
})

/** Returns the folders of a file's package and of the packages that are compiled into the file. The latter are devDependencies only for their licences. */
function packagesIn(file: string): string[] {
  const own = /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0]
  if (!own) return []
  const inlined = readFileSync(file, 'utf8').matchAll(/^\/\/#region \S*\/(node_modules\/(?:@[^/]+\/)?[^/]+)/gm)
  return [own, ...Array.from(inlined, ([, folder]) => folder)]
}

function notice(folder: string): string {
  const name = readdirSync(folder).find((file) => /^licen[cs]e/i.test(file))
  if (!name) throw new Error(`${folder} is in the MCP server's bundle, but has no licence file`)
  return `==== ${folder.split('node_modules/').at(-1)} (${manifestIn(folder).license}) ====\n\n${readFileSync(`${folder}/${name}`, 'utf8').trim()}\n`
}

const files = Object.values(metafile.outputs).flatMap(({ inputs }) => Object.keys(inputs))
writeFileSync('dist/mcp/LICENSES.txt', [...new Set(files.flatMap(packagesIn))].sort().map(notice).join('\n'))
