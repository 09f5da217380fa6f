// A tab on the bench that is in a stand-in room.
import type { Options } from '../types'
import type { components } from '../../../../integration/judge/src/app'
import type { Frame } from '../../../../integration/judge/src/site/site'
import type { Patch } from '../../../../integration/judge/src/view'
import { newBrowser, openTab, pass } from './bench'
import type { StandInRoom } from '../../../../integration/judge/src/browser/room'

export async function member(room: StandInRoom, build: typeof components, options: Partial<Options>, browser = newBrowser()) {
  const tab = await openTab({ build, browser }, options)
  const whole = () =>
    Object.fromEntries(Object.entries(room.state).map(([key, data]) => [key, data ? { ...data, _exists: true } : { _exists: false }]))
  const takeEdits = () => tab.sent.splice(0).filter(({ documentPatches }) => documentPatches)
  await tab.join(whole(), room.timestamp)
  const self = {
    ...tab,
    room,
    /** The edits that the room has been asked about. */
    asked: [] as Frame[],
    value: (key: string, field: string) => (tab.frame(), tab.store.getState()[key]?.[field]),
    others: (patch: Patch) => tab.hear({ type: 'patch', clientId: 'agent', documentPatches: [patch], timestamp: room.write(patch) }),

    /** Answers the edits that were sent, and returns the patches of those that the room has applied. */
    async answer(wait = 50) {
      await pass(wait)
      const applied: Patch[] = []
      for (const edit of takeEdits()) {
        const ack = room.receive(edit)
        self.asked.push(edit)
        if (!('applied' in ack)) applied.push(edit.documentPatches![0])
        tab.hear(ack)
      }
      await pass(0)
      return applied
    },

    /** Answers until nothing more is sent, and returns the patches that the room has applied. */
    async settle() {
      const applied: Patch[] = []
      for (let round = 0; round < 8; round++) applied.push(...(await self.answer(350)))
      return applied
    },

    /** Refuses the first edit that was sent. Those that build on it are stale. */
    async refuse(refused: object[]) {
      for (const [i, edit] of takeEdits().entries())
        tab.hear(i > 0 ? room.receive(edit) : { type: 'ack', messageId: edit.messageId, timestamp: room.timestamp, applied: [], refused })
      await pass(0)
    },

    /** Lets the first edits that were sent reach the room, whose acks are lost. */
    loseAcks: (count = Infinity) =>
      takeEdits()
        .slice(0, count)
        .forEach((edit) => room.receive(edit)),

    /** Joins again, after others have made a change. What the tab has sent is lost. */
    async comeBack(missed: Patch = {}, greeting = {}) {
      tab.end(1012)
      tab.client.connection.start()
      await pass(0)
      tab.sent.length = 0
      room.write(missed)
      await tab.join(whole(), room.timestamp, greeting)
    },

    async undo(way: 'undo' | 'redo' = 'undo') {
      tab.frame()
      tab.store[way]()
      tab.frame()
      await pass(50)
    },
  }
  return self
}
