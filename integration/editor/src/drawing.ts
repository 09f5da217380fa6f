// Measures what the editor has drawn, without the library's own geometry.

/** Runs in a page. It returns the faults that a person would see, and how much it has looked at. */
export function inspectDrawing() {
  const faults: string[] = []
  const meet = (a: DOMRect, b: DOMRect) => a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 1 && b.top < a.bottom - 1
  const lightness = (color: string) => color.match(/\d+/g)!.slice(0, 3).reduce((sum, channel, n) => sum + [0.2126, 0.7152, 0.0722][n] * (Number(channel) / 255) ** 2.2, 0.05)

  function* lettersOf(element: Element) {
    const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT)
    while (walker.nextNode()) {
      for (const word of walker.currentNode.textContent!.matchAll(/[^\s\u200b]+/g)) {
        const range = new Range()
        range.setStart(walker.currentNode, word.index)
        range.setEnd(walker.currentNode, word.index + word[0].length)
        const { color } = getComputedStyle(walker.currentNode.parentElement!)
        // A font's box is higher than its letters.
        for (const { x, y, width, height } of Array.from(range.getClientRects())) yield { color, rect: new DOMRect(x, y + height / 4, width, height / 2) }
      }
    }
  }

  const blocks = Array.from(document.querySelectorAll('.wov-block:has(.wov-editable-text)'), (element) => ({ element, name: element.textContent, box: element.getBoundingClientRect() }))
  const segments = Array.from(document.querySelectorAll('.wov-elbow-arrow line'), (line) => line.getBoundingClientRect())
  for (const [n, { element, name, box }] of blocks.entries()) {
    const outline = element.querySelector<SVGPathElement>('.wov-shape-svg path')
    const isInside = (x: number, y: number) =>
      outline ? outline.isPointInFill(new DOMPoint(x, y).matrixTransform(outline.getScreenCTM()!.inverse())) : x > box.left - 1 && x < box.right + 1 && y > box.top && y < box.bottom
    for (const { color, rect } of lettersOf(element)) {
      if (![rect.left, rect.right].every((x) => isInside(x, rect.top) && isInside(x, rect.bottom))) faults.push(`the text of ${name} sticks out`)
      const ratio = lightness(color) / lightness(outline?.getAttribute('fill') ?? '255 255 255')
      if (Math.max(ratio, 1 / ratio) < 4.5) faults.push(`${name} is hard to read`)
    }
    if (element.firstElementChild!.getBoundingClientRect().height > box.height + 2) faults.push(`${name} is higher than its block`)
    for (const other of blocks.slice(0, n)) if (meet(box, other.box)) faults.push(`${name} overlaps ${other.name}`)
    if (segments.some((segment) => meet(segment, box))) faults.push(`an arrow crosses ${name}`)
  }
  return { faults: [...new Set(faults)], texts: blocks.length, segments: segments.length }
}
