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
  const texts = list(text())
  // The value of a missing key
  const zero: readonly CompiledMatcher[] = Object.freeze([])
  return {
    read(node, reader, path) {
      const written = texts.read(node, reader, path)
      if (written === undefined) return undefined
      let isBroken = false
      const matchers = written.flatMap((one, i) => {
        const read = readMatchers(one, mode)
        if (read.warning !== null) warn(`${reader.file}: ${path}[${i}]: ${read.warning}`)
        if (read.matchers !== null) return read.matchers
        isBroken = true
        reader.problem(node.kind === 'list' ? node.items[i]!.at : node.at, `${path}[${i}]`, read.problem)
        return []
      })
      return isBroken ? undefined : Object.freeze(sortMatchers(matchers))
    },
    zero: () => zero,
    isZero: (value) => value.length === 0,
    print: (value) => value.map(printMatcher),
  }
}

const labelName = (name: string): string | null =>
  isLegacyLabelName(name) ? null : `invalid label name ${quote(name)}`

/** `match: {name: value}` */
export const matchMap = map(text(), 'map[string]string', { key: labelName })

/** `match_re: {name: expression}` */
export const matchRegexMap = map(
  text({
    check(source) {
      try {
        // Compiled only to see whether it throws
        compileAlertMatcher({ name: '', kind: '=~', value: source })
        return null
      } catch (thrown) {
        return messageOf(thrown)
      }
    },
  }),
  'common.MatchRegexps',
  { key: labelName },
)

/** Combines the three forms of matchers (`match`, `match_re` and `matchers`) in one sorted list. */
export function allMatchers(
  equal: Readonly<Record<string, string>>,
  regex: Readonly<Record<string, string>>,
  matchers: readonly CompiledMatcher[],
): readonly CompiledMatcher[] {
  const older = [
    ...Object.entries(equal).map(([name, value]) => compileAlertMatcher({ name, kind: '=', value })),
    ...Object.entries(regex).map(([name, value]) => compileAlertMatcher({ name, kind: '=~', value })),
  ]
  return older.length === 0 ? matchers : Object.freeze(sortMatchers([...older, ...matchers]))
}
