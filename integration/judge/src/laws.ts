// The laws of restores and reverts. They need no oracle for the outcome, so they also judge sequences of them.
import { isDeepStrictEqual } from 'node:util'
import { boardKey, difference, hasEntity, viewOf } from './app'
import type { View } from './app'
import { backendClient } from './backend'
import type { Story } from './story'

const json = JSON.stringify
const documentOf = (story: Story) => viewOf(story.now.snapshot.state)

/** Makes a restore or a revert after a dry run, which must change nothing and give the same answer. */
export async function undoing(story: Story, route: 'restore' | 'revert', request: object) {
  story.tell(`the backend asks for a ${route} with ${json(request)}`)
  const before = await story.backend.document()
  const foretold = await story.backend.undo(route, request, true)
  if (!isDeepStrictEqual(await story.backend.document(), before)) throw new Error('the dry run has changed the document')
  const answer = await story.backend.undo(route, request)
  if (!isDeepStrictEqual({ ...foretold, timestamp: answer.timestamp }, answer)) throw new Error(`the dry run said ${json(foretold)}, the answer is ${json(answer)}`)
  const after = viewOf((await story.backend.document()).state)
  if (route === 'revert') checkReferences(story, viewOf(before.state), after)
  return { ...answer, after }
}

/** Throws if a reference dangles that was whole. One that is older than its entity's present life may dangle again. */
function checkReferences(story: Story, before: View, after: View) {
  for (const [key, { to }] of Object.entries(after)) {
    if (typeof to !== 'string' || hasEntity(after, to) || !hasEntity(before, before[key]?.to)) continue
    const first = story.moments.findIndex(({ snapshot }) => snapshot.state[key]?.to === to)
    if (story.moments.slice(first, -1).every(({ snapshot }) => hasEntity(viewOf(snapshot.state), to))) throw new Error(`${key}: the revert has broken the reference to ${to}`)
  }
}

/** Makes a revert, and lets the model take its outcome on trust. It reports whether anything has changed. */
export async function revertOnTrust(story: Story, request: object): Promise<boolean> {
  const [before, { timestamp }] = [documentOf(story), story.now.snapshot]
  const { after } = await undoing(story, 'revert', request)
  const changed = Object.keys({ ...before, ...after }).filter((key) => !isDeepStrictEqual(before[key], after[key]))
  story.model.rewrite(Object.fromEntries(changed.map((key) => [key, [after[key]]])))
  await story.check()
  return story.now.snapshot.timestamp !== timestamp
}

/** Throws unless the room looks as it did, but for its singleton, which can lose nothing. */
export function checkIsBack(story: Story, then: View, after: string) {
  const wrong = difference(`after ${after}, the room`, { ...documentOf(story), [boardKey]: {} }, { ...then, [boardKey]: {} }, 'it had')
  if (wrong) throw new Error(wrong)
}

/** Names each author that a story has, by subject or by client. */
export function authorsOf(story: Story): object[] {
  const writers = story.pages.filter(({ traits }) => traits.writes)
  return [{ clientId: backendClient }, ...writers.map(({ name, clientId }) => (story.random.oneIn(2) ? { subject: name } : { clientId }))]
}

/** More rounds than any span needs: each undoes at least the latest change that is left. */
const mostRounds = 40

/** Reverts every author from a timestamp up to now, in any order and until nothing changes. That must give `then`. */
export async function revertEverybody(story: Story, from: number, then: View) {
  const to = story.now.snapshot.timestamp
  for (let round = 0, changed = true; changed; round++) {
    if (round === mostRounds) throw new Error('the reverts never end')
    changed = false
    for (const author of story.random.shuffled(authorsOf(story))) changed = (await revertOnTrust(story, { from, to, ...author })) || changed
  }
  checkIsBack(story, then, 'reverting everybody')
}
