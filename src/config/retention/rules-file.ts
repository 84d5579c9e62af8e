// Parses the file of --storage.retention.file. Its rules remove samples, so anything that may be a mistake is rejected:
// an empty selector does not mean all series, and a missing time does not mean 0.
//
// A series is kept for the `time` of the first rule that matches it. Changed rules take effect after `delay`.
import { limits } from '../../core/base/limits.ts'
import { parseDuration, printDuration } from '../../core/model/duration.ts'
import {
  defaultDelayMs,
  selectsAllOf,
  type RetentionRule,
  type RetentionRules,
} from '../../core/model/retention-rules.ts'
import { printProblem, type ConfigProblem } from '../../core/schema/problem.ts'
import { duration, field, list, optional, Reader, struct, text, type Schema } from '../../core/schema/schema.ts'
import { isNull } from '../../core/yaml/scalar.ts'
import { parseYaml } from '../../core/yaml/tree.ts'
import { parseMetricSelector } from '../../promql/parse/parse.ts'

export type ParsedRetentionRules = Readonly<{
  /** Null if there are problems. */
  rules: RetentionRules | null
  problems: readonly ConfigProblem[]
  /** Each begins with its file and line. */
  warnings: readonly string[]
}>

export type RetentionFileContext = Readonly<{
  path: string
  /** The general retention time, which no rule may exceed; 0 if it is unlimited. If omitted, this is not checked. */
  generalMs?: number
}>

/** The path of the file's top level, for `read`. */
const rootPath = ''
/** Stands in place of a key, if a problem concerns a section as a whole. */
const wholeSection = null

const allSeriesAdvice = 'for all series, leave out "match"'

const selector: Schema<string> = {
  ...text(),
  read(node, reader, path) {
    // Without quotes, YAML reads the braces of a selector as a map
    if (node.kind === 'map') return reader.problem(node.at, path, `put the selector in quotes, as in '{job="dev"}'`)
    const written = text().read(node, reader, path)?.trim()
    if (written === undefined) return undefined
    if (written === '') return reader.problem(node.at, path, `the selector is empty: ${allSeriesAdvice}`)

    const { matchers, problems } = parseMetricSelector(written)
    if (matchers === null || problems.length > 0)
      return reader.problem(node.at, path, `not a valid series selector: ${problems[0]?.message}`)
    return matchers.length > 0 ? written : reader.problem(node.at, path, `the selector is empty: ${allSeriesAdvice}`)
  },
}

/** A valid duration that is kept as text, so that the warning about `m` (minutes, not months) can see the unit. */
const writtenDuration: Schema<string> = {
  ...text(),
  read: (node, reader, path) =>
    duration().read(node, reader, path) === undefined ? undefined : text().read(node, reader, path),
}

const rule = struct(
  'RetentionRule',
  { match: field(selector), time: field(optional(writtenDuration)) },
  {
    check({ time }, report) {
      if (time === null) report(wholeSection, 'missing "time", such as 30d')
      else if (parseDuration(time).ms === 0)
        report('time', 'must be greater than 0. To store no samples, drop them by relabelling')
    },
  },
)

const rulesFile = struct('RetentionRules', {
  rules: field(list(rule, '[]RetentionRule', 'empty rule')),
  delay: field(optional(duration())),
})

export function parseRetentionRules(
  source: string,
  { path, generalMs = 0 }: RetentionFileContext,
): ParsedRetentionRules {
  const tree = parseYaml(source, path)
  if (tree.problems.length > 0) return { rules: null, problems: tree.problems, warnings: [] }

  const reader = new Reader(tree, { file: path })
  const file = rulesFile.read(tree.root, reader, rootPath)
  if (file === undefined || reader.problems.length > 0) return { rules: null, problems: reader.problems, warnings: [] }

  const rules = file.rules.map(({ match, time }): RetentionRule => {
    return {
      match,
      matchers: match === '' ? [] : parseMetricSelector(match).matchers!,
      timeMs: parseDuration(time!).ms,
    }
  })
  if (tree.documents > 1) reader.problemIn(file, wholeSection, 'the file has several YAML documents: join their rules')
  if (rules.length > limits.retentionRulesMax)
    reader.problemIn(file, 'rules', `there are ${rules.length} rules, and the limit is ${limits.retentionRulesMax}`)
  for (const [i, { timeMs }] of rules.entries()) {
    if (generalMs > 0 && timeMs > generalMs)
      reader.problemIn(file, ['rules', i, 'time'], tooLongMessage(timeMs, generalMs))
  }
  if (reader.problems.length > 0) return { rules: null, problems: reader.problems, warnings: [] }

  // There are no errors at this point. Warnings are now reported to `reader` too, only to give them their positions
  for (const [i, { matchers }] of rules.entries()) {
    const shadowingIndex = rules.slice(0, i).findIndex((other) => selectsAllOf(other.matchers, matchers))
    if (shadowingIndex >= 0)
      reader.problemIn(
        file,
        ['rules', i],
        `has no effect, because rules[${shadowingIndex}] matches all its series first`,
      )

    const writtenTime = file.rules[i]!.time!
    const [minutes] = /\d+m(?!s)/.exec(writtenTime) ?? []
    if (minutes !== undefined)
      reader.problemIn(file, ['rules', i, 'time'], `${minutes} means minutes. For a month, write 30d`)
  }
  const warnings = reader.problems.map(printProblem)
  if (isNull(tree.root)) warnings.push(`${path} is empty, so it has no rules. If this is intended, write "rules: []"`)
  return { rules: { rules, delayMs: file.delay ?? defaultDelayMs }, problems: [], warnings }
}

function tooLongMessage(timeMs: number, generalMs: number): string {
  const time = printDuration(timeMs)
  return (
    `${time} is longer than the general retention of ${printDuration(generalMs)}, and a rule can only shorten it. ` +
    `Raise --storage.tsdb.retention.time, or storage.tsdb.retention.time in the configuration, to ${time}`
  )
}
