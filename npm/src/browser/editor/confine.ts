// Confines the painting of a text to its shape. Markup that is allowed can still be of any size, and the editor clips little.

/** A text that is open has only the markup that Tiptap knows, and its caret may be outside its shape. */
const closedBlock = '.wov-block:not([data-edited])'

/** The markup that paints an area or scales its content. With it, a few bytes can cover a board. */
const sizingMarkup = `
  :not(p, div, br, h1, h2, h3, blockquote, ul, ol, li, a, span, strong, b, em, i, u, s, del, ins, code, sub, sup),
  :is(h1, h2, h3) :is(h1, h2, h3), [class], [style*='background' i], [style*='size' i], [style*='height' i], [style*='spacing' i]`

const sizedBlock = `${closedBlock}:has(.wov-editable-text .ProseMirror :is(${sizingMarkup}))`

/**
 * A text stays in its own box, with a margin for slanted letters and accents. That box grows with plain words, since the stored size may
 * lag behind them, as after a merge, but at most by that size and a few lines. With sizing markup, the block ends at its stored size, with a margin for its shadow and its outline.
 * These rules only clip, because the editor measures the same elements.
 */
const rules = `
${closedBlock} .wov-editable-text {
  contain: layout;
  clip-path: inset(max(-0.5em, -24px - 25%));
}
${closedBlock}:has(.wov-editable-text) {
  clip-path: inset(calc(-100% - 120px));
}
${sizedBlock} {
  container-type: size;
}
${sizedBlock} > * {
  --weft-margin: max(14px, 6px / var(--wov-zoom, 1));
  clip-path: inset(
    calc(-1 * var(--weft-margin)) calc(100% - 100cqw - var(--weft-margin))
    calc(100% - 100cqh - var(--weft-margin)) calc(-1 * var(--weft-margin))
  );
}
@supports not (width: 1cqw) {
  ${sizedBlock} {
    overflow: hidden;
  }
}`

const confined = new WeakSet<Node>()

/** Adds the rules to the document or the shadow tree of a node, once. */
export function confineTexts(node: Node): void {
  const tree = node.getRootNode()
  const root = tree instanceof ShadowRoot ? tree : document
  if (confined.has(root)) return
  confined.add(root)
  // No content security policy blocks an adopted sheet, but Safari has those only since 16.4.
  if (root.adoptedStyleSheets) {
    const sheet = new CSSStyleSheet()
    // eslint-disable-next-line tscompat/tscompat -- It came with adopted sheets.
    sheet.replaceSync(rules)
    root.adoptedStyleSheets = [...root.adoptedStyleSheets, sheet]
  } else {
    const parent = root instanceof ShadowRoot ? root : root.head
    parent.append(Object.assign(document.createElement('style'), { textContent: rules }))
  }
}
