// Masks the line of a file that an error message shows. Messages reach logs and HTTP responses, and in a file with a
// mistake it is uncertain which values are secrets. So only the line's structure is shown, and the values of a few keys
// that never hold a secret.

export type Excerpt = Readonly<{ line: number; text: string }>

/** The indentation with the dashes of list items, the key if there is one, and the rest. */
const parts = /^([ \t]*(?:- +)*)(?:([a-z][a-z_\d]*):(?=\s|$))?(.*)$/s
const harmlessKeys = /^(targets|job_name|alert|record|expr|for|keep_firing_for|receiver|group_by|group_wait|scheme)$/
const harmlessTimeKeys = /^[a-z_]*(interval|timeout)[a-z]?$/
/** Another key on the same line, or a user in an address. */
const riskyValue = /:(\s|$)|['"]:|@/
const hidden = '…'
const charactersMax = 160

export function maskedLine(line: string): string {
  const [, indentation = '', key, rest = ''] = parts.exec(line)!
  const value = rest.replace(/(^|\s)#.*/s, '').trim()
  const start = key === undefined ? indentation : `${indentation}${key}:${value === '' ? '' : ' '}`

  const isHarmless = key !== undefined && (harmlessKeys.test(key) || harmlessTimeKeys.test(key))
  // The path and the query of a URL may be a token
  const shown = isHarmless && !riskyValue.test(value) ? value.replace(/(:\/\/|\?)[^\s'"\]]*/g, `$1${hidden}`) : hidden
  const text = value === '' ? start : start + shown
  return text.length <= charactersMax ? text : text.slice(0, charactersMax).toWellFormed() + hidden
}
