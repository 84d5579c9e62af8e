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
  for (const part of splitAtCommas(text.replace(/^\{/, '').replace(/\}$/, ''))) {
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
  let quoted = false
  let escaped = false
  for (const char of text) {
    if (char === ',' && !quoted) {
      parts.push(part)
      part = ''
      continue
    }
    if (char === '"') {
      if (!escaped) quoted = !quoted
      escaped = false
    } else escaped = char === '\\' ? !escaped : false
    part += char
  }
  const last = part.trim()
  return last === '' ? parts : [...parts, last]
}

// The value is matched greedily, because a lazy match takes quadratic time for long runs of white space.
// The three groups are the name, the operator and the value.
const shape =
  /^[\t\n\f\r ]*([a-zA-Z_:][a-zA-Z0-9_:]*)[\t\n\f\r ]*(=~|=|!=|!~)[\t\n\f\r ]*((?:[\s\S]*[^\t\n\f\r ])?)[\t\n\f\r ]*$/

/**
 * One matcher, or a message that says what is wrong. Escapes are OpenMetrics': `\n`, `\"`, `\\`; any other backslash
 * stands for itself.
 */
export function parseClassicMatcher(text: string): Result<Matcher> {
  const found = shape.exec(text)
  if (found === null) return failure(`bad matcher format: ${text}`)
  const [, name, kind, written] = found as unknown as [string, string, MatchKind, string]
  if (!written.isWellFormed()) return failure(`matcher value not valid UTF-8: ${written}`)
  const isQuoted = written.startsWith('"')
  const raw = isQuoted ? written.slice(1) : written
  const unescaped = `matcher value contains unescaped double quote: ${written}`
  let value = ''
  let isClosed = !isQuoted
  for (let i = 0; i < raw.length; i++) {
    const char = raw[i]!
    if (char === '\\' && i < raw.length - 1) {
      const next = raw[++i]!
      value += next === 'n' ? '\n' : next === '"' || next === '\\' ? next : `\\${next}`
    } else if (char === '"') {
      if (isClosed || i < raw.length - 1) return failure(unescaped)
      isClosed = true
    } else value += char
  }
  return isClosed ? success({ name, kind, value }) : failure(unescaped)
}
