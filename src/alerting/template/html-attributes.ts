// Tells what the value of an HTML attribute contains, such as a URL or a script, so that it can be escaped properly.
// Source: Go's html/template/attr.go.

/** `unsafe`: the value is plain text, but affects how the browser interprets or submits other content. */
export type AttrContent = 'plain' | 'unsafe' | 'url' | 'style' | 'script' | 'srcset' | 'html'

const urlAttributes = [
  'action',
  'archive',
  'background',
  'cite',
  'classid',
  'codebase',
  'data',
  'formaction',
  'href',
  'icon',
  'longdesc',
  'manifest',
  'poster',
  'profile',
  'src',
  'usemap',
  'xmlns',
]
const unsafeAttributes = [
  'accept-charset',
  'async',
  'challenge',
  'charset',
  'content',
  'crossorigin',
  'defer',
  'enctype',
  'form',
  'formenctype',
  'formmethod',
  'formnovalidate',
  'http-equiv',
  'keytype',
  'language',
  'method',
  'novalidate',
  'pattern',
  'rel',
  'sandbox',
  'type',
  'value',
]
const attrContents: ReadonlyMap<string, AttrContent> = new Map<string, AttrContent>([
  ...urlAttributes.map((name) => [name, 'url'] as const),
  ...unsafeAttributes.map((name) => [name, 'unsafe'] as const),
  ['srclang', 'plain'],
  ['srcset', 'srcset'],
  ['srcdoc', 'html'],
  ['style', 'style'],
])

/** What kind of content an attribute has. For unknown attributes, this is guessed from the name. */
export function attrContent(attribute: string): AttrContent {
  let name = attribute
  if (name.startsWith('data-')) name = name.slice('data-'.length)
  else if (name.includes(':')) {
    if (name.startsWith('xmlns:')) return 'url'
    name = name.slice(name.indexOf(':') + 1)
  }
  const listed = attrContents.get(name)
  if (listed !== undefined) return listed
  if (name.startsWith('on')) return 'script'
  return /src|uri|url/.test(name) ? 'url' : 'plain'
}

const jsTypes = new Set([
  'application/ecmascript',
  'application/javascript',
  'application/json',
  'application/ld+json',
  'application/x-ecmascript',
  'application/x-javascript',
  'module',
  'text/ecmascript',
  'text/javascript',
  'text/javascript1.0',
  'text/javascript1.1',
  'text/javascript1.2',
  'text/javascript1.3',
  'text/javascript1.4',
  'text/javascript1.5',
  'text/jscript',
  'text/livescript',
  'text/x-ecmascript',
  'text/x-javascript',
])

/** Whether a `<script>` with this `type` contains JavaScript or JSON. */
export function isJsType(mimeType: string): boolean {
  const withoutParameters = mimeType.split(';')[0]!.toLowerCase().trim()
  return withoutParameters === '' || jsTypes.has(withoutParameters)
}
