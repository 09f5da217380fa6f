// The editor puts a text's HTML into the page as it is. This keeps what the server's rules could allow, and nothing else. The server's
// lists are in room/rulesfile, whose testdata/html.json tests both cleaners.
import createPurifier from 'dompurify'
import type { Config, DOMPurify, UponSanitizeAttributeHookEvent } from 'dompurify'

/** The editor's own markup, for which no parser is needed. */
const plainTags = /<\/?(?:p|br|strong|em|u|span)(?: style="(?:text-align|color): (?:[a-z]+|#[\da-f]+|rgb\([\d, ]+\));?")?>/g

const standardElements = `p div br hr h1 h2 h3 h4 h5 h6 blockquote pre ul ol li a span strong b em i u s del ins mark code sub sup
  abbr address article aside bdi bdo big caption center cite col colgroup data dd details dfn dl dt figcaption figure
  footer header kbd label q rp rt ruby samp section small strike summary table tbody td tfoot th thead time tr tt var wbr
  math mi mn mo ms mtext annotation semantics mrow mfrac msqrt mroot msub msup msubsup munder mover munderover
  mtable mtr mtd mspace mstyle mpadded mphantom`.split(/\s+/)

/** HTML has no such elements, but they change how a browser parses their content, so they cannot be an application's own. */
const foreignElements = ['svg', 'annotation-xml', 'mglyph', 'malignmark']

/** The attributes of any element, and the further ones by element. */
const globalAttribute = /^(dir|style|class|data-[^\s"'<>/=]+)$/
const elementAttributes = new Map([
  ['a', ['href', 'target', 'rel', 'title']],
  ['ol', ['start', 'type']],
])

/** A link has one of Tiptap's schemes, or none. */
const allowedLink = /^(\s*(https?|ftps?|mailto|tel|callto|sms|cid|xmpp):|[^:&/?#]*([/?#]|$))/i

/** None of these properties loads anything or moves an element. A value has no colon and no escape, so it hides no other declaration. */
const allowedStyle =
  /^(color|background-color|text-align|text-decoration|line-height|letter-spacing|font-(family|size|style|weight))\s*:(?!.*(url|expression)\()[\p{L}\p{N}\s_#%.,()'"+*/-]+(!important)?$/isu

const config: Config = { ALLOWED_TAGS: standardElements, ADD_TAGS: isOwnElement, ADD_ATTR: isAllowedAttribute, ALLOWED_ATTR: [] }

/** The page's own instance of the library may have other hooks and settings. */
let purifier: DOMPurify | undefined
/** A document in which nothing runs or loads. */
let inert: Document

function isOwnElement(name: string): boolean {
  if (!/^[a-z][\w-]*$/.test(name) || foreignElements.includes(name)) return false
  return name.includes('-') || inert.createElement(name) instanceof HTMLUnknownElement
}

function isAllowedAttribute(name: string, element: string): boolean {
  return globalAttribute.test(name) || (elementAttributes.get(element)?.includes(name) ?? false)
}

/** Returns the same string if there is nothing to remove. */
function cleanStyle(style: string): string {
  const declarations = style.split(';').flatMap((part) => part.trim() || [])
  const allowed = declarations.filter((declaration) => allowedStyle.test(declaration))
  return allowed.length === declarations.length ? style : allowed.join('; ')
}

function cleanAttribute(element: Element, attribute: UponSanitizeAttributeHookEvent): void {
  const { attrName: name } = attribute
  const written = element.getAttribute(name) ?? ''
  const value = name === 'style' ? cleanStyle(written) : written
  attribute.keepAttr = isAllowedAttribute(name, element.localName) && (name !== 'href' || allowedLink.test(value))
  if (value !== written) {
    attribute.attrValue = value
    attribute.keepAttr = value !== ''
  } else if (attribute.keepAttr && !value.includes('</')) {
    // The library trims values, and drops those with `-->` or `]>`, which a diagram or a formula has. These could end only a comment or
    // CDATA, and the result has neither. An empty value passes the library's checks, and the element keeps its own.
    attribute.attrValue = ''
    attribute.forceKeepAttr = true
  }
}

function openPurifier(): DOMPurify {
  inert = document.implementation.createHTMLDocument()
  const created = createPurifier(window)
  created.setConfig(config)
  created.addHook('uponSanitizeAttribute', cleanAttribute)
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
