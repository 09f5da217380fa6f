// Ids, metadata and documents are untrusted. They enter the page through h and set, which insert text, never markup.

/**
 * Shows control characters and changes of direction as escapes, so that they cannot reorder the page.
 * @param {string} text
 */
export const plain = (text) => text.replace(/(?![\t\n])[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`)

/**
 * Creates an element.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} name
 * @param {string} className
 * @param {Child[]} children
 */
export function h(name, className = '', ...children) {
  const element = document.createElement(name)
  if (className) element.className = className
  element.append(...children.map((child) => (typeof child === 'string' ? plain(child) : child)))
  return element
}

/**
 * Replaces an element's children, unless they read the same, so that a selection of its text survives a poll.
 * @param {Element | null | undefined} element
 * @param {Child[]} children
 */
export function set(element, ...children) {
  const next = h('span', '', ...children)
  if (element && element.textContent !== next.textContent) element.replaceChildren(...next.childNodes)
}

/**
 * Returns the element with an id, which the markup must have.
 * @param {ParentNode} root
 * @param {string} id
 */
export function find(root, id) {
  const element = root.querySelector(`#${id}`)
  if (!(element instanceof HTMLElement)) throw new Error(`the markup has no #${id}`)
  return element
}

/**
 * Isolates a name within a line, so that right-to-left letters do not move its neighbours.
 * @param {string} text
 */
export const isolated = (text) => h('bdi', '', text)

/**
 * Returns the texts that are not empty, each isolated, with commas between them.
 * @param {unknown[]} texts
 * @returns {Child[]}
 */
export const listed = (texts) => texts.flatMap((text) => (typeof text === 'string' && text ? [', ', isolated(text)] : [])).slice(1)

/** @param {string[]} classes one for each cell */
export const row = (...classes) => h('tr', '', ...classes.map((className) => h('td', className)))

/** @param {Element} element */
export const isUnderPointer = (element) => matchMedia('(hover: hover)').matches && element.matches(':hover')

/**
 * @param {string} id
 * @param {Child[]} text
 */
export const roomLink = (id, ...text) => Object.assign(h('a', '', ...text), { href: `#room=${encodeURIComponent(id.toWellFormed())}` })

/**
 * A button that ignores the second click of a double click, which would hit whatever the first has brought there.
 * @param {string} text
 * @param {() => unknown} act
 */
export function button(text, act, className = '') {
  const element = h('button', className, text)
  element.type = 'button'
  element.addEventListener('click', (event) => event.detail > 1 || act())
  return element
}

/** @type {WeakMap<Element, Map<string, HTMLElement>>} */
const rendered = new WeakMap()

/**
 * Renders the items, reusing each one's element so that it is not replaced just before a click.
 * @template T
 * @template {HTMLElement} E
 * @param {Element} parent
 * @param {T[]} items
 * @param {(item: T) => string} idOf
 * @param {(item: T) => E} make
 * @param {(element: E, item: T) => void} [update]
 */
export function list(parent, items, idOf, make, update) {
  const had = /** @type {Map<string, E> | undefined} */ (rendered.get(parent))
  const wanted = new Map(items.map((item) => [idOf(item), item]))
  for (const [id, element] of had ?? []) if (!wanted.has(id)) element.remove()
  /** @type {Map<string, E>} */
  const now = new Map()
  for (const [id, item] of wanted) {
    const element = had?.get(id) ?? make(item)
    update?.(element, item)
    if (parent.children[now.size] !== element) parent.insertBefore(element, parent.children[now.size] ?? null)
    now.set(id, element)
  }
  rendered.set(parent, now)
}

/**
 * Sorts items into the order in which {@link list} has last rendered them, with new ones at the end.
 * @template T
 * @param {Element} parent
 * @param {T[]} items
 * @param {(item: T) => string} idOf
 */
export function inShownOrder(parent, items, idOf) {
  const places = new Map([...(rendered.get(parent)?.keys() ?? [])].map((id, at) => [id, at]))
  return items.toSorted((a, b) => (places.get(idOf(a)) ?? places.size) - (places.get(idOf(b)) ?? places.size))
}
