// The editor stores a text as HTML, with a paragraph for each line.

const escapes: Record<string, string> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' }
const characters = new Map(Object.entries({ amp: '&', lt: '<', gt: '>', quot: '"', apos: "'", nbsp: '\u00a0' }))

/** Returns the value for `text.content` that shows a plain text as it is. */
export function textToHtml(text: string, alignment: 'left' | 'center' | 'right' = 'left'): string {
  if (text === '') return ''
  const escaped = text.replace(/[&<>]/g, (character) => escapes[character]).replaceAll('\0', '')
  return escaped.split(/\r\n?|\n/).map((line) => `<p style="text-align: ${alignment};">${line}</p>`).join('')
}

function decode(reference: string, name: string): string {
  if (!name.startsWith('#')) return characters.get(name) ?? reference
  const code = Number(`0${name.slice(1)}`)
  return code <= 0x10ffff ? String.fromCodePoint(code) : reference
}

/** Returns the plain text of a `text.content`. The result may contain `<`, so never show it as HTML. */
export function htmlToText(html: string): string {
  return html
    .replace(/<\/p>(?=<\/(li|td|th)>)/gi, '')
    .replace(/<(\/?[a-z][a-z\d-]*)(?:[\s/](?:[^<>"]|"[^"]*")*)?>/gi, (_, tag: string) => (/^(br|\/(p|div|pre|li|td|th|h\d))$/i.test(tag) ? '\n' : ''))
    .replace(/\n$/, '')
    .replace(/&(#\d+|#x[\da-f]+|[a-z]+);/gi, decode)
}

/** Estimates the size of a text, which wraps if it has a width. Only a browser knows the font's true measures. */
export function measure(text: string, fontSize: number, width?: number): [width: number, height: number] {
  const lines = text.split(/\r\n?|\n/).map((line) => [...line].reduce((ems, character) => ems + (character < '\u2e80' ? 0.6 : 1), 0) * fontSize)
  const widest = width ?? Math.ceil(Math.max(...lines))
  return [widest, lines.reduce((rows, line) => rows + Math.max(1, Math.ceil(line / widest)), 0) * fontSize * 1.2]
}
