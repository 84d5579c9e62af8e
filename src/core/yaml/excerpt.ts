// Masks the line of a file that an error message shows. Messages reach logs and HTTP responses, and in a file with a
// mistake it is uncertain which values are secrets. So only the line's structure is shown, and the values of a few keys
// that never hold a secret.

export type Excerpt = Readonly<{ line: number; text: string }>

/** Groups: the indentation with the dashes of list items, the key if there is one, and the text after them. */
const lineParts = /^([ \t]*(?:- +)*)(?:([a-z][a-z_\d]*):(?=\s|$))?(.*)$/s
const harmlessKeys = /^(targets|job_name|alert|record|expr|for|keep_firing_for|receiver|group_by|group_wait|scheme)$/
const harmlessTimeKeys = /^[a-z_]*(interval|timeout)[a-z]?$/
/** Another key on the same line, or a user in an address. */
const riskyValue = /:(\s|$)|['"]:|@/
/** What follows the scheme of a URL, or a question mark. A path or query may be a token. */
const urlTails = /(:\/\/|\?)[^\s'"\]]*/g
const ellipsis = '…'
const charactersMax = 160

export function maskedLine(line: string): string {
  const [, indentation = '', key, valueAndComment = ''] = lineParts.exec(line)!
  const value = valueAndComment.replace(/(^|\s)#.*/s, '').trim()

  let text = indentation
  if (key !== undefined) text += value === '' ? `${key}:` : `${key}: `
  if (value !== '') text += maskedValue(key, value)
  return text.length <= charactersMax ? text : text.slice(0, charactersMax).toWellFormed() + ellipsis
}

function maskedValue(key: string | undefined, value: string): string {
  const isHarmlessKey = key !== undefined && (harmlessKeys.test(key) || harmlessTimeKeys.test(key))
  if (!isHarmlessKey || riskyValue.test(value)) return ellipsis
  return value.replace(urlTails, `$1${ellipsis}`)
}
