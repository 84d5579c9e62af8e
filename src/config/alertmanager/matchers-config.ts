// Types of values that only alertmanager.yml has: lists of matchers, and their older form, maps.
import { messageOf } from '../../core/base/errors.ts'
import {
  readMatchers,
  printMatcher,
  sortMatchers,
  type MatcherMode,
} from '../../alerting/alertmanager/matching/matchers.ts'
import { isLegacyLabelName, quote } from '../../core/model/labels.ts'
import type { CompiledMatcher } from '../../core/model/matching.ts'
import { compileAlertMatcher } from '../../alerting/alertmanager/matching/compile.ts'
import { list, map, text } from '../../core/schema/schema.ts'
import type { Schema } from '../../core/schema/schema.ts'
import { isNull } from '../../core/yaml/scalar.ts'

/**
 * How names and matchers are parsed. `mode` chooses between Alertmanager's classic syntax and its newer one for UTF-8.
 * `warn` is called for texts that have another meaning, or are invalid, in the newer syntax.
 */
export type MatcherReading = Readonly<{ mode: MatcherMode; warn: (message: string) => void }>

/**
 * The schema of a list such as `['a="b", c=~"d"', …]`, in which each text may contain several matchers. The matchers
 * are sorted, because they are part of the route's key.
 */
export function matcherList({ mode, warn }: MatcherReading): Schema<readonly CompiledMatcher[]> {
  const textList = list(text())
  const noMatchers: readonly CompiledMatcher[] = Object.freeze([])
  return {
    read(node, reader, path) {
      const written = textList.read(node, reader, path)
      if (written === undefined) return undefined

      let isBroken = false
      const matchers = written.flatMap((matchersText, i) => {
        const parsed = readMatchers(matchersText, mode)
        if (parsed.warning !== null) warn(`${reader.file}: ${path}[${i}]: ${parsed.warning}`)
        if (parsed.matchers !== null) return parsed.matchers
        isBroken = true
        const position = node.kind === 'list' ? node.items[i]!.at : node.at
        reader.problem(position, `${path}[${i}]`, parsed.problem)
        return []
      })
      return isBroken ? undefined : Object.freeze(sortMatchers(matchers))
    },
    // The value of a missing key
    zero: () => noMatchers,
    isZero: (value) => value.length === 0,
    print: (value) => value.map(printMatcher),
  }
}

const labelNameProblem = (name: string): string | null =>
  isLegacyLabelName(name) ? null : `invalid label name ${quote(name)}`

/** The schema of `match: {name: value}`. The second argument of `map` is the Go type for error messages. */
export const matchMap = map(text(), 'map[string]string', { key: labelNameProblem })

const regexText = text({
  check(source) {
    try {
      // Compiled only to see whether it throws
      compileAlertMatcher({ name: '', kind: '=~', value: source })
      return null
    } catch (thrown) {
      return messageOf(thrown)
    }
  },
})

/** The schema of `match_re: {name: expression}`. A forgotten expression would match all alerts without that label. */
export const matchRegexMap = map<string>(
  {
    ...regexText,
    read: (node, reader, path) =>
      isNull(node)
        ? reader.problem(node.at, path, "invalid regexp value: it is missing; write '' to match an absent label")
        : regexText.read(node, reader, path),
  },
  'common.MatchRegexps',
  { key: labelNameProblem },
)

/** Combines the three forms of matchers (`match`, `match_re` and `matchers`) in one sorted list. */
export function allMatchers(
  equal: Readonly<Record<string, string>>,
  regex: Readonly<Record<string, string>>,
  matchers: readonly CompiledMatcher[],
): readonly CompiledMatcher[] {
  const fromMaps = [
    ...Object.entries(equal).map(([name, value]) => compileAlertMatcher({ name, kind: '=', value })),
    ...Object.entries(regex).map(([name, value]) => compileAlertMatcher({ name, kind: '=~', value })),
  ]
  return fromMaps.length === 0 ? matchers : Object.freeze(sortMatchers([...fromMaps, ...matchers]))
}
