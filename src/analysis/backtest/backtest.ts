// A backtest: what alerting rules would have done if they had been added at some time in the past. It only reads.
//
//   range queries ─▶ alerting rules (rule-replay.ts) ─▶ alerts as sent ─┬▶ Alertmanager in virtual time (notification-replay.ts)
//   stored ALERTS of other rules (other-alerts.ts) ─────────────────────┘
//
// A posting is an alert as a rule would have sent it to the Alertmanager at one time. The `Allowance` limits the time
// and memory of a backtest, and its `pace` lets other work run.
import type { Backtest, NotificationBacktest, RuleBacktest } from '../../../protocols/http/backtest.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Result } from '../../core/base/result.ts'
import { printDuration } from '../../core/model/duration.ts'
import { labelValue, type Labels } from '../../core/model/labels.ts'
import type { Scope } from '../../core/model/scope.ts'
import { relabelAlerts } from '../../alerting/notifier/alert-relabel.ts'
import type { Relabel } from '../../alerting/notifier/options.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { compileRelabel } from '../../ingest/relabel/relabel.ts'
import { readExpression } from '../../alerting/rules/expression.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import { writtenMatchers } from '../../alerting/rules/left-series.ts'
import { areSelectorsChecked } from '../../alerting/rules/selectors/needs.ts'
import { groupPhaseMs, sharedFile, slotBefore } from '../../alerting/rules/slots.ts'
import type { PrometheusConfig } from '../../config/prometheus-config.ts'
import { BacktestRefusal, type Allowance } from './allowance.ts'
import { Coverage } from './coverage.ts'
import { replayNotifications, type Routing } from './notification-replay.ts'
import { otherAlerts } from './other-alerts.ts'
import { RuleReplay, type Posting, type ScheduledRule } from './rule-replay.ts'
import { evaluationFailure, type Diagnose, type Source } from './source.ts'

/** The server on which the rules would have run. */
export type BacktestedServer = Readonly<{
  config: Pick<PrometheusConfig, 'global' | 'alerting'>
  features: PromqlFeatures
  externalUrl: string
  resendDelayMs: number
  /** The groups that it runs. A backtested group with the name of one of them gets the same evaluation times. */
  groups: readonly Readonly<{ name: string; file: string }>[]
  isHive: boolean
  /** Runs a query. */
  source: Source
  /** Explains why a query is empty. */
  diagnose?: Diagnose
}>

export type BacktestOptions = Readonly<{
  groups: readonly RuleGroup[]
  startMs: number
  endMs: number
  /**
   * How the Alertmanager routes alerts, or why that is unknown. `relabel` is the relabelling for this
   * one Alertmanager, without the global `alert_relabel_configs`.
   */
  routing: Result<Omit<Routing, 'relabel'> & Readonly<{ relabel?: Relabel | null }>>
  /** Only alerts within it are routed, because routes for other labels may be those of other tenants. */
  scope?: Scope | undefined
  /** Limits the evaluations of all rules together. */
  evaluationsMax: number
}>

/** Rejects with PromhiveError if a limit is exceeded, or if samples cannot be read. */
export async function backtest(
  options: BacktestOptions,
  server: BacktestedServer,
  allowance: Allowance,
): Promise<Backtest> {
  const { startMs, endMs } = options
  const scheduled = options.groups.flatMap((group) => schedule(group, options, server))
  if (scheduled.length === 0) throw new PromhiveError('BAD_REQUEST', 'cannot backtest: there is no alerting rule')

  const evaluations = scheduled.reduce(
    (sum, { slots }) => sum + Math.floor((slots.endMs - slots.startMs) / slots.stepMs) + 1,
    0,
  )
  if (evaluations > options.evaluationsMax) {
    const what = `${evaluations} evaluations in ${printDuration(endMs - startMs)}`
    throw new BacktestRefusal(`${what}: the limit is ${options.evaluationsMax}. Choose a shorter range or fewer rules`)
  }

  const { externalUrl, resendDelayMs, source } = server
  const settings = { externalLabels: server.config.global.externalLabels, externalUrl, resendDelayMs }
  const warnings: string[] = []
  const rules: RuleBacktest[] = []
  const replays: RuleReplay[] = []
  // Warns of selectors whose samples are missing or begin late, which would make a rule look quiet
  const coverage = new Coverage(options, server, allowance)

  for (const rule of scheduled) {
    const replay = new RuleReplay(rule, settings, source, allowance)
    const result = await replay.run()
    replays.push(replay)
    rules.push(result)

    if (replay.templateProblem !== null) warnings.push(`${result.name}: ${replay.templateProblem}`)
    // Selectors without samples cause no warning if the rule has alerts anyway, or is exempt from this check
    const mayBeEmpty = result.alerts.length > 0 || !areSelectorsChecked(rule.options)
    for (const text of await coverage.check(result.name, rule.expression.expr, mayBeEmpty)) warnings.push(text)
    await allowance.pace()
  }
  for (const text of coverage.lateWarnings()) warnings.push(text)

  // `unrecorded` has the selectors that lack samples only because their recording rule has not run
  const replayed = { startMs, endMs, rules, unrecorded: [...coverage.unrecorded] }
  const { value: routing, problem } = options.routing
  if (problem !== null)
    return { ...replayed, notifications: null, warnings: [...warnings, `Notifications are unknown: ${problem}`] }

  const fullRouting = { ...routing, relabel: relabelling(server.config, routing.relabel ?? null) }
  return {
    ...replayed,
    notifications: await notificationsOf(replays, fullRouting, options, server, allowance, warnings),
    warnings,
  }
}

