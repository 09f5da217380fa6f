// Finds out who the caller is and how the server is, and enters the view that the address names.
import { find, plain, set } from './dom.js'
import { clock } from './format.js'
import { showHealth, showSilence } from './health.js'
import { askForKey, showCaller } from './key.js'
import { showOverview } from './overview/overview.js'
import { Poller } from './poller.js'
import { showRoom } from './room/room.js'
import { messageOf, requestJSON, statusOf } from './server.js'
import { View } from './view.js'

/** @type {Me | undefined} */
let me
/** @type {View | undefined} */
let view

function roomInAddress() {
  try {
    return decodeURIComponent(/^#room=(.+)$/.exec(location.hash)?.[1] ?? '')
  } catch {
    return '' // not an address that the page has made
  }
}

function enter() {
  view?.end()
  const room = roomInAddress()
  document.title = room ? `${plain(room)} – Weft` : 'Weft'
  view = me && new View(room ? 'room' : 'overview', document.querySelector('main') ?? document.body, me)
  if (!view) return
  if (room) showRoom(view, room)
  else showOverview(view)
  view.refresh()
  scrollTo(0, 0)
}

/** @param {Me | undefined} caller A key's scopes can change while the page is open. */
function become(caller) {
  if (JSON.stringify(caller) === JSON.stringify(me)) return
  me = caller
  showCaller(me)
  enter()
}

const never = new AbortController().signal

async function check() {
  try {
    become(await requestJSON(never, '/v1/me'))
    showHealth(await requestJSON(never, '/v1/health'))
    set(find(document, 'live'), `as of ${clock(Date.now())}`)
  } catch (error) {
    if (statusOf(error) === undefined) throw error
    showSilence(error)
    if (statusOf(error) !== 401) return
    become(undefined)
    askForKey(messageOf(error))
  }
}

addEventListener('hashchange', enter)
new Poller(check, never).now()
