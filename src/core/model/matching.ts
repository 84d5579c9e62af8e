// Compiles label matchers. Plain patterns are tested with string operations, all others with RE2.
// Also provides information for looking up values in an index.
//
// A plain pattern has a shape (regex-shape.ts): alternatives that are literals, literals with single dots, or globs. A
// glob is literals with a gap before, between and after them, which is `any` (`.*`), `some` (`.+`) or `none`.

import { dottedPrefixes, dottedTest } from './patterns/dotted-literals.ts'
import { keyPart } from './labels.ts'
import { PromhiveError } from '../base/errors.ts'
import { compileLimit, memoryExcess } from '../base/memory/client-memory.ts'
import { threadCaches } from '../base/memory/thread-caches.ts'
import type { Matcher, MatchKind } from './matcher.ts'
import { compileRegex, type Regex } from './regex.ts'
import { isPrefix, regexPrefix, regexShape, type Glob, type Shape } from './patterns/regex-shape.ts'
import { regexBytes } from '../base/memory/regex-size.ts'

export interface CompiledMatcher {
  readonly name: string
  readonly kind: MatchKind
  /** The value or pattern as in the query. */
  readonly value: string
  /** Whether a label value passes. '' stands for an absent label. */
  matches(value: string): boolean
  /**
   * The finite set of values in the matcher, or null. For `=` and `=~`, exactly these values pass; for `!=` and `!~`,
   * all others. Without duplicates, in the order of the text. '' may be among them.
   */
  readonly setMatches: readonly string[] | null
  /**
   * For `=~`, all passing values start with this prefix.
   * For `!~`, all values that do not start with it pass. '' if there is no such prefix.
   */
  readonly prefix: string
  /** Whether an absent label passes. */
  readonly isEmptyMatch: boolean
  /** Whether every value passes (`=~".*"`), so that the matcher has no effect. */
  readonly isAllMatch: boolean
  /** `!=` or `!~`. */
  readonly isNegative: boolean
}

/**
 * @throws PromhiveError BAD_REQUEST if the pattern of `=~` or `!~` is invalid. The message is Go's, such as "error
 * parsing regexp: missing closing ): `(a`".
 */
export function compileMatcher(matcher: Matcher): CompiledMatcher {
  const { name, kind, value } = matcher
  if (kind === '=' || kind === '!=') {
    const matches: Test = kind === '=' ? (text) => text === value : (text) => text !== value
    return new ReadyMatcher(matcher, { matches, setMatches: [value], prefix: value })
  }

  const key = kind + keyPart(name) + '\xff' + value
  const cached = compiledCache.get(key)
  if (cached !== undefined) return cached
  // `keep` returns the value, and stores it in the map within a memory limit that the thread's caches share
  return threadCaches.compiled.keep(compiledCache, key, compilePattern(matcher), keptPatternBytes(matcher))
}

/** Estimates the bytes for compiling a matcher's pattern; 0 if it has none. The pattern need not be valid. */
export function patternBytes({ kind, value }: Matcher): number {
  if (kind === '=' || kind === '!=') return 0
  return patternSizes.get(value) ?? threadCaches.compiled.keep(patternSizes, value, measurePattern(value))
}

/** The part of `patternBytes` that the compiled matcher holds. */
export const keptPatternBytes = (matcher: Matcher): number => patternBytes(matcher) * keptShare

/**
 * Returns the memory of a request's patterns. Throws BAD_REQUEST if that is too much.
 * @param bytes the memory of the request's patterns that were checked before.
 */
export function checkPatterns(matchers: readonly Matcher[], bytes = 0): number {
  for (const matcher of matchers) {
    bytes += patternBytes(matcher)
    if (bytes > compileLimit.bytesMax)
      throw new PromhiveError(
        'BAD_REQUEST',
        `cannot compile the regular expressions: ${memoryExcess('they', compileLimit.bytesMax)}`,
      )
  }
  return bytes
}

// Rough sizes of the parts of a compiled matcher
const matcherBytes = 2_000
const globBytes = 300
const dottedGroupBytes = 300
/** For each segment between the dots of a dotted literal. */
const segmentBytes = 50
const textBytes = (text: string): number => 150 + 4 * text.length

