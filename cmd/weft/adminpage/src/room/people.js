// Who is in a room: each person by name, with their tabs beneath.
import { button, h, inShownOrder, isolated, isUnderPointer, list, set } from '../dom.js'
import { rights, since } from '../format.js'
import { unlessMissing } from '../server.js'
import { guardAim } from './aim.js'
import { askToModerate, setPermissions } from './moderate.js'

/** @import { RoomClient } from './client.js' */

/**
 * The sessions of one subject. A client whose token names nobody counts as a person of its own.
 * @typedef {{ key: string, subject: string | null, clientId: string, name: string, tabs: Session[] }} Person
 */

/** @param {Person} person */
const keyOf = (person) => person.key

/** @param {Session[]} sessions */
function peopleOf(sessions) {
  /** @type {Map<string, Person>} */
  const people = new Map()
  for (const session of sessions.toSorted((a, b) => Date.parse(a.connectedAt ?? '') - Date.parse(b.connectedAt ?? ''))) {
    const { subject, clientId, metadata } = session
    const key = subject === null ? `client ${clientId}` : `subject ${subject}`
    const person = people.get(key) ?? { key, subject, clientId, name: subject ?? clientId, tabs: [] }
    if (typeof metadata?.name === 'string' && metadata.name.trim()) person.name = metadata.name
    person.tabs.push(session)
    people.set(key, person)
  }
  return [...people.values()].sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }) || a.key.localeCompare(b.key))
}

export class People {
  /** @type {Person[]} */
  #present = []
  /** @type {Person[]} also those who have left while the rows were held */
  #shown = []
  /** Set once an action has been taken, whose result the operator expects to see. */
  #mayMove = false
  #room
  #rows

  /** @param {RoomClient} room */
  constructor(room) {
    const { view } = room
    this.#room = room
    this.#rows = view.get('people-list')
    guardAim(view, this.#rows, view.get('people-failed'))
    this.#rows.addEventListener('pointerleave', () => this.#draw(false))
    view.watch('people', async () => {
      const mayMove = this.#mayMove
      this.#mayMove = false
      /** @type {Session[] | null} */
      const sessions = await unlessMissing(view.all(room.path('sessions')), null)
      this.#present = peopleOf(sessions ?? [])
      room.guests.clear()
      for (const { subject, name } of this.#present) {
        if (subject === null) {
          room.guests.add(name)
        } else {
          room.names.set(subject, name)
          room.subjects.add(subject)
        }
      }
      set(view.get('nobody'), sessions ? 'Nobody is connected.' : 'Nobody is connected, since there is no such room now.')
      this.#draw(sessions !== null && !mayMove && isUnderPointer(this.#rows))
    })
  }

  /** How many people are here. */
  get count() {
    return this.#present.length
  }

  /** @param {boolean} hold whether every row must keep its place and its height */
  #draw(hold) {
    const rows = this.#rows
    const present = new Set(this.#present.map(keyOf))
    const left = this.#shown.filter(({ key }) => !present.has(key)).map((person) => ({ ...person, tabs: [] }))
    this.#shown = hold ? inShownOrder(rows, [...this.#present, ...left], keyOf) : this.#present
    const heights = [...rows.children].map((row) => (hold ? `${row.getBoundingClientRect().height}px` : ''))
    rows.classList.toggle('held', hold)
    heights.forEach((height, at) => /** @type {HTMLElement} */ (rows.children[at]).style.setProperty('height', height))
    list(rows, this.#shown, keyOf, ({ key }) => this.#newRow(key), update)
    this.#room.view.get('nobody').hidden = this.#shown.length > 0
  }

  /** @param {string} key */
  #newRow(key) {
    const { view } = this.#room
    const done = () => (this.#mayMove = true)
    /** @param {(person: Person) => unknown} act */
    const withPerson = (act) => () => this.#shown.filter((person) => person.key === key).forEach(act)
    const toggle = button('', withPerson((person) =>
      view.act(toggle, view.get('people-failed'), () => setPermissions(this.#room, person, toggle.value === 'readwrite' ? 'readwrite' : 'readonly').then(done))))
    const moderate = button('Moderate…', withPerson((person) => askToModerate(this.#room, person, done)))
    const who = h('span', 'who')
    const tabs = h('ul', 'tabs quiet small')
    return Object.assign(h('li', '', h('div', 'line', who, h('span', 'do', toggle, moderate)), tabs), { who, toggle, tabs })
  }
}

/**
 * @param {HTMLElement & { who: Element, toggle: HTMLButtonElement, tabs: Element }} row
 * @param {Person} person
 */
function update(row, { subject, name, tabs }) {
  const rest = subject?.startsWith(`${name} `) ? subject.slice(name.length + 1) : subject
  const also = rest !== null && subject !== name ? [' ', isolated(rest)] : []
  row.classList.toggle('left', tabs.length === 0)
  set(row.who, h('strong', '', isolated(name)), h('span', 'quiet small', ...also, tabs.length === 0 ? ' has left' : ''))
  list(row.tabs, tabs, (tab) => tab.id, () => h('li'), (li, tab) => set(li, ...describe(tab)))
  if (tabs.length === 0) return // the button keeps its meaning, as the person may only be reloading
  const writes = tabs.some((tab) => tab.permissions === 'readwrite')
  row.toggle.value = writes ? 'readonly' : 'readwrite'
  set(row.toggle, (writes ? 'Make read-only' : 'Allow writing') + (subject === null ? ' in this tab' : ''))
}

/**
 * @param {Session} tab
 * @returns {Child[]}
 */
function describe({ clientId, permissions, role, connectedAt, node, warning }) {
  return [
    h('span', '', rights(permissions)), ...(role ? [' as ', isolated(role)] : []), ' · tab ', isolated(clientId),
    connectedAt ? ` · for ${since(connectedAt)}` : '', node ? ` on ${node}` : '', ...(warning ? [h('div', 'failed', warning)] : []),
  ]
}
