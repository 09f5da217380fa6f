// Text layout for notes: finds the largest size that fits and breaks the lines.

export interface SetText {
  lines: string[]
  /** Font size and line height, in world pixels. */
  size: number
  leading: number
}

export const noteFont = 'ui-rounded, "SF Pro Rounded", "Segoe UI", system-ui, -apple-system, Roboto, "Helvetica Neue", Arial, sans-serif'

/** Space between a note's edge and its text, in world pixels. */
export const notePadding = 16

/** A text too long for the smallest size makes its note taller. */
const sizes = [24, 20, 17, 15]
const kept = new Map<string, SetText>()

/** Lays out `text` in `w` × `h` world pixels; it overflows if it does not fit at the smallest size. */
export function setText(canvas: CanvasRenderingContext2D, text: string, w: number, h: number): SetText {
  const key = `${w} ${h} ${text}`
  const known = kept.get(key)
  if (known) return known
  if (kept.size > 500) kept.clear()
  let result: SetText = { lines: [], size: 0, leading: 0 }
  for (const size of sizes) {
    canvas.font = `500 ${size}px ${noteFont}`
    const leading = Math.round(size * 1.32)
    const { lines, fits } = breakLines(canvas, text, w)
    result = { lines, size, leading }
    if (fits && lines.length * leading <= h) break
  }
  kept.set(key, result)
  return result
}

/** The height that a note of width `w` needs for `text`, in world pixels. */
export function heightOf(canvas: CanvasRenderingContext2D, text: string, w: number): number {
  const { lines, leading } = setText(canvas, text, w - 2 * notePadding, 0)
  return lines.length * leading + 2 * notePadding
}

/** `fits` is false where a word had to be cut, which a smaller size may avoid. */
function breakLines(canvas: CanvasRenderingContext2D, text: string, w: number): { lines: string[]; fits: boolean } {
  const lines: string[] = []
  let fits = true
  for (const paragraph of text.split('\n')) {
    let line = ''
    for (const word of paragraph.split(/(?<=\s)/)) {
      if (canvas.measureText((line + word).trimEnd()).width <= w) {
        line += word
        continue
      }
      if (line) lines.push(line.trimEnd())
      line = ''
      for (const letter of word) {
        if (line && canvas.measureText(line + letter).width > w) {
          lines.push(line)
          line = ''
          fits = false
        }
        line += letter
      }
    }
    lines.push(line.trimEnd())
  }
  return { lines, fits }
}
