// Runs one entry under `tests:` of a test file: evaluates rules over its series, and compares alerts and query results.
// Failures have promtool's words. Source: prometheus cmd/promtool/unittest.go.
import { ruleSettings } from '../../alerting/rules/environment.ts'
import { EvaluationPlaces } from '../../alerting/rules/group-queries.ts'
import { groupKey, GroupState } from '../../alerting/rules/group.ts'
import { defaultRuleFlags, type RuleGroup } from '../../alerting/rules/options.ts'
import type { QueryFunction } from '../../alerting/rules/querying.ts'
import { RuleMetrics } from '../../alerting/rules/rule-metrics.ts'
import { printDuration as printGoDuration } from '../../alerting/template/time.ts'
import { appendAll } from '../../core/base/append-all.ts'
import { messageOf } from '../../core/base/errors.ts'
import { silentLogger } from '../../core/base/logger.ts'
import { MetricsRegistry } from '../../core/base/metrics.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import { printDuration } from '../../core/model/duration.ts'
import { printTestHistogram } from '../../core/model/histogram-text.ts'
import {
  compareLabels,
  compareText,
  labelsEqual,
  labelsFrom,
  labelsFromObject,
  labelsKey,
  labelsToObject,
  printLabels,
  quote,
  type Labels,
} from '../../core/model/labels.ts'
import { formatFloatE } from '../../core/model/number-text.ts'
import { printProblem, type ConfigProblem } from '../../core/schema/problem.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { parseMetricSelector, printProblem as printQueryProblem } from '../../promql/parse/parse.ts'
import { jsonDifference, type JsonValue } from './json-difference.ts'
import { openRuleTestStorage, parseExpectedHistogram, type RuleTestStorage } from './storage.ts'
import { readStart, type AlertTest, type ExprTest, type RuleTestGroup } from './test-file.ts'

export type GroupTestOptions = Readonly<{
  /** Evaluation interval, which replaces those of the rule groups. */
  intervalMs: number
  /** The position of each named rule group in an evaluation. */
  order: ReadonlyMap<string, number>
  ruleFiles: readonly string[]
  readRuleFile: (file: string) => Readonly<{ groups: readonly RuleGroup[]; problems: readonly ConfigProblem[] }>
  features: PromqlFeatures
  /** The file's `fuzzy_compare`: neighbouring floats count as equal. */
  fuzzy: boolean
  /** Whether a failure shows the difference between the alerts, instead of both lists. */
  diff: boolean
  /** Gets all series as text, after the last evaluation. `offsetMs` is its time from the start. */
  onDump: ((dump: string, offsetMs: number) => void) | null
  monotonicMs: () => number
}>

type TestedAlert = Readonly<{ labels: Labels; annotations: Labels }>

/** `histogram` is the text of a native histogram; null for a float. */
type Sample = Readonly<{ labels: Labels; value: number; histogram: string | null }>

/** promtool's indentation of the alerts in a failure. */
const alertIndent = ' '.repeat(12)

export class GroupTest {
  readonly #test: RuleTestGroup
  readonly #options: GroupTestOptions
  readonly #errors: string[] = []

  constructor(test: RuleTestGroup, options: GroupTestOptions) {
    this.#test = test
    this.#options = options
  }

