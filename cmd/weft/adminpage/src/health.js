// The card above every view. It repeats the findings of /v1/health, and draws no conclusions of its own.
import { find, h, list, set } from './dom.js'
import { many, withLocalTimes } from './format.js'
import { messageOf, statusOf } from './server.js'

const card = find(document, 'verdict')
/** How many nodes a finding names. */
const maxNamed = 5

/** @param {string} text */
const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1)

/** @param {Health} health */
export function showHealth({ status, findings }) {
  if (status === 'ok') return show(status, 'All is well', '')
  const title = findings[0]?.effect ?? 'The health is not known'
  const note = findings.every(({ cause }) => cause) ? '' : 'To see the cause and what to do, use a key with the scope nodes for all rooms.'
  show(status, title, note, findings.filter(({ effect, cause }) => cause ?? effect !== title))
}

/**
 * Says that the server has not told its health.
 * @param {unknown} error
 */
export function showSilence(error) {
  const status = statusOf(error)
  if (status === 0) show('critical', 'This node is not responding', 'Other nodes may be well. What you see below is not up to date.')
  else if (status === 401) show('unknown', 'An API key is needed', '')
  else show('unknown', status === 403 ? 'The request was refused' : 'The health is not known', capitalized(messageOf(error)))
}

/**
 * @param {string} state
 * @param {string} title
 * @param {string} note
 * @param {Finding[]} findings
 */
function show(state, title, note, findings = []) {
  card.dataset.state = state
  set(card.querySelector('h1'), title)
  set(find(card, 'verdict-note'), note)
  list(find(card, 'findings'), findings, (finding) => JSON.stringify([title, finding]), ({ severity, effect, cause = '', advice = [], nodes = [] }) =>
    h('li', severity,
      h('p', 'quiet small', effect === title ? '' : effect),
      h('p', 'cause', capitalized(withLocalTimes(cause))),
      h('ul', '', ...advice.map((step) => h('li', '', capitalized(withLocalTimes(step))))),
      h('p', 'quiet small', nodes.length > 0 ? `Reported by ${nodes.length > maxNamed ? many(nodes.length, 'node') : nodes.join(', ')}` : '')))
}
