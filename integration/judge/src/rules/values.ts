// The values that pages write under rules: right ones, and careless ones.
import { Board, boardKey, fieldsOf, idOf, kindOf } from '../app'
import type { Fields, Patch, View } from '../app'
import { ancestors, components, documentKinds } from './app'
import type { RuledStory } from './story'

export const framesOf = (view: View) => Object.keys(view).filter((key) => kindOf(key) === 'Frame').map(idOf).sort()
export const namesOf = (key: string) => Object.keys(fieldsOf(components[kindOf(key)] ?? Board))

/** Returns a value that an honest page with this view may write. Some are as long or as high as the schema allows. */
export function rightValue(story: RuledStory, view: View, key: string, name: string): unknown {
  const n = story.serial()
  const choices: Record<string, unknown[]> = {
    parent: [null, ...framesOf(view).filter((id) => ![id, ...ancestors(view, id)].includes(idOf(key)))],
    position: [[n, -n / 8]],
    level: [0, n % 256, 255],
    shape: ['oval', 'square'],
    name: [`n${n}`, 'é'.repeat(8), '<b onclick="">'],
    html: [`<p>${n} <strong>is</strong> &lt; "it's" &amp; more</p>`, `<p style="text-align: center;"><em>${n}</em><br></p>`, `<p><a href="https://example.com/${n}">a</a></p>`],
    link: ['', `/boards/${n}`, `https://example.com/?a=${n}&b=javascript:`],
    tags: [[], [`t${n}`], ['12345678', '', 'ü']],
    points: [[n, 0, 0, 0], [n, n, 0.5, -1]],
    done: [true, false],
    text: [`t${n}`],
    x: [n, 1e300],
  }
  return story.random.pick(choices[name])
}

export function rightFields(story: RuledStory, view: View, key: string): Fields {
  return Object.fromEntries(namesOf(key).map((name) => [name, rightValue(story, view, key, name)]))
}

const harmfulHTML = ['<img src=x onerror="alert(1)">kept', '<p onclick="alert(1)">kept</p>', '<script>alert(1)</script>', '<a href="javascript:alert(1)">kept</a>']
const harmfulLinks = ['javascript:alert(1)', ' Java\tScript:alert(1)', 'data:text/html,x']

/** Returns a value that the careless build can hold. */
export function laxValue(story: RuledStory, view: View, key: string, name: string): unknown {
  const choices: Record<string, unknown[]> = { parent: [null, ...framesOf(view)], html: harmfulHTML, link: harmfulLinks }
  if (kindOf(key) === 'Frame') Object.assign(choices, { level: [-1, 0.5, 256], shape: ['', 'star'], name: ['x'.repeat(17), 'é'.repeat(20)] })
  return name in choices && !story.random.oneIn(3) ? story.random.pick(choices[name]) : rightValue(story, view, key, name)
}

const anything: unknown[] = [
  ...[null, null, null, true, false, 0, 1, -1, 1.5, 300, 1e40, '', 'square', 'star', 'x'.repeat(200), ...harmfulHTML, ...harmfulLinks],
  ...[[], [1], [1, 2], [null, 2], [1, 2, 3, 4, 5], ['a', 'b'], ['x'.repeat(40)], [null], [[1], [2]], [{}, {}], harmfulHTML.slice(0, 1)],
  ...[{}, { 0: 1, 1: 2 }, { 1: 1 }, { length: 3 }, { toString: 1 }],
  ...[2, 4, 9].map((len) => ({ __buf: 1, len, runs: [[1, [5]]] })),
]
const oddNames = ['extra', '_version', 'constructor', 'toString', '__proto__']
const oddKeys = ['odd/Unknown', 'odd/constructor', 'odd/Board', 'odd/Cursor', 'SINGLETON/Frame', 'SINGLETON/Unknown']

/** Returns a patch as a script with bugs may write it: creations, updates and deletions with any value in any field. */
export function carelessPatch(story: RuledStory, view: View): Patch {
  const { random } = story
  const patch: Patch = {}
  for (let n = random.below(3); n >= 0; n--) {
    const fresh = `e${story.serial()}/${random.pick(documentKinds)}`
    const key = random.pick([fresh, fresh, ...Object.keys(view).sort(), ...(random.oneIn(3) ? oddKeys : [])])!
    const creates = !(key in view) || key === boardKey || random.oneIn(4)
    if (key !== boardKey && random.oneIn(8)) {
      patch[key] = { _exists: false }
      continue
    }
    // A page resets what a whole component lacks, so only a new one omits fields.
    const names = [...namesOf(oddKeys.includes(key) ? boardKey : key).filter(() => (creates && key in view) || random.oneIn(2)), ...oddNames.filter(() => random.oneIn(10))]
    const value = (name: string) => (name === 'parent' && !random.oneIn(4) ? (random.pick(framesOf(view)) ?? null) : random.oneIn(3) && !oddNames.includes(name) ? rightValue(story, view, key, name) : random.pick(anything))
    patch[key] = Object.fromEntries([...(creates ? [['_exists', true]] : []), ...names.map((name) => [name, value(name)])]) as Fields
    // The schema does not describe the values of an older version.
    if (creates && kindOf(key) === 'Badge') patch[key]._version = random.pick(['same', 'newer', 7])
  }
  return patch
}

export function carelessPresence(story: RuledStory, view: View): Patch {
  const key = story.random.pick(['script/Cursor', 'script/Cursor', ...Object.keys(view).sort()])!
  return { [key]: { _exists: true, position: story.random.pick(anything), tags: story.random.pick(anything) } }
}