  /** Returns the failures. */
  async run(): Promise<readonly string[]> {
    const { features, intervalMs } = this.#options
    const startMs = readStart(this.#test.start_timestamp) ?? 0
    const { value: storage, problem } = openRuleTestStorage(this.#script(), {
      startMs,
      valuesMax: Math.floor(this.#endMs / this.#sampleIntervalMs) + 1,
      defaultSubqueryStepMs: intervalMs,
      features,
    })
    if (problem !== null) return [problem]

    try {
      const groups = this.#loadGroups(storage)
      if (groups === null) return this.#errors
      const hasEvaluated = await this.#evaluate(groups, storage, startMs)
      if (!hasEvaluated) return this.#errors

      for (const test of this.#test.promql_expr_test) await this.#compareResponse(test, startMs, storage.query)
      this.#options.onDump?.(storage.dump(startMs + this.#endMs), this.#endMs)
      return this.#errors
    } finally {
      storage.close()
    }
  }

  /** The last time that a test uses, from the start. */
  get #endMs(): number {
    const { alert_rule_test: alertTests, promql_expr_test: exprTests } = this.#test
    return [...alertTests, ...exprTests].reduce((end, test) => Math.max(end, test.eval_time), 0)
  }

  /** The test's `interval` is 0 if the file does not set it. */
  get #sampleIntervalMs(): number {
    return this.#test.interval === 0 ? this.#options.intervalMs : this.#test.interval
  }

