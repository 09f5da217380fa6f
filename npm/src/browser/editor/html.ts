// The editor puts a text's HTML into the page as it is. This removes what can run, or reach out of its shape, and keeps all that the
// server's rules could allow.
import createPurifier from 'dompurify'
import type { Config, DOMPurify, UponSanitizeAttributeHookEvent } from 'dompurify'

/** The editor's own markup, for which no parser is needed. */
const plainTags = /<\/?(?:p|br|strong|em|u|span)(?: style="(?:text-align|color): (?:[a-z]+|#[\da-f]+|rgb\([\d, ]+\));?")?>/g

/** These move an element, or paint outside it. */
const escapingStyle =
  /^(-webkit-)?(all|position|transform|translate|rotate|scale|zoom|offset|animation|overflow(?!-wrap)|outline|filter|backdrop-filter|box-shadow|text-shadow|box-reflect|border-image)(-|$)/

/** These do so with a negative value. */
const shiftingStyle = /^(margin|text-indent)(-|$)/

const config: Config = {
  ADD_TAGS: isOwnElement,
  ADD_ATTR: ['target'],
  // The last six are unknown to HTML, but active inside SVG or MathML.
  FORBID_TAGS: ['style', 'form', 'dialog', 'template', 'animate', 'set', 'use', 'foreignobject', 'annotation-xml', 'maction'],
  FORBID_ATTR: ['id', 'name', 'for', 'autoplay', 'overflow', 'popover', 'popovertarget', 'command', 'commandfor'],
}

/** The page's own instance of the library may have other hooks and settings. */
let purifier: DOMPurify | undefined
/** A document in which nothing runs or loads. */
let inert: Document

function isOwnElement(name: string): boolean {
  return /^[a-z][\w-]*$/.test(name) && (name.includes('-') || inert.createElement(name) instanceof HTMLUnknownElement)
}

function confineStyle(element: Element): void {
  const { style } = element as Partial<HTMLElement>
  if (!style) return element.removeAttribute('style')
  for (const name of Array.from(style)) {
    const mayBeNegative = shiftingStyle.test(name) && !/^(auto|[\d.]+[a-z%]*)$/.test(style.getPropertyValue(name))
    if (mayBeNegative || escapingStyle.test(name)) style.removeProperty(name)
  }
}

/**
 * The library trims values, and drops those with `-->` or `]>`, which a diagram or a formula has. These could end only a comment or
 * CDATA, and the result has neither. An empty value passes the library's checks, and the element keeps its own.
 */
function keepData(_: Element, attribute: UponSanitizeAttributeHookEvent): void {
  if (!/^(data-[\w.-]+|class|title)$/.test(attribute.attrName) || attribute.attrValue.includes('</')) return
  attribute.attrValue = ''
  attribute.forceKeepAttr = true
}

function openPurifier(): DOMPurify {
  inert = document.implementation.createHTMLDocument()
  const created = createPurifier(window)
  created.setConfig(config)
  created.addHook('uponSanitizeAttribute', keepData)
  created.addHook('afterSanitizeAttributes', confineStyle)
  return created
}

/** Whether there is a DOM. Without one, as in a worker, HTML can neither be cleaned nor run. */
export const canCleanHtml = (): boolean => createPurifier.isSupported

/** Returns the same string if there is nothing to remove. */
export function cleanHtml(html: string): string {
  if (!canCleanHtml() || !html.replace(plainTags, '').includes('<')) return html
  purifier ??= openPurifier()
  // The library parses a whole document, which skips some of the tags that count inside an element. So its input is the editor's view.
  const element = inert.createElement('div')
  element.innerHTML = html
  const parsed = element.innerHTML
  const clean = purifier.sanitize(`<body>${parsed}`)
  return clean === parsed ? html : clean
}
