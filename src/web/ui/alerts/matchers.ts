// Parses matchers as users type them: `{alertname="Down", instance=~"a.*"}`, with or without braces, or one on each
// line.

export type Matcher = Readonly<{ name: string; value: string; isRegex: boolean; isEqual: boolean }>

const quotedText = /"(?:[^"\\]|\\.)*"/.source
const bareName = /[^\s=!~,"{}]+/.source
const bareValue = /[^\s,"{}]*/.source
const separatorOrEnd = /(?:[,\n]\s*|$)/.source
/** The matcher at the start of a text. The groups are its name, operator and value. */
const leadingMatcher = new RegExp(
  `^(${quotedText}|${bareName})\\s*(=~|!~|!=|=)\\s*(${quotedText}|${bareValue})\\s*${separatorOrEnd}`,
  's',
)

/** Null if the text is not a list of matchers. */
export function readMatchers(text: string): readonly Matcher[] | null {
  const withoutBraces = text.trim().replace(/^\{(.*)\}$/s, '$1')
  let unparsed = withoutBraces.trim()

  const matchers: Matcher[] = []
  while (unparsed !== '') {
    const match = leadingMatcher.exec(unparsed)
    if (match === null) return null

    const [whole, name, operator, value] = match as unknown as readonly [string, string, string, string]
    const plainName = unquoted(name)
    const plainValue = unquoted(value)
    if (plainName === null || plainValue === null) return null

    matchers.push({
      name: plainName,
      value: plainValue,
      isRegex: operator.endsWith('~'),
      isEqual: operator.startsWith('='),
    })
    unparsed = unparsed.slice(whole.length)
  }
  return matchers
}

/** Null if the text is quoted, but not a valid string. */
function unquoted(text: string): string | null {
  if (!text.startsWith('"')) return text
  // As in Alertmanager, a backslash that begins no escape sequence stands for itself: `"10\.0\..*"`
  const escaped = text.replace(/\\(["\\/bfnrt]|u[\da-fA-F]{4})?/g, (whole, escapeSequence?: string) =>
    escapeSequence === undefined ? '\\\\' : whole,
  )
  try {
    return JSON.parse(escaped.replaceAll('\n', '\\n')) as string
  } catch {
    return null
  }
}

export function operatorOf({ isRegex, isEqual }: Matcher): string {
  if (isRegex) return isEqual ? '=~' : '!~'
  return isEqual ? '=' : '!='
}

/** @param plainName matches the label names that need no quotes. */
function printMatcher(matcher: Matcher, plainName: RegExp): string {
  const { name, value } = matcher
  const shownName = plainName.test(name) ? name : JSON.stringify(name)
  return `${shownName}${operatorOf(matcher)}${JSON.stringify(value)}`
}

export const matcherText = (matcher: Matcher): string => printMatcher(matcher, /^[a-zA-Z_][\w.:]*$/)

/** Unlike Alertmanager, PromQL needs quotes around a name with dots. */
export const selectorText = (matchers: readonly Matcher[]): string =>
  `{${matchers.map((matcher) => printMatcher(matcher, /^[a-zA-Z_]\w*$/)).join(', ')}}`

export const matchersText = (matchers: readonly Matcher[]): string => matchers.map(matcherText).join(', ')

export const equalMatchers = (labels: Readonly<Record<string, string>>): Matcher[] =>
  Object.entries(labels).map(([name, value]) => ({ name, value, isRegex: false, isEqual: true }))

export const escapedRegex = (value: string): string => value.replace(/[\\^$*+?.()|[\]{}]/g, '\\$&')