  /** The input series as a `load` command of promqltest, which the storage parses. */
  #script(): string {
    const lines = this.#test.input_series.map(({ series, values }) => `  ${series} ${values}\n`)
    return `load ${printDuration(this.#sampleIntervalMs)}\n${lines.join('')}`
  }

  /** The rule groups in the order of their evaluation. Null if a file has problems, which are added to `#errors`. */
  #loadGroups(storage: RuleTestStorage): GroupState[] | null {
    const { features, readRuleFile, ruleFiles, order, monotonicMs } = this.#options
    const groupsByKey = new Map<string, RuleGroup>()
    for (const file of ruleFiles) {
      const { groups, problems } = readRuleFile(file)
      if (problems.length > 0) {
        appendAll(this.#errors, problems.map(printProblem))
        return null
      }
      for (const group of groups) groupsByKey.set(groupKey(group), group)
    }

    const defaultQueryOffsetMs = 0
    const concurrentEvaluationsMax = 0
    const environment = {
      query: storage.query,
      selectLast: () => Promise.reject(new Error('BUG: a rule test restores nothing')),
      appender: storage.appender,
      notify: () => {},
      nowMs: () => 0,
      monotonicMs,
      logger: silentLogger,
      metrics: new RuleMetrics(new MetricsRegistry()),
      flags: { ...defaultRuleFlags, externalUrl: this.#test.external_url },
      features,
      settings: ruleSettings(labelsFromObject(this.#test.external_labels), defaultQueryOffsetMs),
      places: new EvaluationPlaces(concurrentEvaluationsMax),
    }
    const defaultIntervalMs = this.#sampleIntervalMs
    // No earlier server has evaluated these groups, so there are no alerts to search for
    const mayHaveRun = false
    const states = Array.from(
      groupsByKey.values(),
      (group) => new GroupState(group, group.intervalMs ?? defaultIntervalMs, mayHaveRun, environment),
    )

    const rank = (group: GroupState): number => order.get(group.options.name) ?? 0
    return states.sort((a, b) => rank(a) - rank(b))
  }

  /**
   * Evaluates all groups up to the last time that a test uses, and compares alerts at the given times. Returns false if
   * a rule fails.
   */
  async #evaluate(groups: readonly GroupState[], storage: RuleTestStorage, startMs: number): Promise<boolean> {
    const { intervalMs } = this.#options
    const { alert_rule_test: alertTests, name } = this.#test
    for (const { alertname, eval_time: evalMs } of alertTests) {
      if (alertname !== '') continue
      const where = name === '' ? '' : ` (in TestGroup ${name})`
      this.#errors.push(
        `an item under alert_rule_test misses required attribute alertname at eval_time ${printDuration(evalMs)}${where}`,
      )
      return false
    }

    const endMs = this.#endMs
    const byTime = alertTests.toSorted((a, b) => a.eval_time - b.eval_time)
    let nextTest = 0
    for (let offsetMs = 0; offsetMs <= endMs; offsetMs += intervalMs) {
      const timeMs = startMs + offsetMs
      const problem = storage.loadUntil(timeMs)
      if (problem !== null) {
        this.#errors.push(problem)
      } else {
        const failures = await evaluateGroups(groups, timeMs)
        appendAll(this.#errors, failures)
        if (failures.length > 0) return false
      }

      // A test with a time between two evaluations uses the earlier one
      while (nextTest < byTime.length && byTime[nextTest]!.eval_time < offsetMs + intervalMs) {
        this.#compareAlerts(byTime[nextTest]!, groups)
        nextTest++
      }
    }
    return true
  }

  #compareAlerts(test: AlertTest, groups: readonly GroupState[]): void {
    const got: TestedAlert[] = []
    for (const group of groups) {
      for (const rule of group.status().rules) {
        if (rule.kind !== 'alerting' || rule.name !== test.alertname) continue
        for (const { state, labels, annotations } of rule.alerts)
          if (state === 'firing') got.push({ labels, annotations })
      }
    }
    const expected = test.exp_alerts.map((alert): TestedAlert => ({
      labels: labelsAsWritten({ ...alert.exp_labels, alertname: test.alertname }),
      annotations: labelsAsWritten(alert.exp_annotations),
    }))
    for (const list of [got, expected]) {
      list.sort((a, b) => compareLabels(a.labels, b.labels) || compareLabels(a.annotations, b.annotations))
    }

    const isSame = (a: TestedAlert, b: TestedAlert | undefined): boolean =>
      b !== undefined && labelsEqual(a.labels, b.labels) && labelsEqual(a.annotations, b.annotations)
    if (expected.length === got.length && expected.every((alert, i) => isSame(alert, got[i]))) return

    const nameLine = this.#test.name === '' ? '' : `    name: ${this.#test.name},\n`
    const head = `${nameLine}    alertname: ${test.alertname}, time: ${printDuration(test.eval_time)}, \n`
    if (this.#options.diff) {
      const difference = jsonDifference(alertsAsJson(expected), alertsAsJson(got))
      this.#errors.push(`${head}        diff: ${indent(difference, alertIndent)}`)
    } else {
      const expectedText = indent(printAlerts(expected), alertIndent)
      const gotText = indent(printAlerts(got), alertIndent)
      this.#errors.push(`${head}        exp:${expectedText}, \n        got:${gotText}`)
    }
  }

  /** Runs one entry of `promql_expr_test`, and adds a mismatch to `#errors`. */
  async #compareResponse(test: ExprTest, startMs: number, query: QueryFunction): Promise<void> {
    const head = `    expr: ${quote(test.expr)}, time: ${printDuration(test.eval_time)},`
    const got: Sample[] = []
    try {
      const { labels, values, histograms } = await query(
        test.expr,
        startMs + test.eval_time,
        new AbortController().signal,
      )
      labels.forEach((seriesLabels, i) => {
        const histogram = histograms?.[i] ?? null
        got.push({
          labels: seriesLabels,
          value: histogram === null ? values[i]! : 0,
          histogram: histogram === null ? null : printTestHistogram(histogram),
        })
      })
    } catch (thrown) {
      this.#errors.push(`${head} err: ${messageOf(thrown)}`)
      return
    }

    const expected: Sample[] = []
    for (const sample of test.exp_samples) {
      const { value: parsed, problem } = this.#readSample(sample)
      if (problem !== null) {
        this.#errors.push(`${head} err: labels ${quote(sample.labels)}: ${problem}`)
        return
      }
      expected.push(parsed)
    }

    const byLabels = (a: Sample, b: Sample): number => compareLabels(a.labels, b.labels)
    got.sort(byLabels)
    expected.sort(byLabels)
    const isSame = (a: Sample, b: Sample): boolean =>
      labelsKey(a.labels) === labelsKey(b.labels) && a.histogram === b.histogram && this.#isSameValue(a.value, b.value)
    if (expected.length === got.length && expected.every((sample, i) => isSame(sample, got[i]!))) return
    this.#errors.push(`${head}\n        exp: ${printSamples(expected)}\n        got: ${printSamples(got)}`)
  }

  #readSample(sample: ExprTest['exp_samples'][number]): Result<Sample> {
    const { value: labels, problem } = readMetric(sample.labels)
    if (problem !== null) return failure(problem)
    if (sample.histogram === '') return success({ labels, value: sample.value, histogram: null })
    const histogram = parseExpectedHistogram(sample.histogram)
    if (histogram.problem !== null) return histogram
    return success({ labels, value: sample.value, histogram: printTestHistogram(histogram.value) })
  }

  /** With fuzzy_compare, neighbouring floats count as equal. */
  #isSameValue(a: number, b: number): boolean {
    if (a === b) return true
    if (!this.#options.fuzzy || !Number.isFinite(a) || !Number.isFinite(b)) return false
    const distance = ordinal(a) - ordinal(b)
    return distance === 1n || distance === -1n
  }
}