/** Estimates the memory of a pattern. */
function measurePattern(source: string): number {
  const shape = regexShape(source)
  // RE2 compiles such a pattern twice: without and with anchors
  if (shape === null) return 2 * regexBytes(source)

  const textsBytes = (texts: readonly string[]): number => texts.reduce((sum, text) => sum + textBytes(text), 0)
  let bytes = matcherBytes + textsBytes(shape.literals)
  for (const { lengths, keys } of shape.dotted)
    bytes += dottedGroupBytes + textsBytes(keys) + segmentBytes * lengths.length * keys.length
  for (const glob of shape.globs) bytes += globBytes + textsBytes(glob.literals)
  return hasManyGlobs(shape) ? bytes + regexBytes(source) : bytes
}

/** Compiles all matchers. Throws the errors of compileMatcher. */
export function compileMatchers(matchers: readonly Matcher[]): CompiledMatcher[] {
  return matchers.map(compileMatcher)
}

/**
 * Cached matchers with patterns, including their results for label values, because rules and dashboards repeat their
 * queries.
 */
const compiledCache = new Map<string, CompiledMatcher>()
const patternSizes = new Map<string, number>()
/** The share of the memory for compiling that a matcher keeps. The rest becomes garbage. */
const keptShare = 0.25

type Test = (text: string) => boolean

/** The fields of a `CompiledMatcher` that depend on its pattern. The defaults claim nothing about the values. */
type PatternFields = Pick<CompiledMatcher, 'matches'> &
  Partial<Pick<CompiledMatcher, 'setMatches' | 'prefix' | 'isAllMatch'>>

class ReadyMatcher implements CompiledMatcher {
  readonly name: string
  readonly kind: MatchKind
  readonly value: string
  readonly matches: Test
  readonly setMatches: readonly string[] | null
  readonly prefix: string
  readonly isEmptyMatch: boolean
  readonly isAllMatch: boolean
  readonly isNegative: boolean

  constructor(matcher: Matcher, { matches, setMatches = null, prefix = '', isAllMatch = false }: PatternFields) {
    this.name = matcher.name
    this.kind = matcher.kind
    this.value = matcher.value
    this.matches = matches
    this.setMatches = setMatches
    this.prefix = prefix
    this.isEmptyMatch = matches('')
    this.isAllMatch = isAllMatch
    this.isNegative = matcher.kind === '!=' || matcher.kind === '!~'
  }
}

function compilePattern(matcher: Matcher): CompiledMatcher {
  const fields = analyzePattern(matcher.value)
  if (matcher.kind !== '!~') return new ReadyMatcher(matcher, fields)

  const { matches } = fields
  return new ReadyMatcher(matcher, { ...fields, matches: (text) => !matches(text), isAllMatch: false })
}

/** The fields of a matcher with `=~` and this pattern. */
function analyzePattern(source: string): PatternFields {
  const shape = regexShape(source)
  if (shape === null) {
    // Checks the pattern without anchors first, because they must not appear in an error message
    compileRegex(source)
    return withRe2(source)
  }
  if (shape.foldCase) return { matches: caseInsensitiveTest(source, shape) }
  if (hasManyGlobs(shape)) return withRe2(source)

  const literals = [...new Set(shape.literals)]
  if (shape.globs.length === 0 && shape.dotted.length === 0)
    return { matches: literalsTest(literals), setMatches: literals, prefix: commonPrefix(literals) }

  // The alternative `.*` matches every value
  if (shape.globs.some((glob) => glob.literals.length === 0 && glob.gaps[0] === 'any'))
    return { matches: () => true, isAllMatch: true }

  // The text with which each alternative begins; '' if it begins with a wildcard
  const starts = [
    ...literals,
    ...dottedPrefixes(shape.dotted),
    ...shape.globs.map((glob) => (glob.gaps[0] === 'none' ? (glob.literals[0] ?? '') : '')),
  ]
  return { matches: alternativesTest(shape), prefix: commonPrefix(starts) }
}

function withRe2(source: string): PatternFields {
  const prefix = regexPrefix(source)
  return { matches: regexTest(compileRegex(source, { anchored: true }), prefix), prefix }
}

/** @param shape its literals are in lower case. */
function caseInsensitiveTest(source: string, shape: Shape): Test {
  const testLowerCase = alternativesTest(shape)
  let testWithRe2: Test | null = null
  return (text) => {
    if (isAscii(text)) return testLowerCase(text.toLowerCase())
    // Some non-ASCII letters are equal to ASCII letters if case is ignored, such as the Kelvin sign. RE2 handles them
    testWithRe2 ??= regexTest(compileRegex(source, { anchored: true }))
    return testWithRe2(text)
  }
}

