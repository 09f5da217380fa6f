// Random values, components and patches.
import { boardKey, laxValues, schema } from '../app'
import { ancestors, idOf, isKnown, kindOf, mapValues } from '../view'
import type { Fields, Patch, View } from '../view'
import type { Author } from './author'

export const idsOf = (view: View, kind?: string): string[] => Object.keys(view).filter((key) => (kind ? kindOf(key) === kind : key !== boardKey)).map(idOf).sort()
const namesOf = (key: string) => Object.keys(schema[kindOf(key)].fields)

/** Returns the values that an honest page with this view may write. Some are as long or as high as the schema allows. */
function rightValues(author: Author, view: View, key: string, name: string): unknown[] {
  const n = author.serial()
  switch (name) {
    case 'to':
      return [null, ...idsOf(view, kindOf(key) === 'Place' ? 'Layer' : undefined)]
    case 'parent':
      return [null, ...idsOf(view, 'Frame').filter((id) => ![id, ...ancestors(view, id)].includes(idOf(key)))]
    case 'points': {
      const [size, points] = [schema[kindOf(key)].fields.points.size!, view[key]?.points as number[] | undefined]
      return [points?.with(author.random.below(size), n) ?? Array<number>(size).fill(n)]
    }
    case 'position':
      return [[n, -n / 8], [n, 1e300]]
    case 'level':
      return [0, n % 256, 255]
    case 'shape':
      return ['oval', 'square']
    case 'name':
      return [`n${n}`, 'é'.repeat(8), '<b onclick="">']
    case 'html':
      return [`<p>${n} <strong>is</strong> &lt; "it's" &amp; more</p>`, `<p style="text-align: center;"><em>${n}</em><br></p>`, `<p><a href="https://example.com/${n}">a</a></p>`]
    case 'link':
      return ['', `/boards/${n}`, `https://example.com/?a=${n}&b=javascript:`]
    case 'tags':
      return [[], [`t${n}`], ['12345678', '', 'ü']]
    case 'author':
      return ['', 'Sam', 'Tess', `t${n}`]
    case 'done':
    case 'locked':
      return [true, false]
    default:
      return [name === 'text' ? `t${n}` : n]
  }
}

/** Returns values for some fields. With `lax`, they are values that the careless build can hold. */
export function newValues(author: Author, view: View, key: string, names = namesOf(key), lax = false): Fields {
  const value = (name: string) => {
    const wrong = lax && kindOf(key) !== 'Badge' && !author.random.oneIn(3) && (name === 'parent' ? [null, ...idsOf(view, 'Frame')] : laxValues[name])
    return author.random.pick(wrong || rightValues(author, view, key, name))
  }
  return Object.fromEntries(names.map((name) => [name, value(name)]))
}

/** Returns a change of one field or two. A backend knows the stored version of a box, and so leaves its width alone. */
export function newUpdate(author: Author, view: View, key: string, by: 'page' | 'lax page' | 'backend'): Fields {
  const names = author.random.shuffled(namesOf(key).filter((name) => name !== 'width' || (by !== 'backend' && author.random.oneIn(4))))
  return newValues(author, view, key, names.slice(0, author.random.oneIn(4) ? 2 : 1), by === 'lax page')
}

const ruledKinds = ['Frame', 'Card', 'Badge']

/** Returns the components of a new entity, of the kinds that matter in the story's mode. */
export function newEntity(author: Author, view: View, lax = false, id = `e${author.serial()}`): Patch {
  const { rules, roles } = author.story.mode
  const kinds = author.random.pick([
    ...(rules ? [['Frame'], ['Frame'], ['Frame'], ['Card'], ['Badge']] : []),
    ...(roles ? [['Note'], ['Note', 'Place'], ['Note', 'Place'], ['Stroke', 'Place'], ['Pin', 'Note'], ['Pin', 'Place'], ['Layer'], ['Remark'], ['Remark', 'Place']] : []),
    ...(rules || roles ? [] : [['Note'], ['Box'], ['Stroke'], ['Pin']]),
  ])!
  return Object.fromEntries(kinds.map((kind) => [`${id}/${kind}`, newValues(author, view, `${id}/${kind}`, undefined, lax)]))
}

