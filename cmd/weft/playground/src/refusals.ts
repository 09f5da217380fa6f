// What the person is told when the room has not taken an edit.
import type { Refusal } from '@weftsync/weft/browser'

/** Returns nothing for a note's `seen`, which is refused together with its text. */
export function explain({ rule, field, values }: Refusal): string | undefined {
  const yours = typeof values.text === 'string' && values.text ? ` Your text was: “${values.text}”` : ''
  if (rule !== 'conflict' && rule !== 'deleted') return `The server has refused that edit (rule “${rule}”).${yours}`
  if (values._exists === false) return 'Somebody has written on the note that you removed, so it stays.'
  if (field === 'seen') return undefined
  if (rule === 'deleted') return `Somebody has removed the note that you were writing on.${yours}`
  return `Somebody else has changed that note, so their text stays.${yours}`
}
