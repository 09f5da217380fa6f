// Asks for the API key, and shows what it may do.
import { find, isolated, listed, set } from './dom.js'
import { faultOfKey, keyName } from './server.js'

const dialog = /** @type {HTMLDialogElement} */ (find(document, 'ask-key'))
const input = /** @type {HTMLInputElement} */ (find(dialog, 'key-text'))
const failure = find(dialog, 'key-failed')
const change = find(document, 'key')

/** @param {string} why the present key, if there is one, was refused */
export function askForKey(why) {
  if (dialog.open) return
  set(failure, sessionStorage.getItem(keyName) ? why : '')
  dialog.showModal()
}

/** @param {Me | undefined} me */
export function showCaller(me) {
  const line = find(document, 'caller')
  line.hidden = !me || change.hidden
  if (!me) return
  dialog.close()
  const rooms = !me.rooms ? ['all'] : me.rooms.length > 0 ? listed(me.rooms) : ['none']
  set(line, 'Key: ', isolated(me.id), ` · Scopes: ${me.scopes.join(', ') || 'none'} · Rooms: `, ...rooms)
}

dialog.addEventListener('cancel', (event) => event.preventDefault())
dialog.addEventListener('submit', (event) => {
  event.preventDefault()
  const key = input.value.trim()
  input.value = ''
  set(failure, faultOfKey(key))
  if (faultOfKey(key)) return
  sessionStorage.setItem(keyName, key)
  location.reload()
})

change.hidden = !sessionStorage.getItem(keyName)
change.addEventListener('click', () => {
  sessionStorage.removeItem(keyName)
  location.reload()
})
