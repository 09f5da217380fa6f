// Reads the edits that releases 0.7 to 0.10 have stored. Those merged a text into edits that the room might have had already.
import { editorRules } from './editor/fields.js'
import type { Edit } from './pending.js'
import { fieldChangesOf, refusalOf, setBase } from './rebase.js'
import type { Refusal } from './types.js'

interface OldEdit extends Edit {
  /** By key, the words that have lost a conflict, and which the user has not got back yet. */
  lost?: Record<string, string>
  /** By key, a text as it was last sent, if a merge has changed it in the patch since. */
  sentTexts?: Record<string, { base: string; mine: string }>
}

/** Brings the edits of one tab into today's form, in place. It returns the conflicts that they had yet to report. */
export function upgradeEdits(edits: OldEdit[]): Refusal[] {
  const refusals: Refusal[] = []
  /** By key, the text that the previous edit had before a merge. */
  const lastSent = new Map<string, string>()
  for (const edit of edits.filter(({ fromEditor, merge, bases }) => fromEditor && bases && !merge)) {
    const { lost = {}, sentTexts = {} } = edit
    edit.lost = edit.sentTexts = undefined
    edit.merge = editorRules
    for (const change of Object.keys(edit.patch).flatMap((key) => fieldChangesOf(edit, key))) {
      const { key, field } = change
      const sent = sentTexts[key]
      const words = lost[key]
      // In its first form, the text meets its conflict again.
      if (words !== undefined && !sent) refusals.push(refusalOf(change, 'conflict', 'someone else has changed the same sentence', words))
      if (sent) edit.patch[key] = { ...edit.patch[key], [field]: sent.mine }
      const base = sent?.base ?? lastSent.get(key)
      if (base !== undefined) setBase(edit, key, { [field]: base })
      if (sent) lastSent.set(key, sent.mine)
      else lastSent.delete(key)
    }
  }
  return refusals
}
