// The mode of the rules, how often each was broken, and by whom.
import { h, isolated, list, roomLink, set } from '../dom.js'
import { number, when } from '../format.js'
import { newestFirst } from './events.js'

/** @import { View } from '../view.js' */

const modes = {
  none: '',
  enforce: 'Enforced: what breaks a rule is refused or repaired.',
  report: 'Report mode: what breaks a rule is counted, and stored as it is.',
}

const maxEvents = 10

/**
 * Returns the function that takes the events of the rules.
 * @param {View} view
 */
export function watchRules(view) {
  const hasCounts = view.needs('nodes', 'rules-counted')
  view.watch('rules', async () => {
    /** @type {Rules} */
    const { mode, counts = {} } = await view.json('/v1/rules')
    view.get('rules').hidden = mode === 'none'
    set(view.get('rules-mode'), modes[mode])
    const broken = Object.entries(counts).filter(([, n]) => n > 0).sort((a, b) => b[1] - a[1])
    view.get('rules-kept').hidden = broken.length > 0 || !hasCounts
    if (!hasCounts) return
    view.get('rules-counted').hidden = broken.length === 0
    list(view.get('rule-counts'), broken, String, ([rule, n]) => h('tr', '', h('td', '', rule), h('td', 'n', number(n))))
  })
  /** @type {NodeEvent[]} */
  const events = []
  return (/** @type {NodeEvent} */ event) => {
    events.push(event)
    events.sort(newestFirst).splice(maxEvents)
    list(view.get('rule-events'), events, (one) => JSON.stringify(one), lineOf)
    view.get('rules-latest').hidden = false
  }
}

/** @param {NodeEvent} event It describes the last of `count` violations. */
function lineOf({ time, description, cause, component, author, subject, count }) {
  const line = h('li', '', h('time', '', when(time)), description ?? cause)
  if (component) line.append(' in ', isolated(component))
  if (author) line.append(', by ', isolated(author))
  if (subject) line.append(', in room ', roomLink(subject, isolated(subject)))
  if (count > 1) line.append(h('span', 'quiet', ` (the last of ${number(count)})`))
  return line
}
