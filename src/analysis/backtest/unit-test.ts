// Writes a file for `promtool test rules` that reproduces one time at which a rule fired. Such a test has one sample
// for each interval, so the stored samples are resampled, and the expected alerts come from running the rule over the
// resampled ones.
import { stringify } from 'yaml'
import { PromhiveError } from '../../core/base/errors.ts'
import { forAnnotation } from '../../core/model/alerts/hold-duration.ts'
import { printDuration } from '../../core/model/duration.ts'
import {
  labelPairs,
  labelsKey,
  labelsToObject,
  labelValue,
  printSeries,
  withLabel,
  type Labels,
} from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { formatSampleValue } from '../../core/model/number-text.ts'
import { staleNaN } from '../../core/model/staleness.ts'
import { escapeRegex } from '../../core/base/escapes.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { Budget, matrixSeries, plan, runQuery, vectorSamplesOf } from '../../promql/engine.ts'
import { traitsOf } from '../../promql/functions/signatures.ts'
import { printMatcher } from '../../promql/print.ts'
import { MemoryStorage } from '../../promql/promqltest/storage.ts'
import { nodesOf } from '../../promql/walk.ts'
import { forMsOf } from '../../alerting/rules/alerting-rule.ts'
import { readExpression } from '../../alerting/rules/expression.ts'
import type { BacktestBudget } from './allowance.ts'
import type { BacktestedServer } from './backtest.ts'
import { RuleReplay, type ScheduledRule } from './rule-replay.ts'
import type { Grid, Series, Source } from './source.ts'

/** A time at which a rule began to fire, and labels of the alert. */
export type Firing = Readonly<{ atMs: number; labels: Labels }>

/** A value for each step; null where the series has none. */
type InputSeries = Readonly<{ labels: Labels; values: readonly (number | null)[] }>

const seriesMax = 100
const stepsMax = 6_000
/** Limits the values of all input series together. */
const valuesMax = 100_000
/** Steps after the firing. Resampled windows may cross the threshold a little later than the stored ones did. */
const stepsAfter = 4
/** The lookback of promtool. */
const lookbackMs = 5 * 60_000
/** Queries over the test's series block the thread until they end, so they must be short. */
const queryLimits = { samplesMax: 1_000_000, durationMs: 1_000 }

const refusal = (why: string): PromhiveError => new PromhiveError('QUERY_LIMIT', `cannot write a unit test: ${why}`)

/**
 * Returns the text of the test file, which expects the rule in `rules.yml`. Rejects with PromhiveError if no test can
 * be made from the samples.
 */
export async function unitTest(
  rule: ScheduledRule,
  firing: Firing,
  server: BacktestedServer,
  allowance: BacktestBudget,
): Promise<string> {
  const { stepMs } = rule.slots
  const endMs = firing.atMs - rule.queryOffsetMs
  const planning = { lookbackMs, defaultSubqueryStepMs: stepMs, features: server.features }

  const forMs = await forMsAt(firing, rule, server, allowance)
  // Plan all evaluations during `for`. A leaf of the plan is one selector with the time range that it reads.
  const pendingPlan = plan(rule.expression.expr, { ...planning, startMs: endMs - forMs, endMs, stepMs })
  const leaves = pendingPlan.leaves.map(({ leaf }) => leaf)
  if (leaves.some((leaf) => leaf.endMs > endMs)) throw refusal('the rule reads samples from after its evaluation')

  // How far before the firing the test needs samples
  const reachMs = leaves.reduce((longest, { startMs }) => Math.max(longest, endMs - startMs), forMs)
  const stepsBefore = Math.ceil(reachMs / stepMs) + 1
  const steps = stepsBefore + 1 + stepsAfter
  if (steps > stepsMax) throw refusal(`it would need ${steps} samples for each series, and the limit is ${stepsMax}`)
  const grid = { startMs: endMs - stepsBefore * stepMs, endMs: endMs + stepsAfter * stepMs, stepMs }

  // First try only the series that agree with the alert's labels, and then all. The others are rarely needed, such as
  // when the rule compares a series with all others.
  const narrowing = alertMatchers(firing, rule)
  const notNarrowed: Matcher[] = []
  const attempts = narrowing.length === 0 ? [notNarrowed] : [narrowing, notNarrowed]
  for (const extraMatchers of attempts) {
    const selectors = new Set(leaves.map(({ matchers }) => printSelector([...matchers, ...extraMatchers])))
    const inputs = await readInputSeries(selectors, grid, server.source)
    const text = await writeTest(inputs, rule, grid, planning, server, allowance)
    if (text !== null) return text
  }
  throw refusal(`the rule does not fire over samples that are ${printDuration(stepMs)} apart`)
}

