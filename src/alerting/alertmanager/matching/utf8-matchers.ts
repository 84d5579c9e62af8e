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

/** White space, as Go's unicode.IsSpace defines it. */
const space = /[\t-\r \x85\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]/
const punctuation = /[{}!=~,\\"'`]/
/** The characters that need quotes. */
const reserved = new RegExp(`${space.source}|${punctuation.source}`)

/** Whether a name has to be quoted in this syntax. */
export function isReservedName(name: string): boolean {
  return reserved.test(name)
}

/** Most messages begin with the position of the mistake, as `from:to`. */
class SyntaxProblem extends Error {}
function fail(message: string): never {
  throw new SyntaxProblem(message)
}

export function parseUtf8Matchers(text: string): ParsedMatchers {
  try {
    return { matchers: readMatchers(tokenize(text)), problem: null }
  } catch (thrown) {
    if (thrown instanceof SyntaxProblem) return { matchers: null, problem: thrown.message }
    throw thrown
  }
}

/**
 * Yields tokens one by one, so that only the first mistake is reported.
 * After the text, it yields `end` for ever.
 */
function* tokenize(text: string): Generator<Token, never> {
  const chars = Array.from(text)
  const textBetween = (from: number, to: number): string => chars.slice(from, to).join('')
  let position = 0
  while (position < chars.length) {
    const char = chars[position]!
    const from = position++
    const token = (kind: TokenKind): Token => ({ kind, text: textBetween(from, position), from, to: position })
    if (space.test(char)) continue
    if (char === '{' || char === '}' || char === ',') yield token(char)
    else if (char === '=' || char === '!') {
      const next = chars[position]
      const isTwoCharOperator = next === '~' || (char === '!' && next === '=')
      if (isTwoCharOperator) position++
      else if (char === '!') {
        const problem = position >= chars.length ? 'unexpected end of input, expected one of' : '!: expected one of'
        fail(`${from}:${position}: ${problem} '=~'`)
      }
      yield token(textBetween(from, position) as MatchKind)
    } else if (char === '"') {
      // Finds the closing quote, and skips each character that follows a backslash
      while (position < chars.length && chars[position] !== '"') position += chars[position] === '\\' ? 2 : 1
      if (position >= chars.length) fail(`${from}:${chars.length}: ${textBetween(from, chars.length)}: missing end "`)
      position++
      yield token('quoted')
    } else if (reserved.test(char)) fail(`${from}:${position}: ${char}: invalid input`)
    else {
      while (position < chars.length && !reserved.test(chars[position]!)) position++
      yield token('bare')
    }
  }
  for (;;) yield { kind: 'end', text: '', from: position, to: position }
}

function readMatchers(tokens: Generator<Token, never>): Matcher[] {
  const nextToken = (): Token => tokens.next().value
  const matchers: Matcher[] = []
  const unexpected = ({ kind, text, from, to }: Token, expectation: string): never =>
    fail(kind === 'end' ? `end of input: ${expectation}` : `${from}:${to}: unexpected ${text}: ${expectation}`)

  let token = nextToken()
  const hasBrace = token.kind === '{'
  if (hasBrace) token = nextToken()

  while (!endsList(token)) {
    if (!isText(token)) unexpected(token, 'expected label name')
    const name = unquotedText(token)
    const operator = nextToken()
    if (!isOperator(operator.kind)) unexpected(operator, "expected an operator such as '=', '!=', '=~' or '!~'")
    const value = nextToken()
    if (!isText(value)) unexpected(value, 'expected label value')
    matchers.push({ name, kind: operator.kind as MatchKind, value: unquotedText(value) })

    token = nextToken()
    if (token.kind !== ',') {
      if (!endsList(token)) unexpected(token, 'expected a comma or close brace')
      break
    }
    token = nextToken()
    if (!endsList(token) && !isText(token)) unexpected(token, 'expected a matcher or close brace after comma')
  }

  if (hasBrace) {
    if (token.kind !== '}') fail(`0:${token.to}: end of input: expected close brace`)
    token = nextToken()
  } else if (token.kind === '}') fail(`0:${token.to}: }: expected opening brace`)
  if (token.kind !== 'end') fail(`${token.from}:${token.to}: ${token.text}: expected end of input`)
  return matchers
}

function endsList({ kind }: Token): boolean {
  return kind === '}' || kind === 'end'
}

/** Whether the token can be a name or a value. */
function isText({ kind }: Token): boolean {
  return kind === 'quoted' || kind === 'bare'
}

function isOperator(kind: TokenKind): kind is MatchKind {
  return kind === '=' || kind === '!=' || kind === '=~' || kind === '!~'
}

function unquotedText({ kind, text, from, to }: Token): string {
  if (kind !== 'quoted') return text
  const value = text.includes('\n') ? null : unquote(text)
  return value ?? fail(`${from}:${to}: ${text}: invalid input`)
}