/** The alerting rules of a group, with their evaluation times (`slots`). */
export function schedule(
  group: RuleGroup,
  range: Readonly<{ startMs: number; endMs: number }>,
  server: BacktestedServer,
): ScheduledRule[] {
  const { global } = server.config
  const stepMs = group.intervalMs ?? global.evaluationIntervalMs

  // A running group is evaluated at a fixed offset within its interval, its phase. The backtest uses the same one.
  // The phase depends on the group's name and file. `sharedFile` is the file's name as all nodes of a hive know it.
  const namesakes = server.groups.filter(({ name }) => name === group.name)
  const running = namesakes.find(({ file }) => sharedFile(file) === sharedFile(group.file)) ?? namesakes[0]
  const phaseMs =
    running === undefined
      ? 0
      : groupPhaseMs(server.isHive ? sharedFile(running.file) : running.file, group.name, stepMs)

  // From the first evaluation at or after the start of the range
  const slots = { startMs: slotBefore(range.startMs - 1, stepMs, phaseMs) + stepMs, endMs: range.endMs, stepMs }
  const queryOffsetMs = group.queryOffsetMs ?? global.ruleQueryOffsetMs
  return group.rules.flatMap((options) =>
    options.kind === 'alert'
      ? [{ group, options, expression: readExpression(options.expr, server.features), slots, queryOffsetMs }]
      : [],
  )
}

/**
 * What the notifier does to the labels of an alert: it adds external labels, applies `alert_relabel_configs`, and then
 * `own`, the relabelling for one Alertmanager. The function returns null for a dropped alert.
 */
function relabelling({ alerting }: BacktestedServer['config'], own: Relabel | null): Relabel {
  const compiled = compileRelabel(alerting.alertRelabelConfigs)
  return (labels) => {
    const alert = { labels, annotations: [], startsAtMs: 0, endsAtMs: 0, generatorUrl: '' }
    const [sent] = relabelAlerts([alert], alerting.externalLabels, (all) => compiled.apply(all))
    if (sent === undefined) return null
    return own === null ? sent.labels : own(sent.labels)
  }
}

/** Replays the alerts through the routes, together with those of other rules. Adds to `warnings` what is left out. */
async function notificationsOf(
  replays: readonly RuleReplay[],
  routing: Routing,
  { startMs, endMs, scope }: BacktestOptions,
  server: BacktestedServer,
  allowance: Allowance,
  warnings: string[],
): Promise<NotificationBacktest> {
  // The labels of each alert after relabelling; null if it is dropped
  const sentAs = new Map<Labels, Labels | null>()
  const postings: Posting[] = []
  for (const posting of replays.flatMap((replay) => replay.postings)) {
    if (!sentAs.has(posting.labels)) sentAs.set(posting.labels, routing.relabel(posting.labels))
    const labels = sentAs.get(posting.labels)!
    if (labels !== null && (scope?.includes(labels) ?? true)) postings.push({ ...posting, labels })
    await allowance.pace()
  }

  const sent = [...sentAs.values()].filter((labels) => labels !== null)
  // The replayed alerts that are routed, as opposed to the alerts of other rules
  const own = sent.filter((labels) => scope?.includes(labels) ?? true)
  if (sent.length < sentAs.size) warnings.push(`alert_relabel_configs drops ${sentAs.size - sent.length} of the alerts`)
  if (own.length < sent.length)
    warnings.push(
      `Notifications are not shown for ${sent.length - own.length} of the alerts, which lack the labels ${scope!.text}`,
    )
  if (own.length === 0) return { origin: routing.origin, receivers: [], first: [] }

  // Alerts of other rules may inhibit the replayed ones or share their groups, so they are read from the series ALERTS.
  // Stored alerts of the replayed rules are skipped, or they would count twice. The metric name is '', because the
  // labels of an alert have none.
  const replaced = replays.map(({ alerting }) => writtenMatchers(alerting, ''))
  const isReplaced = (labels: Labels): boolean =>
    replaced.some((all) => all.every(({ name, value }) => labelValue(labels, name) === value))
  const { resendDelayMs, source } = server
  const query = {
    startMs,
    endMs,
    own,
    isReplaced,
    routing,
    intervalMs: server.config.global.evaluationIntervalMs,
    resendDelayMs,
  }

  // The postings of the other alerts; or the error message if their query has failed; or null if there are too many
  const others = await otherAlerts(query, source, allowance).catch(evaluationFailure)
  const isKnown = Array.isArray(others)
  if (!isKnown)
    warnings.push(
      `Inhibition by and grouping with the alerts of other rules are left out: ${others ?? 'there are too many'}`,
    )

  return replayNotifications(
    { startMs, endMs, routing, postings: isKnown ? postings.concat(others) : postings, own },
    allowance,
  )
}
