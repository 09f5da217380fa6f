// The timeline and the moderation on a room's page, and the panel of the rules. This file connects the timeline to the page and its controls.
import { onDrag } from './chart'
import './moderation'
import { byId } from './parts'
import './rules'
import { chooseEverything, chooseSpan } from './span'
import { Timeline } from './timeline'

let shown: Timeline | null = null

window.timeline = {
  show(room) {
    if (room === (shown?.room.id ?? null)) return
    shown?.close()
    for (const id of ['undo', 'difference']) byId<HTMLDialogElement>(id).close()
    chooseEverything()
    shown = room !== null && may('rooms:read') ? new Timeline(room) : null
    byId('history').hidden = shown === null
  },
  note: (facts) => shown?.note(facts),
}

byId('unbuilt').remove()

const on = (id: string, type: string, act: (event: Event) => void) => byId(id).addEventListener(type, act)
const reload = () => void shown?.load()

onDrag((from, to) => {
  chooseSpan(from, to)
  reload()
})
on('span-hour', 'click', () => {
  chooseSpan(Date.now() - 3_600_000)
  reload()
})
on('span-all', 'click', () => {
  chooseEverything()
  reload()
})
on('span-from', 'change', reload)
on('span-to', 'change', reload)
on('history-reload', 'click', reload)
on('span-author', 'change', () => shown?.draw())
on('span-changes', 'click', () => shown?.showSpan())
on('span-undo', 'click', () => shown?.undoSpan())
on('more-items', 'click', () => shown?.more())
on('older-items', 'click', () => void shown?.load(true))
on('version-form', 'submit', (event) => {
  event.preventDefault()
  void shown?.saveVersion(byId<HTMLInputElement>('version-name'))
})
on('undo-cancel', 'click', () => byId<HTMLDialogElement>('undo').close())
on('difference-close', 'click', () => byId<HTMLDialogElement>('difference').close())