/** Returns the patch with which a program creates components. It writes a box in either version. */
export function creating(author: Author, parts: Patch): Patch {
  const version = (kind: string) => (kind === 'Box' && author.random.oneIn(2) ? null : (schema[kind].versions[0] ?? null))
  return mapValues(parts, (fields, key) => ({ _exists: true, _version: version(kindOf(key)), ...fields }))
}

/** Returns a patch that no editor would write: any entities, deleted entities too, in one message. */
export function wildPatch(author: Author): Patch {
  const [{ random }, { view, snapshot }] = [author, author.story.now]
  const patch: Patch = {}
  for (let n = random.below(4); n >= 0; n--) {
    const key = random.pick([...Object.keys(snapshot.state).filter(isKnown).sort(), `e${author.serial()}/Note`, `e${author.serial()}/Note`])!
    if (key !== boardKey && random.oneIn(4)) patch[key] = { _exists: false }
    else if (key === boardKey || (key in view && !random.oneIn(4))) patch[key] = newUpdate(author, view, key, 'backend')
    // The links of a new entity may lead to another entity that the same message creates.
    else Object.assign(patch, creating(author, newEntity(author, { ...patch, ...view }, false, idOf(key))))
  }
  return patch
}

const anything: unknown[] = [
  ...[null, null, null, true, false, 0, 1, -1, 1.5, 300, 1e40, '', 'square', 'star', 'x'.repeat(200), ...laxValues.html, ...laxValues.link],
  ...[[], [1], [1, 2], [null, 2], [1, 2, 3, 4, 5], ['a', 'b'], ['x'.repeat(40)], [null], [[1], [2]], [{}, {}], laxValues.html.slice(0, 1)],
  ...[{}, { 0: 1, 1: 2 }, { 1: 1 }, { length: 3 }, { toString: 1 }],
  ...[2, 4, 9].map((len) => ({ __buf: 1, len, runs: [[1, [5]]] })),
]
const oddNames = ['extra', '_version', 'constructor', 'toString', '__proto__']
const oddKeys = ['odd/Unknown', 'odd/constructor', 'odd/Board', 'odd/Cursor', 'SINGLETON/Frame', 'SINGLETON/Unknown']

/** Returns a patch as a program with bugs may write it: creations, updates and deletions with any value in any field. */
export function recklessPatch(author: Author): Patch {
  const [{ random }, { view }] = [author, author.story.now]
  const patch: Patch = {}
  for (let n = random.below(3); n >= 0; n--) {
    const fresh = `e${author.serial()}/${random.pick(ruledKinds)}`
    const key = random.pick([fresh, fresh, boardKey, ...Object.keys(view).filter((key) => ruledKinds.includes(kindOf(key))).sort(), ...(random.oneIn(3) ? oddKeys : [])])!
    const creates = !(key in view) || key === boardKey || random.oneIn(4)
    if (key !== boardKey && random.oneIn(8)) {
      patch[key] = { _exists: false }
      continue
    }
    const like = oddKeys.includes(key) ? boardKey : key
    const whole = creates && key in view && !random.oneIn(8)
    const names = [...namesOf(like).filter(() => whole || random.oneIn(2)), ...oddNames.filter(() => random.oneIn(10))]
    const value = (name: string) => {
      if (name === 'parent' && !random.oneIn(4)) return random.pick(idsOf(view, 'Frame')) ?? null
      return random.pick(random.oneIn(3) && !oddNames.includes(name) ? rightValues(author, view, like, name) : anything)
    }
    patch[key] = Object.fromEntries([...(creates ? [['_exists', true]] : []), ...names.map((name) => [name, value(name)])]) as Fields
    if (creates && kindOf(key) === 'Badge' && author.story.allowances.use('older-version-unchecked')) patch[key]._version = random.pick(['same', 'newer', 7])
  }
  return patch
}

export function recklessPresence({ random, story }: Author): Patch {
  const key = random.pick(['script/Cursor', 'script/Cursor', ...Object.keys(story.now.view).sort()])!
  return { [key]: { _exists: true, position: random.pick(anything), tags: random.pick(anything) } }
}
