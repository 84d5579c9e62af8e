// Alertmanager's second syntax of matchers, in which names may be any UTF-8: `{"Σ label"="x y", foo=~bar}`. Names and
// values need no quotes unless they contain white space or one of {}!=~,\"'`; quoted ones have Go's escapes. Source:
// alertmanager matcher/parse.
import type { Matcher, MatchKind } from '../../../core/model/matcher.ts'
import { unquote } from '../../template/literals.ts'
import type { ParsedMatchers } from './classic-matchers.ts'

/** `bare` is a name or value without quotes. */
type TokenKind = '{' | '}' | ',' | MatchKind | 'quoted' | 'bare' | 'end'
/** `from` and `to` count characters from 0, and `to` is exclusive. */
type Token = Readonly<{ kind: TokenKind; text: string; from: number; to: number }>

/** White space (Go's unicode.IsSpace), and the punctuation of the syntax. */
const reserved = /[\t-\r \x85\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000{}!=~,\\"'`]/
const space = /[\t-\r \x85\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]/

/** Whether a name has to be quoted in this syntax. */
export function isReservedName(name: string): boolean {
  return reserved.test(name)
}

class SyntaxProblem extends Error {}
function fail(message: string): never {
  throw new SyntaxProblem(message)
}

export function parseUtf8Matchers(text: string): ParsedMatchers {
  try {
    return { matchers: readMatchers(tokensOf(text)), problem: null }
  } catch (thrown) {
    if (thrown instanceof SyntaxProblem) return { matchers: null, problem: thrown.message }
    throw thrown
  }
}

/**
 * Yields tokens one by one, so that only the first mistake is reported.
 * After the text, it yields `end` for ever.
 */
function* tokensOf(text: string): Generator<Token, never> {
  const chars = Array.from(text)
  const part = (from: number, to: number): string => chars.slice(from, to).join('')
  let at = 0
  while (at < chars.length) {
    const char = chars[at]!
    const from = at++
    const token = (kind: TokenKind): Token => ({ kind, text: part(from, at), from, to: at })
    if (space.test(char)) continue
    if (char === '{' || char === '}' || char === ',') yield token(char)
    else if (char === '=' || char === '!') {
      const next = chars[at]
      if (next === '~' || (char === '!' && next === '=')) at++
      else if (char === '!') {
        const what = at >= chars.length ? 'unexpected end of input, expected one of' : '!: expected one of'
        fail(`${from}:${at}: ${what} '=~'`)
      }
      yield token(part(from, at) as MatchKind)
    } else if (char === '"') {
      while (at < chars.length && chars[at] !== '"') at += chars[at] === '\\' ? 2 : 1
      if (at >= chars.length) fail(`${from}:${chars.length}: ${part(from, chars.length)}: missing end "`)
      at++
      yield token('quoted')
    } else if (reserved.test(char)) fail(`${from}:${at}: ${char}: invalid input`)
    else {
      while (at < chars.length && !reserved.test(chars[at]!)) at++
      yield token('bare')
    }
  }
  for (;;) yield { kind: 'end', text: '', from: at, to: at }
}

function readMatchers(tokens: Generator<Token, never>): Matcher[] {
  const take = (): Token => tokens.next().value
  const matchers: Matcher[] = []
  const unexpected = ({ kind, text, from, to }: Token, wanted: string): never =>
    fail(kind === 'end' ? `end of input: ${wanted}` : `${from}:${to}: unexpected ${text}: ${wanted}`)
  let token = take()
  const hasBrace = token.kind === '{'
  if (hasBrace) token = take()
  while (token.kind !== '}' && token.kind !== 'end') {
    if (token.kind !== 'quoted' && token.kind !== 'bare') unexpected(token, 'expected label name')
    const name = valueOf(token)
    const operator = take()
    if (!isOperator(operator.kind)) unexpected(operator, "expected an operator such as '=', '!=', '=~' or '!~'")
    const value = take()
    if (value.kind !== 'quoted' && value.kind !== 'bare') unexpected(value, 'expected label value')
    matchers.push({ name, kind: operator.kind as MatchKind, value: valueOf(value) })
    token = take()
    if (token.kind !== ',') {
      if (token.kind !== '}' && token.kind !== 'end') unexpected(token, 'expected a comma or close brace')
      break
    }
    token = take()
    if (!['}', 'end', 'quoted', 'bare'].includes(token.kind))
      unexpected(token, 'expected a matcher or close brace after comma')
  }
  if (hasBrace) {
    if (token.kind !== '}') fail(`0:${token.to}: end of input: expected close brace`)
    token = take()
  } else if (token.kind === '}') fail(`0:${token.to}: }: expected opening brace`)
  if (token.kind !== 'end') fail(`${token.from}:${token.to}: ${token.text}: expected end of input`)
  return matchers
}

function isOperator(kind: TokenKind): kind is MatchKind {
  return kind === '=' || kind === '!=' || kind === '=~' || kind === '!~'
}

function valueOf({ kind, text, from, to }: Token): string {
  if (kind !== 'quoted') return text
  const value = text.includes('\n') ? null : unquote(text)
  return value ?? fail(`${from}:${to}: ${text}: invalid input`)
}
