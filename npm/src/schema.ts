// The command `weft schema`.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { isDeepStrictEqual, parseArgs } from 'node:util'
import { type Definition, definitionsIn } from './definitions.js'
import { importModule } from './modules.js'

const usage = `Usage: weft schema [--out FILE] [--check] MODULE…

Writes the schema of the synced components and singletons that the modules export: one by one, in
a list, or in an object such as a plugin. A module is a TypeScript or JavaScript file, or the name
of an installed package. It is run in Node, so it must not need a browser. Its imports of views,
styles and images are passed over.

  --out FILE   where the schema is kept (default schema.json; - prints it)
  --check      write nothing, and fail if the file is missing or out of date`

/** The schema's entries by name, as plain JSON values. */
type Components = Map<string, unknown>

function describe({ sync, isSingleton, migrations, schema }: Definition): unknown {
  const fields = Object.fromEntries(Object.entries(schema).map(([name, field]) => [name, field.def]))
  return JSON.parse(JSON.stringify({ sync, singleton: isSingleton === true, versions: migrations.map(({ name }) => name), fields }))
}

async function load(modules: string[]): Promise<Components> {
  const components: Components = new Map()
  for (const module of modules) {
    const found = [...definitionsIn(await importModule(module))]
    if (found.length === 0) throw new Error(`${module} exports nothing that was made by defineCanvasComponent or defineCanvasSingleton`)
    const synced = found.filter(({ sync }) => sync === 'document' || sync === 'ephemeral')
    for (const definition of synced.sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name))) {
      const entry = describe(definition)
      if (!isDeepStrictEqual(components.get(definition.name) ?? entry, entry))
        throw new Error(`${module}: two different components have the name "${definition.name}"`)
      components.set(definition.name, entry)
    }
  }
  if (components.size === 0) throw new Error("none of the components is synced: give them sync: 'document' or 'ephemeral'")
  return components
}

/** One line for each component keeps a diff short. */
const format = (components: Components) =>
  `{"components":{\n${[...components].map(([name, entry]) => `${JSON.stringify(name)}:${JSON.stringify(entry)}`).join(',\n')}\n}}\n`

/** Says how a file differs from the components, or nothing if it is current. Its layout does not matter. */
function describeStaleness(file: string, components: Components): string | undefined {
  if (!existsSync(file)) return 'does not exist'
  let stored: Components
  try {
    stored = new Map(Object.entries((JSON.parse(readFileSync(file, 'utf8').trim()) as { components: object }).components))
  } catch {
    return 'is not a schema'
  }
  const differing = [...new Set([...components.keys(), ...stored.keys()])].filter(
    (name) => !isDeepStrictEqual(stored.get(name), components.get(name)),
  )
  if (differing.length > 0) return `is out of date for ${differing.join(', ')}`
}

/** Waits until the text is written, because the process ends whatever the modules have left running. */
const print = (text: string) => new Promise((done) => process.stdout.write(text, done))

function parse(args: string[]) {
  const options = {
    out: { type: 'string', short: 'o', default: 'schema.json' },
    check: { type: 'boolean' },
    help: { type: 'boolean', short: 'h' },
  } as const
  try {
    const { values, positionals: modules } = parseArgs({ args, options, allowPositionals: true })
    if (modules.length === 0 && !values.help) throw new Error('name the modules that define your components')
    return { ...values, modules }
  } catch (error) {
    console.error(`weft: ${(error as Error).message}\n\n${usage}`)
  }
}

/** Runs the command and returns its exit code. */
export async function schemaCommand(args: string[]): Promise<number> {
  const options = parse(args)
  if (!options) return 2
  if (options.help) return print(`${usage}\n`).then(() => 0)
  const { modules, out, check } = options
  const components = await load(modules)
  if (check) {
    const stale = describeStaleness(out, components)
    if (stale)
      throw new Error(`${out} ${stale}: run \`weft schema ${args.filter((arg) => arg !== '--check').join(' ')}\` and commit the result`)
  } else if (out === '-') {
    await print(format(components))
  } else {
    // A schema with a merge conflict is no longer JSON, and may still be replaced.
    const old = existsSync(out) ? readFileSync(out, 'utf8').trim() : ''
    if (old && !/"components"\s*:/.test(old))
      throw new Error(`${out} is not a schema, so it was left as it is: name another file with --out`)
    mkdirSync(dirname(out), { recursive: true })
    writeFileSync(out, format(components))
    console.error(`Wrote ${out} with ${[...components.keys()].join(', ')}.`)
  }
  return 0
}
