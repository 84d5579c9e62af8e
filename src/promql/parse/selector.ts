// Parses selectors and label lists: `name{a="b", "quoted.name"=~"x"}`, `by (a, "b.c")`.
// `tokens.unexpected(context, expected)` ends the parsing with the message "unexpected … in <context>, expected
// <expected>". `tokens.expect` does the same unless the next token is of the given kind.

import { quote } from '../../core/model/labels.ts'
import type { MatchKind, Matcher } from '../../core/model/matcher.ts'
import { compileMatcher, keptPatternBytes, patternBytes } from '../../core/model/matching.ts'
import { messageOf } from '../../core/base/errors.ts'
import { unquoteString } from '../lex/string.ts'
import { canBeLabelName, type Token } from '../lex/token.ts'
import type { VectorSelector } from '../ast.ts'
import type { TokenStream } from './tokens.ts'

const nameLabel = '__name__'
/** The estimated memory of a selector. It becomes a part of the query's plan, which is copied to each shard. */
const selectorBytes = 4_000

/**
 * Parses a selector. The matcher for a metric name before the braces becomes the last matcher.
 * @param name the token of that name, which the caller has already taken; null if the selector begins with braces.
 */
export function parseSelector(tokens: TokenStream, name: Token | null): VectorSelector {
  const matchers: Matcher[] = []
  const from = name?.from ?? tokens.peek().from
  let to = name?.to ?? from
  tokens.reserve(selectorBytes, { from, to })
  if (tokens.peek().kind === '{') to = parseMatchers(tokens, matchers)
  if (name !== null) matchers.push({ name: nameLabel, kind: '=', value: name.text })
  return {
    kind: 'selector',
    span: { from, to },
    name: name?.text ?? '',
    matchers,
    offset: null,
    at: null,
    anchored: false,
    smoothed: false,
  }
}

/** @returns the offset behind the closing brace. */
function parseMatchers(tokens: TokenStream, into: Matcher[]): number {
  tokens.expect('{')
  const immediateClose = tokens.takeIf('}')
  if (immediateClose !== null) return immediateClose.to
  for (;;) {
    const matcher = parseMatcher(tokens)
    if (matcher !== null) into.push(matcher)
    const comma = tokens.takeIf(',')
    const close = tokens.takeIf('}')
    if (close !== null) return close.to
    if (comma === null) tokens.unexpected('label matching', '"," or "}"')
  }
}

/** Null if the pattern is invalid; the problem has been recorded. */
function parseMatcher(tokens: TokenStream): Matcher | null {
  const label =
    tokens.takeIf('identifier') ?? tokens.takeIf('string') ?? tokens.unexpected('label matching', 'identifier or "}"')
  const name = label.kind === 'string' ? unquoteString(label.text) : label.text
  const operator = tokens.peek()
  if (!isMatchKind(operator.kind)) {
    // A quoted name without an operator, as in `{"a.b"}`, is the metric's name.
    if (label.kind === 'string') return { name: nameLabel, kind: '=', value: name }
    return tokens.unexpected('label matching', 'label matching operator')
  }
  tokens.take()
  const value = tokens.expect('string', 'label matching', 'string')
  const matcher = { name, kind: operator.kind, value: unquoteString(value.text) }
  if (matcher.kind === '=' || matcher.kind === '!=') return matcher

  // A repeated pattern counts for less memory, because dashboards put the same long variable into many selectors
  const isRepeated = tokens.patterns.has(matcher.value)
  tokens.reserve(isRepeated ? keptPatternBytes(matcher) : patternBytes(matcher), value)
  tokens.patterns.add(matcher.value)
  try {
    compileMatcher(matcher)
    return matcher
  } catch (thrown) {
    tokens.problem({ from: label.from, to: value.to }, messageOf(thrown))
    return null
  }
}

function isMatchKind(kind: string): kind is MatchKind {
  return kind === '=' || kind === '!=' || kind === '=~' || kind === '!~'
}

/** Parses `(a, "b.c")` after by, without, on, ignoring, group_left or group_right. A comma at the end is allowed. */
export function parseGrouping(tokens: TokenStream): { labels: string[]; to: number } {
  tokens.expect('(', 'grouping opts', '"("')
  const labels: string[] = []
  const immediateClose = tokens.takeIf(')')
  if (immediateClose !== null) return { labels, to: immediateClose.to }
  for (;;) {
    labels.push(parseGroupingLabel(tokens))
    const comma = tokens.takeIf(',')
    const close = tokens.takeIf(')')
    if (close !== null) return { labels, to: close.to }
    if (comma === null) tokens.unexpected('grouping opts', '"," or ")"')
  }
}

function parseGroupingLabel(tokens: TokenStream): string {
  const token = tokens.peek()
  if (token.kind !== 'string' && !canBeLabelName(token.kind)) tokens.unexpected('grouping opts', 'label')
  tokens.take()
  const label = token.kind === 'string' ? unquoteString(token.text) : token.text
  if (label === '' || !label.isWellFormed()) {
    tokens.problem({ from: token.from, to: token.to }, `invalid label name for grouping: ${quote(label)}`)
  }
  return label
}
