// A tab joins its later changes into an unsent edit, and drops what they take back. So before anyone else sends the stored edits of a tab
// that may be open, that tab is asked to seal them.
import { editIdOf } from './pending.js'
import type { Edit } from './pending.js'
import type { Platform } from './platform.js'
import { sleep } from './timers.js'

export type Tabs = Pick<Platform, 'requestSeal'>

/** In milliseconds. A tab that takes longer is frozen, and gets the request before its user can do anything. */
const answerTime = 200

/** Returns the edits up to the last one of each tab that is final. */
function upTo(edits: Edit[], isFinal: (edit: Edit) => boolean): Edit[] {
  const last = new Map<string, number>()
  for (const { tab, number } of edits.filter(isFinal)) last.set(tab, Math.max(number, last.get(tab) ?? 0))
  return edits.filter(({ tab, number }) => number <= (last.get(tab) ?? 0))
}

/** Returns those of a board's stored edits into which their tabs will join nothing more. */
export async function sealedEdits(platform: Tabs, prefix: string, read: () => Promise<Edit[]>): Promise<Edit[]> {
  const edits = await read()
  if (!platform.requestSeal || upTo(edits, ({ sealed = false }) => sealed).length === edits.length) return edits
  platform.requestSeal(prefix)
  await sleep(answerTime, new AbortController().signal)
  const unchanged = new Set(edits.map(editIdOf))
  return upTo(await read(), (edit) => edit.sealed ?? unchanged.has(editIdOf(edit)))
}
