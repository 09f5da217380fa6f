// A sign must not cover more than its row in the manual, or another failure could hide behind it.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { after, test } from 'node:test'
import { Allowances } from './allowances'
import type { RoomFinding } from './oracle/findings'
import { Timeline } from './oracle/timeline'
import { Player } from './player'
import { pinnedToLostNote } from './signs'
import { SimulatedSite, endSimulator } from './site/simulated'
import { Story } from './story'
import { parse } from './storyfile'

after(endSimulator)

/** Plays a story, and returns what the oracle would find if a page's last answer had not brought the edit of e19 back. */
async function lossOfEdit(text: string, name = 'Sam'): Promise<RoomFinding> {
  const { mode, lines } = parse('the story', text)
  const site = new SimulatedSite(mode)
  const story = new Story(site, new Allowances([]))
  const player = new Player(story)
  try {
    await story.begin()
    for (const line of lines) assert.ifError(await player.play(line))
    await story.check()
  } finally {
    site.close()
  }
  const { moments } = story.oracle.timeline
  const answer = moments.findLast(({ kind, author }) => kind === 'resync' && author === name)!
  const timeline = new Timeline()
  timeline.moments.push(...moments.slice(1, answer.index))
  const returned = { page: story.pages.find((page) => page.name === name)!, held: answer.held, pending: {}, refused: {} }
  return { key: 'e19/Place', field: 'x', actual: 23, expected: 119, unchanged: true, timeline, before: timeline.now, after: answer.snapshot, cause: answer, mode, returned }
}

const pinned = fs.readFileSync(path.join(import.meta.dirname, '../stories/allowances/pinned-to-lost-note.story'), 'utf8')

void test('pinned-to-lost-note covers its story, but only the lost edit', async () => {
  const finding = await lossOfEdit(pinned)
  assert(pinnedToLostNote(finding))
  assert(!pinnedToLostNote({ ...finding, expected: 120 }))
})

const ending = (lines: string) => pinned.replace(/12\. .*/, lines)
void test('pinned-to-lost-note covers a student who returns later', async () => {
  assert(pinnedToLostNote(await lossOfEdit(ending('12. Max connects\n13. Sam connects'))))
})

const others: Record<string, [story: string, page?: string]> = {
  "the note is a teacher's": [pinned.replaceAll('Sam', 'Tess'), 'Tess'],
  "the note is another student's": [pinned.replace('8. Sam,', '8. Sam, Sue,').replace('12. Sam,', '12. Sue,'), 'Sue'],
  'the note is not lost': [pinned.replace(/3\. (.*)\n4\. (.*)\n5\. .*/, '3. $2\n4. Sam, Max connect at the same time\n5. $1').replace(/8\. .*\n/, '')],
  'the pin names another entity': [pinned.replace('{"to":"e50"}', '{"to":"title"}')],
  'the student returns earlier': [ending('12. Sam connects\n13. Max connects')],
}
for (const [name, [text, page]] of Object.entries(others)) {
  void test(`pinned-to-lost-note covers nothing if ${name}`, async () => assert(!pinnedToLostNote(await lossOfEdit(text, page))))
}
