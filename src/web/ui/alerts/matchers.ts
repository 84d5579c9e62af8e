// Parses matchers as users type them: `{alertname="Down", instance=~"a.*"}`, with or without braces, or one on each
// line.

export type Matcher = Readonly<{ name: string; value: string; isRegex: boolean; isEqual: boolean }>

/** Null if the text is not a list of matchers. */
export function readMatchers(text: string): readonly Matcher[] | null {
  let rest = text
    .trim()
    .replace(/^\{(.*)\}$/s, '$1')
    .trim()

  const matchers: Matcher[] = []
  while (rest !== '') {
    // Name, operator and value, then a separator or the end. Name and value may be quoted
    const found =
      /^("(?:[^"\\]|\\.)*"|[^\s=!~,"{}]+)\s*(=~|!~|!=|=)\s*("(?:[^"\\]|\\.)*"|[^\s,"{}]*)\s*(?:[,\n]\s*|$)/s.exec(rest)
    if (found === null) return null

    const [whole, name, operator, value] = found as unknown as readonly [string, string, string, string]
    const plainName = unquoted(name)
    const plainValue = unquoted(value)
    if (plainName === null || plainValue === null) return null

    matchers.push({
      name: plainName,
      value: plainValue,
      isRegex: operator.endsWith('~'),
      isEqual: operator.startsWith('='),
    })
    rest = rest.slice(whole.length)
  }
  return matchers
}

/** Null if the text is quoted, but not a valid string. */
function unquoted(text: string): string | null {
  if (!text.startsWith('"')) return text
  // As in Alertmanager, a backslash that begins no escape sequence stands for itself: `"10\.0\..*"`
  const escaped = text.replace(/\\(["\\/bfnrt]|u[\da-fA-F]{4})?/g, (whole, known?: string) =>
    known === undefined ? '\\\\' : whole,
  )
  try {
    return JSON.parse(escaped.replaceAll('\n', '\\n')) as string
  } catch {
    return null
  }
}

/** `=`, `!=`, `=~` or `!~`. */
export const operatorOf = ({ isRegex, isEqual }: Matcher): string =>
  `${isEqual ? '=' : '!'}${isRegex ? '~' : isEqual ? '' : '='}`

/** @param plainName matches the label names that need no quotes. */
function printed(matcher: Matcher, plainName: RegExp): string {
  const { name, value } = matcher
  const shown = plainName.test(name) ? name : JSON.stringify(name)
  return `${shown}${operatorOf(matcher)}${JSON.stringify(value)}`
}

export const matcherText = (matcher: Matcher): string => printed(matcher, /^[a-zA-Z_][\w.:]*$/)

/** Unlike Alertmanager, PromQL needs quotes around a name with dots. */
export const selectorText = (matchers: readonly Matcher[]): string =>
  `{${matchers.map((one) => printed(one, /^[a-zA-Z_]\w*$/)).join(', ')}}`

export const matchersText = (matchers: readonly Matcher[]): string => matchers.map(matcherText).join(', ')

export const equalMatchers = (labels: Readonly<Record<string, string>>): Matcher[] =>
  Object.entries(labels).map(([name, value]) => ({ name, value, isRegex: false, isEqual: true }))

export const escapedRegex = (value: string): string => value.replace(/[\\^$*+?.()|[\]{}]/g, '\\$&')
