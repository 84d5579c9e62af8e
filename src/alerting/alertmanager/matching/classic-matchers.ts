// Alertmanager's first syntax of matchers: `{foo = "bar", dings != "bums", }`.
// Names are of the legacy alphabet; values may stand without quotes.
// Source: alertmanager pkg/labels/parse.go.
import { failure, success, type Result } from '../../../core/base/result.ts'
import type { Matcher, MatchKind } from '../../../core/model/matcher.ts'

/** The matchers of a text, or why it cannot be parsed. */
export type ParsedMatchers =
  Readonly<{ matchers: readonly Matcher[]; problem: null }> | Readonly<{ matchers: null; problem: string }>

/** Matchers between commas; braces around them, and a comma at the end, are optional. */
export function parseClassicMatchers(text: string): ParsedMatchers {
  const matchers: Matcher[] = []
  const withoutBraces = text.replace(/^\{/, '').replace(/\}$/, '')
  for (const part of splitAtCommas(withoutBraces)) {
    const { value: matcher, problem } = parseClassicMatcher(part)
    if (problem !== null) return { matchers: null, problem }
    matchers.push(matcher)
  }
  return { matchers, problem: null }
}

/** Splits a list of matchers at the commas that are outside of quotes. */
function splitAtCommas(text: string): string[] {
  const parts: string[] = []
  let part = ''
  let isInQuotes = false
  let isEscaped = false
  for (const char of text) {
    if (char === ',' && !isInQuotes) {
      parts.push(part)
      part = ''
      continue
    }
    if (char === '"' && !isEscaped) isInQuotes = !isInQuotes
    isEscaped = char === '\\' && !isEscaped
    part += char
  }
  const last = part.trim()
  return last === '' ? parts : [...parts, last]
}

const spaces = /[\t\n\f\r ]*/.source
const nameGroup = /([a-zA-Z_:][a-zA-Z0-9_:]*)/.source
const operatorGroup = /(=~|=|!=|!~)/.source
/**
 * Everything up to the last character that is no white space. It is matched greedily, because a lazy match takes
 * quadratic time for long runs of white space.
 */
const valueGroup = /((?:[\s\S]*[^\t\n\f\r ])?)/.source
const matcherPattern = new RegExp(`^${spaces}${nameGroup}${spaces}${operatorGroup}${spaces}${valueGroup}${spaces}$`)

/** The text for a backslash and the character after it. */
function resolveEscape(char: string): string {
  if (char === 'n') return '\n'
  if (char === '"' || char === '\\') return char
  return `\\${char}`
}

/**
 * One matcher, or a message that says what is wrong. Escapes are OpenMetrics': `\n`, `\"`, `\\`; any other backslash
 * stands for itself.
 */
export function parseClassicMatcher(text: string): Result<Matcher> {
  const match = matcherPattern.exec(text)
  if (match === null) return failure(`bad matcher format: ${text}`)
  const [, name, kind, writtenValue] = match as unknown as [string, string, MatchKind, string]
  if (!writtenValue.isWellFormed()) return failure(`matcher value not valid UTF-8: ${writtenValue}`)

  const isQuoted = writtenValue.startsWith('"')
  const raw = isQuoted ? writtenValue.slice(1) : writtenValue
  const quoteProblem = `matcher value contains unescaped double quote: ${writtenValue}`
  let value = ''
  let isClosed = !isQuoted
  for (let i = 0; i < raw.length; i++) {
    const char = raw[i]!
    const isLast = i === raw.length - 1
    if (char === '\\' && !isLast) {
      i++
      value += resolveEscape(raw[i]!)
    } else if (char === '"') {
      if (isClosed || !isLast) return failure(quoteProblem)
      isClosed = true
    } else value += char
  }
  return isClosed ? success({ name, kind, value }) : failure(quoteProblem)
}
