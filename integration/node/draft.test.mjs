// Tests src/draft.ts: several users type in one playground note at once, in a room where the last whole
// text wins. Keystrokes, texts and acks arrive in random order.
import assert from 'node:assert/strict'
import test from 'node:test'

const source = new URL('../../cmd/weft/playground/src/draft.ts', import.meta.url)

/** Seeded random numbers in [0, 1). */
function randoms(seed) {
  let state = seed + 1
  return () => {
    state = (state * 48271) % 2147483647
    return (state - 1) / 2147483646
  }
}

/** A page whose draft is edited and synced with the note the way the real client does it. */
class Page {
  /** Messages from the room, in order, and writes it has not acknowledged yet. */
  inbox = []
  unanswered = 0

  constructor(Draft, note) {
    this.note = this.known = note
    this.draft = new Draft(note.text, note.seen)
    this.caret = note.text.length
  }

  write(text, caret, room) {
    this.draft.write(text)
    this.caret = caret
    this.exchange(room)
  }

  hear(room) {
    const note = this.inbox.shift()
    if (note === 'answer') this.unanswered--
    // The client ignores updates to a field while its own write to it is in flight.
    else if (this.unanswered === 0) this.note = note
    this.exchange(room)
  }

  exchange(room) {
    const { draft, note } = this
    if (note !== this.known) [this.caret] = draft.takeIn(note.text, note.seen, [this.caret])
    this.known = note
    if (draft.text === note.text) return
    this.note = this.known = { text: draft.text, seen: draft.seen }
    this.unanswered++
    room.push([this, this.note])
  }
}

test('letters typed at once stay, and deleted ones stay away', async () => {
  const modules = await Promise.all([1, 2, 3].map((page) => import(`${source}?${page}`)))
  for (let seed = 0; seed < 4000; seed++) {
    const random = randoms(seed)
    const pick = (list) => list[Math.floor(random() * list.length)]
    // Letters either repeat often or are unique, which shows which one was deleted.
    const alike = seed % 2 === 0
    const start = { text: alike ? 'Ann was here, and Bob' : '0123456789', seen: '' }
    const pages = modules.slice(0, pick([2, 3])).map(({ Draft }) => new Page(Draft, start))
    for (const page of pages) page.caret = Math.floor(random() * (start.text.length + 1))
    const letters = [...start.text]
    const deleted = new Set()
    const room = []
    for (let left = 40; ; ) {
      const busy = pages.filter((page) => page.inbox.length > 0)
      if (left > 0 && random() < 0.3) {
        left--
        const page = pick(pages)
        const [before, after] = [page.draft.text.slice(0, page.caret), page.draft.text.slice(page.caret)]
        if (!alike && before !== '' && random() < 0.3) {
          deleted.add(before.at(-1))
          page.write(before.slice(0, -1) + after, before.length - 1, room)
        } else {
          const letter = alike ? pick('abehn ') : String.fromCharCode(0x4e00 + left)
          letters.push(letter)
          page.write(before + letter + after, before.length + 1, room)
        }
      } else if (room.length > 0 && random() < 0.5) {
        const [sender, note] = room.shift()
        for (const page of pages) page.inbox.push(page === sender ? 'answer' : note)
      } else if (busy.length > 0) pick(busy).hear(room)
      else if (left === 0 && room.length === 0) break
    }
    const expected = letters.filter((letter) => !deleted.has(letter)).sort().join('')
    for (const { draft } of pages) {
      assert.equal(draft.text, pages[0].draft.text, `seed ${seed}: the pages differ`)
      assert.equal([...draft.text].sort().join(''), expected, `seed ${seed}: ${draft.text}`)
    }
  }
})
