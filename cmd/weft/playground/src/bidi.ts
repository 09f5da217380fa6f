// Names come from other people. These functions keep them from reordering the text around them.

/** Removes the characters that change the direction of the text after them, or end a paragraph. */
export function plain(text: string): string {
  return text.replace(/[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu, '')
}

/** Prepares `text` for use within a sentence, where right-to-left letters would move its neighbours. */
export function isolated(text: string): string {
  return /^[ -~]*$/.test(text) ? text : `\u2068${plain(text)}\u2069`
}
