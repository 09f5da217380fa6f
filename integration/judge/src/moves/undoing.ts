// The parts that several of the backend's moves share.
import type { Undone } from '../backend'
import { Failure } from '../failure'
import type { Story } from '../story'
import { equal, json } from '../view'
import type { View } from '../view'

/** Makes a restore or a revert after a dry run, which must change nothing and give the same answer. */
export async function undoing({ backend, now }: Story, route: 'restore' | 'revert', request: object): Promise<Undone> {
  const foretold = await backend.undo(route, request, true)
  if (!equal(await backend.document(), now.snapshot)) throw new Failure('dry runs', 'the dry run has changed the document')
  const answer = await backend.undo(route, request)
  if (!equal({ ...foretold, timestamp: answer.timestamp }, answer)) throw new Failure('dry runs', `the dry run said ${json(foretold)}, the answer is ${json(answer)}`)
  return answer
}

/** Deletes the room, and lets `create` make it again with `view`. The pages are offline afterwards. */
export async function recreate(story: Story, view: View, create: () => Promise<unknown>): Promise<void> {
  await story.everybodyLeaves()
  await story.settle()
  await story.backend.delete()
  await create()
  await story.oracle.changed('create', (model) => model.create(view))
}