/** The `for` of the alert, which an annotation may set. */
async function forMsAt(
  { atMs, labels }: Firing,
  rule: ScheduledRule,
  server: BacktestedServer,
  allowance: BacktestBudget,
): Promise<number> {
  const { annotations, forMs } = rule.options
  if (labelValue(annotations, forAnnotation) === '') return forMs

  const slots = { ...rule.slots, startMs: atMs, endMs: atMs }
  const { externalLabels } = server.config.global
  const settings = { externalLabels, externalUrl: server.externalUrl, resendDelayMs: 0 }
  const replay = new RuleReplay({ ...rule, slots }, settings, server.source, allowance)
  await replay.run()
  const alert = replay.alerting.active.get(labelsKey(withLabel(labels, 'alertname', rule.options.name)))
  return alert === undefined ? forMs : forMsOf(alert, forMs)
}

/** Matches the series that agree with the labels that an alert has taken from its series, and not from its rule. */
function alertMatchers(firing: Firing, rule: ScheduledRule): Matcher[] {
  const seriesLabels = [...labelPairs(firing.labels)].filter(
    ([name]) => name !== 'alertname' && labelValue(rule.options.labels, name) === '',
  )
  // The empty alternative also accepts series that lack the label
  return seriesLabels.map(([name, value]): Matcher => ({ name, kind: '=~', value: `${escapeRegex(value)}|` }))
}

function printSelector(matchers: readonly Matcher[]): string {
  return `{${matchers.map((matcher) => printMatcher(matcher)).join(', ')}}`
}

/** Reads the selected series, with one value for each step of the grid. */
async function readInputSeries(selectors: Iterable<string>, grid: Grid, source: Source): Promise<InputSeries[]> {
  const steps = (grid.endMs - grid.startMs) / grid.stepMs + 1
  const seriesLimit = Math.min(seriesMax, Math.floor(valuesMax / steps))
  const inputs = new Map<string, InputSeries>()
  for (const selector of selectors) {
    for (const series of await source(selector, grid, seriesLimit + 1)) {
      const values = new Array<number | null>(steps).fill(null)
      for (let i = 0; i < series.timesMs.length; i++) {
        const step = (series.timesMs[i]! - grid.startMs) / grid.stepMs
        values[step] = series.values[i]!
      }
      inputs.set(labelsKey(series.labels), { labels: series.labels, values })
    }
    if (inputs.size > seriesLimit) throw refusal(`the alert depends on more than ${seriesLimit} series`)
  }
  return [...inputs.values()]
}

type Planning = Readonly<{ lookbackMs: number; defaultSubqueryStepMs: number; features: PromqlFeatures }>

