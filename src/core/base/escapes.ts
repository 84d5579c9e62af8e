// Escapes of JSON, HTML and URLs, as Go writes them, and of shell commands.

/** One UTF-16 code unit as `\uXXXX`. */
export const unicodeEscape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`

/** Escapes what Go's encoder escapes in addition to `JSON.stringify`, so that the JSON is safe inside HTML. */
export const escapeJson = (json: string): string => json.replace(/[<>&\u2028\u2029]/g, unicodeEscape)

/** One printable ASCII character as `%XX`. */
export const percentEncode = (char: string): string => `%${char.charCodeAt(0).toString(16).toUpperCase()}`

/** Like Go's `url.QueryEscape`. */
export function escapeQuery(text: string): string {
  if (/^[\w.-]*$/.test(text)) return text
  // Unlike `encodeURIComponent`, Go also escapes five punctuation marks, and writes a space as `+`
  return encodeURIComponent(text.toWellFormed())
    .replace(/[!'()*]/g, percentEncode)
    .replaceAll('%20', '+')
}

/** A regular expression that matches exactly this text, like Go's `regexp.QuoteMeta`. */
export const escapeRegex = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')

/** One argument of a command that a user pastes into a shell. */
export const shellWord = (text: string): string =>
  /^[\w./:=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`

const htmlEscapes: Readonly<Record<string, string>> = {
  '\0': '\ufffd',
  '"': '&#34;',
  "'": '&#39;',
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
}

/** Escapes text for HTML, including attributes, as Go's templates do. */
export function escapeHtml(text: string): string {
  return text.replace(/[\0"'&<>]/g, (char) => htmlEscapes[char]!)
}
