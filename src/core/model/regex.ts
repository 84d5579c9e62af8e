// Regular expressions with RE2's syntax and linear time (re2js). They behave like Go's regexp package: error messages,
// `.` across lines, and replacement templates. Used by matchers, relabelling, label_replace and templates.

import { RE2JS } from 're2js'
import { compileLimit, memoryExcess } from '../base/memory/client-memory.ts'
import { threadCaches } from '../base/memory/thread-caches.ts'
import { PromhiveError, messageOf } from '../base/errors.ts'
import { regexBytes } from '../base/memory/regex-size.ts'

/**
 * Longest pattern in UTF-16 units. It equals the limit of a query's length, so every pattern in a query is accepted.
 */
const regexLengthMax = 1 << 20

export type RegexMatch = Readonly<{
  /** The whole match, as a half-open range of UTF-16 units. */
  start: number
  end: number
  /** groups[0] is the whole match. Groups that did not take part are undefined. */
  groups: readonly (string | undefined)[]
}>

export interface Regex {
  readonly source: string
  readonly anchored: boolean
  /** Whether the pattern matches: the whole text if it is anchored, otherwise any part. */
  test(text: string): boolean
  /** The leftmost match, or null. */
  match(text: string): RegexMatch | null
  /**
   * Go's Regexp.ExpandString: replaces `$1`, `${1}`, `$name`, `${name}` and `$$` in a template. Unknown groups are
   * empty.
   */
  expand(template: string, match: RegexMatch): string
  /** Go's Regexp.ReplaceAllString: replaces each match by the expanded template. */
  replaceAll(text: string, template: string): string
}

type RegexOptions = Readonly<{ anchored?: boolean; isTrusted?: boolean }>

/**
 * Checks a pattern, and compiles it at the latest when it is used.
 * Small patterns are cached, so that repeated queries do not compile them again.
 * @param options.anchored the whole text must match, and `.` also matches line ends: `^(?s:…)$`, as in matchers,
 *   relabelling and label_replace.
 * @param options.isTrusted the pattern is from the configuration, and may take any memory.
 * @throws PromhiveError BAD_REQUEST with Go's message: error parsing regexp: missing closing ): `(a`
 * @see Go regexp.Compile, RE2's syntax page
 */
export function compileRegex(source: string, options: RegexOptions = {}): Regex {
  const anchored = options.anchored === true
  const cached = compiledCache.get(keyOf(source, anchored))
  if (cached !== undefined) return cached

  // A pattern that is certainly valid is compiled only at its first use. Many patterns of a large configuration are
  // never used, and would only push others out of the cache
  if (isCertainlyValid(source)) return new Re2Regex(source, anchored)

  if (options.isTrusted !== true && regexBytes(source) > compileLimit.bytesMax)
    throw new PromhiveError(
      'BAD_REQUEST',
      `error parsing regexp: ${memoryExcess('the expression', compileLimit.bytesMax)}`,
    )
  return compileAndCache(source, anchored)
}

/** The error message that `compileRegex` throws for a pattern, or null. */
export function regexProblem(source: string, options: RegexOptions = {}): string | null {
  try {
    compileRegex(source, options)
    return null
  } catch (thrown) {
    return messageOf(thrown)
  }
}

/** Characters, `.` and common escapes, each with an optional repetition; alternatives; and groups of these. */
const term = String.raw`(?:[\w:/ ;,=@.-]|\\[.dw])[*+?]?|\|`
const commonPattern = new RegExp(String.raw`^(?:${term}|\((?:${term})*\)[*+?]?)*$`)
const commonLengthMax = 500

/**
 * A cheap check that recognizes most valid patterns. Compiling takes much longer, even milliseconds before V8 has
 * optimized the compiler.
 */
const isCertainlyValid = (source: string): boolean => source.length <= commonLengthMax && commonPattern.test(source)

/** Compiled patterns. `threadCaches.compiled` adds the entries, and empties the map at its memory limit. */
const compiledCache = new Map<string, Re2Regex>()
const keyOf = (source: string, anchored: boolean): string => (anchored ? '^' : ' ') + source
/** The memory of a compiled pattern after some use: `fixed` bytes, plus a `share` of what compiling it takes. */
const keptBytes = { fixed: 20_000, share: 0.2 }

