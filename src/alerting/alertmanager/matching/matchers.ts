// Parses and prints Alertmanager's matchers, as used in configuration, filters and silences. There are two syntaxes,
// classic and UTF-8. If a text has a different meaning in each, the classic one wins, so that no route changes
// silently.
// Source: alertmanager matcher/compat.
import { messageOf } from '../../../core/base/errors.ts'
import {
  compareText,
  isLegacyLabelName,
  isUtf8Name,
  labelValue,
  quote,
  type Labels,
} from '../../../core/model/labels.ts'
import type { Matcher, MatchKind } from '../../../core/model/matcher.ts'
import { checkPatterns, type CompiledMatcher } from '../../../core/model/matching.ts'
import { parseClassicMatcher, parseClassicMatchers, type ParsedMatchers } from './classic-matchers.ts'
import { compileAlertMatcher } from './compile.ts'
import { isReservedName, parseUtf8Matchers } from './utf8-matchers.ts'

/** `--enable-feature=classic-mode`, `=utf8-strict-mode`, or neither. */
export type MatcherMode = 'fallback' | 'classic' | 'utf8-strict'

export type ReadMatchers =
  | Readonly<{
      matchers: readonly CompiledMatcher[]
      problem: null
      /** A message to log if the two syntaxes disagree about the text; otherwise null. */
      warning: string | null
    }>
  | Readonly<{ matchers: null; problem: string; warning: null }>

/** Any number of matchers in one text. */
export function readMatchers(text: string, mode: MatcherMode): ReadMatchers {
  return compile(parseByMode(text, mode, parseClassicMatchers, parseUtf8Matchers))
}

/** Exactly one matcher without braces, as in filters of the API. */
export function readMatcher(text: string, mode: MatcherMode): ReadMatchers {
  if (mode !== 'classic' && (text.startsWith('{') || text.endsWith('}'))) {
    return { matchers: null, problem: `unexpected open or close brace: ${text}`, warning: null }
  }
  return compile(parseByMode(text, mode, parseSingleClassic, parseSingleUtf8))
}

function parseSingleClassic(text: string): ParsedMatchers {
  const { value: matcher, problem } = parseClassicMatcher(text)
  return problem === null ? { matchers: [matcher], problem } : { matchers: null, problem }
}

function parseSingleUtf8(text: string): ParsedMatchers {
  const parsed = parseUtf8Matchers(text)
  if (parsed.matchers === null || parsed.matchers.length === 1) return parsed
  const count = parsed.matchers.length
  return { matchers: null, problem: count === 0 ? 'no matchers' : `expected 1 matcher, found ${count}` }
}

type Choice = Readonly<{ parsed: ParsedMatchers; warning: string | null }>

function compile({ parsed, warning }: Choice): ReadMatchers {
  if (parsed.matchers === null) return { matchers: null, problem: parsed.problem, warning: null }
  try {
    // Throws if the regular expressions would need too much memory
    checkPatterns(parsed.matchers)
    return { matchers: parsed.matchers.map(compileAlertMatcher), problem: null, warning }
  } catch (thrown) {
    return { matchers: null, problem: messageOf(thrown), warning: null }
  }
}

type Parse = (text: string) => ParsedMatchers

/** Parses a text in the syntax that the mode selects. The mode `fallback` tries both. */
function parseByMode(text: string, mode: MatcherMode, parseClassic: Parse, parseUtf8: Parse): Choice {
  if (mode === 'classic') return { parsed: parseClassic(text), warning: null }
  const utf8 = parseUtf8(text)
  if (mode === 'utf8-strict') return { parsed: utf8, warning: null }

  const classic = parseClassic(text)
  if (classic.matchers === null) return { parsed: utf8.matchers === null ? classic : utf8, warning: null }
  if (utf8.matchers === null) {
    const warning =
      `matchers ${quote(text)} are read by the classic syntax alone (${utf8.problem}); ` +
      `write them as ${printMatchers(classic.matchers)}`
    return { parsed: classic, warning }
  }

  const doSyntaxesAgree =
    utf8.matchers.length === classic.matchers.length &&
    utf8.matchers.every((matcher, i) => sameMatcher(matcher, classic.matchers[i]!))
  if (doSyntaxesAgree) return { parsed: utf8, warning: null }
  const warning =
    `matchers ${quote(text)} mean ${printMatchers(classic.matchers)} in the classic syntax, which holds, ` +
    `and ${printMatchers(utf8.matchers)} in the new one`
  return { parsed: classic, warning }
}

export function isLabelName(name: string, mode: MatcherMode): boolean {
  return mode === 'classic' ? isLegacyLabelName(name) : isUtf8Name(name)
}

export function sameMatcher(a: Matcher, b: Matcher): boolean {
  return a.name === b.name && a.kind === b.kind && a.value === b.value
}

const kindOrder: Readonly<Record<MatchKind, number>> = { '=': 0, '!=': 1, '=~': 2, '!~': 3 }

/** The order of matchers in the keys of routes and groups: by name, value, kind. */
export function sortMatchers<M extends Matcher>(matchers: readonly M[]): readonly M[] {
  return [...matchers].sort(
    (a, b) => compareText(a.name, b.name) || compareText(a.value, b.value) || kindOrder[a.kind] - kindOrder[b.kind],
  )
}

/** `severity=~"a|b"`. This text is part of group keys, which all peers of a cluster must agree on. */
export function printMatcher({ name, kind, value }: Matcher): string {
  if (isReservedName(name)) return `${quote(name)}${kind}${quote(value)}`
  const escapedValue = value.replace(/[\\\n"]/g, (char) => (char === '\n' ? '\\n' : `\\${char}`))
  return `${name}${kind}"${escapedValue}"`
}

/** `{a="b",c=~"d"}` */
export function printMatchers(matchers: readonly Matcher[]): string {
  return `{${matchers.map(printMatcher).join(',')}}`
}

/** Whether the labels satisfy all matchers; an absent label counts as empty. */
export function matchesAll(matchers: readonly CompiledMatcher[], labels: Labels): boolean {
  for (const matcher of matchers) if (!matcher.matches(labelValue(labels, matcher.name))) return false
  return true
}
