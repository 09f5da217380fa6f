// No file of the judge depends on itself, not even for a type.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import test from 'node:test'

const source = path.join(import.meta.dirname, '../src')

function importsOf(file: string): string[] {
  const text = fs.readFileSync(path.join(source, file), 'utf8')
  return [...text.matchAll(/ from '(\.[^']+)'/g)].map(([, name]) => path.join(path.dirname(file), `${name}.ts`))
}

void test('the imports form no circle', () => {
  const unchecked = new Set(fs.readdirSync(source, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts')))
  function visit(file: string, importers: string[]): void {
    assert(!importers.includes(file), [...importers, file].join(' imports '))
    if (unchecked.delete(file)) for (const next of importsOf(file)) visit(next, [...importers, file])
  }
  for (const file of unchecked) visit(file, [])
})