/** Runs the rule over the resampled series, and returns the text of the test; null if the rule does not fire. */
async function writeTest(
  stored: readonly InputSeries[],
  rule: ScheduledRule,
  grid: Grid,
  planning: Planning,
  server: BacktestedServer,
  allowance: BacktestBudget,
): Promise<string | null> {
  const { name: alertname, labels, annotations } = rule.options
  const { stepMs } = grid
  // Tests start in 1970 unless they name a time, which only newer versions of promtool can read
  const startMs = readsClock(rule) ? grid.startMs : 0
  const slots = { startMs, endMs: startMs + grid.endMs - grid.startMs, stepMs }

  // The test has the server's external labels and URL only if a template uses them
  const usesExternalSettings = [...labels, ...annotations].some((text) => /external(Labels|URL)/i.test(text))
  const { externalLabels } = server.config.global
  const settings = {
    externalLabels: usesExternalSettings ? externalLabels : [],
    externalUrl: usesExternalSettings ? server.externalUrl : '',
    resendDelayMs: 0,
  }

  // Prometheus 2 includes a sample at the very start of a window, and Prometheus 3 does not. So that both pass the
  // test, no sample may fall on such a start. Samples are therefore 1 ms closer together than evaluations, and the
  // first sample, which has the time of the first evaluation, is left out.
  const hasWindows = nodesOf(rule.expression.expr).some(({ kind }) => kind === 'matrix') && stepMs > 1
  const sampleIntervalMs = hasWindows ? stepMs - 1 : stepMs
  const inputs = hasWindows ? stored.map(withoutFirstSample) : stored

  const source = memorySource(inputs, { ...slots, stepMs: sampleIntervalMs }, planning, allowance)
  const replay = new RuleReplay(
    { ...rule, slots, queryOffsetMs: rule.group.queryOffsetMs ?? 0 },
    settings,
    source,
    allowance,
  )
  const result = await replay.run()
  const periods = result.alerts.flatMap((alert) => alert.periods.map((period) => ({ ...period, labels: alert.labels })))
  const firedAtMs = periods.reduce((first, period) => Math.min(first, period.firedAtMs ?? Infinity), Infinity)
  if (firedAtMs === Infinity) return null
  if (replay.templateProblem !== null) throw refusal(replay.templateProblem)

  const expected = periods
    .filter((period) => period.firedAtMs === firedAtMs)
    .map((period) => {
      const { alertname: _, ...otherLabels } = period.labels
      return { exp_labels: otherLabels, exp_annotations: period.annotations }
    })
  const expectAlertsAt = (ms: number, alerts: typeof expected) => ({
    eval_time: printDuration(ms - startMs),
    alertname,
    exp_alerts: alerts,
  })
  const checksBeforeFiring = firedAtMs > startMs ? [expectAlertsAt(firedAtMs - stepMs, [])] : []

  const samplesUntilFiring = Math.floor((firedAtMs - startMs) / sampleIntervalMs) + 1
  const test = {
    interval: printDuration(sampleIntervalMs),
    ...(startMs !== 0 && { start_timestamp: new Date(startMs).toISOString() }),
    ...(usesExternalSettings && { external_labels: labelsToObject(externalLabels), external_url: server.externalUrl }),
    input_series: inputs.map((series) => ({
      series: printSeries(series.labels),
      values: printValues(series.values.slice(0, samplesUntilFiring)),
    })),
    alert_rule_test: [...checksBeforeFiring, expectAlertsAt(firedAtMs, expected)],
  }
  return stringify(
    { rule_files: ['rules.yml'], evaluation_interval: printDuration(stepMs), tests: [test] },
    { version: '1.1', lineWidth: 0, directives: false },
  )
}

function withoutFirstSample(series: InputSeries): InputSeries {
  return { ...series, values: series.values.with(0, null) }
}

/** Whether the result depends on the absolute time, as with `time()` or `@ 1700000000`. */
function readsClock({ expression }: ScheduledRule): boolean {
  return nodesOf(expression.expr).some((node) => {
    // `predict_linear` uses only the distance between the samples and the evaluation
    if (node.kind === 'call') return node.func !== 'predict_linear' && traitsOf(node.func).dependsOnTime === true
    return 'at' in node && node.at?.kind === 'time'
  })
}

/** Prints values in promtool's notation, in which `5+0x2` is `5 5 5`, `stale` ends a series and `_` is a gap. */
function printValues(values: InputSeries['values']): string {
  const words: string[] = []
  for (let from = 0, to = 0; from < values.length; from = to) {
    const value = values[from]!
    while (to < values.length && Object.is(values[to], value)) to++
    const count = to - from
    if (value === null) {
      const gaps = from === 0 ? count : count - 1
      if (from > 0) words.push('stale')
      if (gaps > 0) words.push(`_x${gaps}`)
    } else if (count > 2 && Number.isFinite(value)) {
      words.push(`${formatSampleValue(value)}+0x${count - 1}`)
    } else {
      for (let i = 0; i < count; i++) words.push(formatSampleValue(value).replace('+Inf', 'Inf'))
    }
  }
  return words.join(' ')
}

/** Runs queries over the test's series. As in the test file, a series gets a staleness marker where a gap begins. */
function memorySource(
  inputs: readonly InputSeries[],
  { startMs, stepMs }: Grid,
  planning: Planning,
  allowance: BacktestBudget,
): Source {
  const storage = new MemoryStorage()
  for (const { labels, values } of inputs) {
    values.forEach((value, i) => {
      const previous = values[i - 1] ?? null
      if (value !== null || previous !== null) storage.append(labels, startMs + i * stepMs, value ?? staleNaN)
    })
  }

  return async (text, grid): Promise<Series[]> => {
    const { monotonicMs: nowMs } = allowance
    const budget = new Budget({
      samplesMax: queryLimits.samplesMax,
      deadlineMs: nowMs() + queryLimits.durationMs,
      nowMs,
    })
    const { expr } = readExpression(text, planning.features)
    const { value } = runQuery(plan(expr, { ...planning, ...grid }), storage, budget)
    if (grid.stepMs > 0)
      return matrixSeries(value).map(({ labels, times, values }) => ({ labels, timesMs: times, values }))
    return vectorSamplesOf(value).map((sample) => ({
      labels: sample.labels,
      timesMs: [grid.startMs],
      values: [sample.value],
    }))
  }
}
