// Cleans the HTML of text panels. DOMPurify leaves only elements and attributes that neither run nor load anything.
import purify from 'dompurify'
import type { Followed } from './links.ts'

const allowedTags = [
  'a',
  'img',
  'div',
  'center',
  'h1',
  'h2',
  'h3',
  'h4',
  'h5',
  'h6',
  'p',
  'ul',
  'ol',
  'li',
  'b',
  'strong',
  'i',
  'em',
  'del',
  'code',
  'pre',
  'blockquote',
  'table',
  'thead',
  'tbody',
  'tr',
  'th',
  'td',
  'br',
  'hr',
  'small',
  'sub',
  'sup',
  'dl',
  'dt',
  'dd',
]
/** Elements whose content is not text, and is removed as well. */
const tagsRemovedWithContent = [
  'script',
  'style',
  'template',
  'iframe',
  'object',
  'embed',
  'svg',
  'math',
  'noscript',
  'head',
  'title',
  'form',
  'select',
  'video',
  'audio',
]
const elementsMax = 5_000
/**
 * Event handlers and `style` attributes. They are stripped from the text first, because the browser would report them
 * as violations of the content security policy while DOMPurify parses the HTML.
 */
const handlersAndStyles = /\s(?:on\w+|style)\s*=\s*(?:"[^"]*"|'[^']*'|[^\s>]+)/gi

/** The nodes to show, and descriptions of what was left out. */
export type Sanitized = Readonly<{ nodes: DocumentFragment; missing: readonly string[] }>

/** @param resolveLink resolves an address; null if it must not be followed. */
export function sanitize(html: string, resolveLink: (url: string) => Followed | null): Sanitized {
  const stripped = html.replace(/<[a-z][^<>]*>/gi, (tag) => tag.replace(handlersAndStyles, ' '))
  const nodes = purify.sanitize(stripped, {
    ALLOWED_TAGS: allowedTags,
    ALLOWED_ATTR: ['href', 'alt', 'start'],
    ALLOW_ARIA_ATTR: false,
    ALLOW_DATA_ATTR: false,
    FORBID_CONTENTS: tagsRemovedWithContent,
    RETURN_DOM_FRAGMENT: true,
  })
  if (nodes === null) return { nodes: new DocumentFragment(), missing: ['the text'] }

  const removedTags = purify.removed.flatMap((entry) =>
    'element' in entry ? entry.element.nodeName.toLowerCase() : [],
  )
  const missing = new Set(
    removedTags.filter((tag) => tagsRemovedWithContent.includes(tag)).map((tag) => `the content of <${tag}>`),
  )
  for (const element of [...nodes.querySelectorAll('*')].slice(elementsMax)) element.remove()

  // Images are never loaded: their alternative text takes their place
  for (const image of nodes.querySelectorAll('img')) {
    if (image.alt === '') missing.add('images')
    image.replaceWith(image.alt)
  }

  // A link that must not be followed becomes plain content. `isElsewhere`: it leads out of this application
  for (const anchor of nodes.querySelectorAll('a')) {
    const link = resolveLink(anchor.getAttribute('href') ?? '')
    if (link === null || anchor.textContent === '') {
      anchor.replaceWith(takeChildren(anchor))
      continue
    }
    anchor.href = link.href
    if (link.isElsewhere) Object.assign(anchor, { target: '_blank', rel: 'noopener noreferrer' })
  }

  // The page has its own headings of higher levels
  for (const heading of nodes.querySelectorAll('h1, h2, h3, h5, h6')) {
    const replacement = document.createElement('h4')
    replacement.append(takeChildren(heading))
    heading.replaceWith(replacement)
  }
  return { nodes, missing: [...missing] }
}

/** Removes all child nodes from an element, and returns them. */
function takeChildren(element: Element): DocumentFragment {
  const range = element.ownerDocument.createRange()
  range.selectNodeContents(element)
  return range.extractContents()
}