/** Evaluates each group once, and returns a message for each rule that fails. */
async function evaluateGroups(groups: readonly GroupState[], timeMs: number): Promise<string[]> {
  const failures: string[] = []
  for (const group of groups) {
    await group.evaluate(timeMs)
    for (const rule of group.status().rules) {
      if (rule.lastError === '') continue
      const timeNs = BigInt(timeMs) * 1_000_000n
      failures.push(`    rule: ${rule.name}, time: ${printGoDuration(timeNs)}, err: ${rule.lastError}`)
    }
  }
  return failures
}

/** Alerts for the output. If there are none, promtool shows one without labels. */
function alertsAsJson(alerts: readonly TestedAlert[]): JsonValue {
  const listed = alerts.length === 0 ? [{ labels: [], annotations: [] }] : alerts
  return listed.map(({ labels, annotations }) => ({
    Labels: labelsToObject(labels),
    Annotations: labelsToObject(annotations),
  }))
}

/** Labels and annotations, including empty ones: promtool distinguishes an empty value from a missing one. */
function labelsAsWritten(pairs: Readonly<Record<string, string>>): Labels {
  return Object.entries(pairs)
    .sort(([a], [b]) => compareText(a, b))
    .flat()
}

const scratch = new DataView(new ArrayBuffer(8))

/** Numbers the floats in ascending order, so that neighbours differ by one. */
function ordinal(value: number): bigint {
  scratch.setFloat64(0, value)
  const bits = scratch.getBigInt64(0)
  // A negative float is its magnitude with the sign bit set
  return bits < 0n ? -(bits & 0x7fffffffffffffffn) : bits
}

/** Parses `name{label="value"}`. An empty text is the empty label set. */
function readMetric(text: string): Result<Labels> {
  if (text.trim() === '' || text.trim() === '{}') return success([])
  const { matchers, problems } = parseMetricSelector(text)
  if (matchers === null) return failure(printQueryProblem(text, problems[0]!))
  const nonEquality = matchers.find((matcher) => matcher.kind !== '=')
  if (nonEquality !== undefined) return failure(`unexpected label matching operator ${quote(nonEquality.kind)}`)
  return success(labelsFrom(matchers.map(({ name, value }) => [name, value] as const)))
}

function printSamples(samples: readonly Sample[]): string {
  if (samples.length === 0) return 'nil'
  const texts = samples.map(({ labels, value, histogram }) => {
    const valueText = histogram ?? formatFloatE(value).replace('e', 'E')
    return `${printLabels(labels)} ${valueText}`
  })
  return texts.join(', ')
}

function printAlerts(alerts: readonly TestedAlert[]): string {
  if (alerts.length === 0) return '[]'
  const lines = alerts.map(({ labels, annotations }, i) => {
    const fields = `\nLabels:${printLabels(labels)}\nAnnotations:${printLabels(annotations)}`
    return `${i}:${indent(fields, '  ')}`
  })
  return `[\n${lines.join(',\n')}\n]`
}

/** Indents all lines except the first. */
function indent(text: string, by: string): string {
  return text.replaceAll('\n', `\n${by}`)
}