function compileAndCache(source: string, anchored: boolean): Re2Regex {
  const key = keyOf(source, anchored)
  const cached = compiledCache.get(key)
  if (cached !== undefined) return cached

  const pattern = anchored ? `^(?s:${source})$` : source
  const regex = new Re2Regex(source, anchored, compilePattern(pattern, source))
  const sizeBytes = keptBytes.fixed + regexBytes(source) * keptBytes.share
  return threadCaches.compiled.keep(compiledCache, key, regex, sizeBytes)
}

function compilePattern(pattern: string, source: string): RE2JS {
  if (source.length > regexLengthMax) {
    const start = source.slice(0, 60)
    throw new PromhiveError(
      'BAD_REQUEST',
      `error parsing regexp: expression too large: \`${start}\`… (${source.length} characters)`,
    )
  }
  try {
    return RE2JS.compile(pattern)
  } catch (thrown) {
    const message = messageOf(thrown)
    // Go always quotes the invalid part, even if it is empty
    throw new PromhiveError('BAD_REQUEST', message.endsWith('`') ? message : `${message}: \`\``, { source }, thrown)
  }
}

class Re2Regex implements Regex {
  readonly source: string
  readonly anchored: boolean
  /** Null until its first use, if compiling was put off. */
  #program: RE2JS | null
  #groupIndexes: Record<string, number> | null = null
  constructor(source: string, anchored: boolean, program: RE2JS | null = null) {
    this.source = source
    this.anchored = anchored
    this.#program = program
  }
  get #compiled(): RE2JS {
    this.#program ??= compileAndCache(this.source, this.anchored).#compiled
    return this.#program
  }
  test(text: string): boolean {
    return this.#compiled.test(text)
  }
  match(text: string): RegexMatch | null {
    return this.#matchFrom(text, 0)
  }
  #matchFrom(text: string, searchStart: number): RegexMatch | null {
    const matcher = this.#compiled.matcher(text)
    if (!matcher.find(searchStart)) return null
    const groups: (string | undefined)[] = []
    for (let i = 0; i <= matcher.groupCount(); i++) groups.push(matcher.group(i) ?? undefined)
    return { start: matcher.start(), end: matcher.end(), groups }
  }
  expand(template: string, match: RegexMatch): string {
    if (!template.includes('$')) return template
    let out = ''
    let offset = 0
    for (;;) {
      const dollar = template.indexOf('$', offset)
      if (dollar < 0) return out + template.slice(offset)
      out += template.slice(offset, dollar)
      if (template[dollar + 1] === '$') {
        out += '$'
        offset = dollar + 2
        continue
      }
      referencePattern.lastIndex = dollar
      const found = referencePattern.exec(template)
      if (found === null) {
        out += '$' // without a reference, the dollar sign is kept
        offset = dollar + 1
        continue
      }
      const [, bracedName, plainName] = found
      out += this.#groupText(bracedName ?? plainName!, match)
      offset = referencePattern.lastIndex
    }
  }
  #groupText(name: string, match: RegexMatch): string {
    const isNumber = /^(0|[1-9][0-9]{0,8})$/.test(name)
    if (isNumber) return match.groups[Number(name)] ?? ''
    this.#groupIndexes ??= this.#compiled.namedGroups()
    const index = Object.hasOwn(this.#groupIndexes, name) ? this.#groupIndexes[name] : undefined
    return index === undefined ? '' : (match.groups[index] ?? '')
  }
  replaceAll(text: string, template: string): string {
    let out = ''
    let copiedEnd = 0
    let searchStart = 0
    while (searchStart <= text.length) {
      const match = this.#matchFrom(text, searchStart)
      if (match === null) break
      out += text.slice(copiedEnd, match.start)
      // An empty match directly after the previous match is not replaced
      if (match.end > copiedEnd || match.start === 0) out += this.expand(template, match)
      copiedEnd = match.end
      // The search advances by at least one character, which may be a surrogate pair
      const width = searchStart < text.length && text.codePointAt(searchStart)! > 0xffff ? 2 : 1
      searchStart = Math.max(searchStart + width, match.end)
    }
    return out + text.slice(copiedEnd)
  }
}

/** `${name}`, or `$name` with the longest possible name. Names have letters, digits and _. */
const referencePattern = /\$(?:\{([\p{L}\p{Nd}_]+)\}|([\p{L}\p{Nd}_]+))/uy