function alternativesTest({ literals, globs, dotted }: Shape): Test {
  const prefixes = globs.length > fewGlobs ? globs.filter(isPrefix) : []
  const tests = (prefixes.length === 0 ? globs : globs.filter((glob) => !isPrefix(glob))).map(globTest)
  if (prefixes.length > 0) tests.push(prefixTest(prefixes))
  if (literals.length > 0) tests.push(literalsTest(literals))
  if (dotted.length > 0) tests.push(dottedTest(dotted))
  if (tests.length === 1) return tests[0]!
  return (text) => {
    for (const test of tests) if (test(text)) return true
    return false
  }
}

/** With more globs than this, those that are plain prefixes are tested together. */
const fewGlobs = 8
/**
 * With more globs than this, apart from prefixes, RE2 is used: it reads a value once, and not once for each glob.
 */
const manyGlobs = 64
const hasManyGlobs = ({ globs }: Shape): boolean => globs.filter((glob) => !isPrefix(glob)).length > manyGlobs

/** Tests many alternatives such as `literal.*` and `literal.+` at once, with one lookup for each length of literals. */
function prefixTest(globs: readonly Glob[]): Test {
  const byLength = new Map<number, { any: Set<string>; some: Set<string> }>()
  for (const { literals, gaps } of globs) {
    const prefix = literals[0]!
    const sets = byLength.get(prefix.length) ?? { any: new Set(), some: new Set() }
    byLength.set(prefix.length, sets)
    if (gaps[1] === 'any') sets.any.add(prefix)
    else sets.some.add(prefix)
  }

  const lengths = [...byLength]
  return (text) => {
    for (const [length, { any, some }] of lengths) {
      if (text.length < length) continue
      const prefix = text.slice(0, length)
      if (any.has(prefix) || (text.length > length && some.has(prefix))) return true
    }
    return false
  }
}

function literalsTest(literals: readonly string[]): Test {
  if (literals.length === 0) return () => false
  if (literals.length === 1) {
    const literal = literals[0]!
    return (text) => text === literal
  }
  const set = new Set(literals)
  return (text) => set.has(text)
}

/** Tests literals with wildcards between them. Taking the first occurrence of each literal needs no backtracking. */
function globTest({ literals, gaps }: Glob): Test {
  // `gaps[i]` precedes `literals[i]`, and `gaps[count]` follows the last literal
  const count = literals.length
  if (count === 0) return gaps[0] === 'some' ? (text) => text !== '' : () => true
  const first = literals[0]!
  const last = literals[count - 1]!
  if (count === 1) {
    const [before, after] = gaps
    // A gap of `some` takes at least one character
    const lengthMin = first.length + (before === 'some' ? 1 : 0) + (after === 'some' ? 1 : 0)
    if (before === 'none') return (text) => text.length >= lengthMin && text.startsWith(first)
    if (after === 'none') return (text) => text.length >= lengthMin && text.endsWith(first)
    if (before === 'any' && after === 'any') return (text) => text.includes(first)
  }

  return (text) => {
    let matchedEnd = 0
    for (let i = 0; i < count; i++) {
      const literal = literals[i]!
      const gap = gaps[i]!
      if (gap === 'none') {
        if (!text.startsWith(literal)) return false // this gap can only be before the first literal
        matchedEnd = literal.length
        continue
      }
      const from = gap === 'some' ? matchedEnd + 1 : matchedEnd
      const mustEndText = i === count - 1 && gaps[count] === 'none'
      if (mustEndText) return text.length - last.length >= from && text.endsWith(last)
      const found = from > text.length ? -1 : text.indexOf(literal, from)
      if (found < 0) return false
      matchedEnd = found + literal.length
    }
    if (gaps[count] === 'any') return true
    return gaps[count] === 'some' ? text.length > matchedEnd : text.length === matchedEnd
  }
}

/** Tests with RE2, after a test of the prefix. Caches a limited number of results, because label values repeat. */
function regexTest(regex: Regex, prefix = ''): Test {
  const results = new Map<string, boolean>()
  return (text) => {
    if (prefix !== '' && !text.startsWith(prefix)) return false
    return results.get(text) ?? threadCaches.results.keep(results, text, regex.test(text))
  }
}

function isAscii(text: string): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 127) return false
  return true
}

function commonPrefix(texts: readonly string[]): string {
  let prefix = texts[0] ?? ''
  for (const text of texts) {
    let length = 0
    while (length < prefix.length && prefix[length] === text[length]) length++
    prefix = prefix.slice(0, length)
  }
  // Does not end in the middle of a surrogate pair
  return /[\ud800-\udbff]$/.test(prefix) ? prefix.slice(0, -1) : prefix
}
