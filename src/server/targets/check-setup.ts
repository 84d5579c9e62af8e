// Plans what an installation needs before it can have a check: the job that reads the check's file, and the alerts of
// its kind. `promhive init` writes these, but its earlier releases did not, and neither does a migration from
// Prometheus. Nothing here writes a file.
import { checkMetrics, type CheckKind } from '../../../protocols/http/checks.ts'
import type { PrometheusConfig } from '../../config/prometheus-config.ts'
import type { ScrapeJob } from '../../config/scrape-config.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Steps } from '../../core/base/steps.ts'
import { labelsFromObject, labelValue, metricNameLabel, withLabel, type Labels } from '../../core/model/labels.ts'
import type { FileChange } from '../../core/ports/node/replace-files.ts'
import { supportLabel } from '../../ingest/checks/definition.ts'
import { compileRelabel } from '../../ingest/relabel/relabel.ts'
import { successMetric } from '../../config/built-in-rules/checks.ts'
import { ruleFileText } from '../../config/built-in-rules/rule-file.ts'
import { defaultDownAfterMs } from '../../config/built-in-rules/rule.ts'
import { alertsForChecks, olderSiteSummary, rulesWith, type CheckAlert } from './alerts.ts'
import { jobReading, loadServerConfig } from './configuration.ts'
import type { FilesContext } from './context.ts'
import { coverageOf, isVersionOf, loadInstalledRules, type InstalledRule } from './installed-rules.ts'
import { asListItem, checksJob, checksJobYaml } from './jobs.ts'
import { PlannedEdits, type SetupChange } from './planned-edits.ts'
import { addRuleFile, firstFree } from './rule-file.ts'
import type { NewTarget } from './target-files.ts'

const addedAlerts = alertsForChecks(defaultDownAfterMs)
const siteDown = rulesWith(defaultDownAfterMs).find(({ name }) => name === 'SiteDown')!

export type SetupPlan = Readonly<{
  /** The job of checks, as it is after the changes. */
  job: ScrapeJob
  /** Rules come before the job, so that a reload in between finds no check without its alert. */
  writes: readonly FileChange[]
  changes: readonly SetupChange[]
  /** Why the check would notify nobody even after the changes; null if it would. */
  problem: string | null
  warnings: readonly string[]
}>

export function* planSetup(
  kind: CheckKind,
  target: NewTarget,
  config: PrometheusConfig,
  context: FilesContext,
): Steps<SetupPlan> {
  const rules = yield* loadInstalledRules(config, context)
  const existingJob = jobReading(config, 'checks')
  const isFirstCheck = existingJob === null
  const jobName = existingJob?.options.jobName ?? freeJobName(config)
  const series = seriesOf(kind, labelsAfterRelabelling(target, jobName, existingJob))

  // The first check brings the alerts of all kinds, so that the next ones need no change. Later, an alert that somebody
  // has deleted returns only with a check that needs it
  const missingAlerts = addedAlerts.filter((alert) =>
    alert.kinds.includes(kind)
      ? coverageOf(alert, series, rules).kind === 'missing'
      : isFirstCheck && !rules.some((rule) => isVersionOf(rule, alert)),
  )

  const edits = new PlannedEdits(context)
  if (isFirstCheck || kind === 'http') for (const rule of rules.filter(hasOlderSummary)) nameCause(rule, edits)
  if (missingAlerts.length > 0) addAlerts(missingAlerts, rules, config, edits)
  if (isFirstCheck) addJob(jobName, config, edits)

  const changedConfig = edits.changes.length === 0 ? config : yield* loadChanged(edits.contextAfter)
  const job = jobReading(changedConfig, 'checks')!
  return { job, writes: edits.writes, changes: edits.changes, ...assessPaging(kind, series, rules) }
}

/** Throws if the job drops the target. */
function labelsAfterRelabelling({ address, labels }: NewTarget, jobName: string, job: ScrapeJob | null): Labels {
  const discovered = labelsFromObject({ __address__: address, [supportLabel]: 'true', job: jobName, ...labels })
  const relabelled = compileRelabel(job?.options.relabelRules ?? []).apply(discovered)
  if (relabelled === null)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot add ${address}: the relabel_configs of the job ${jobName} drop it`,
    )
  return relabelled
}

/** The series of a check that its alerts read. */
function seriesOf(kind: CheckKind, labels: Labels): Labels[] {
  const alertMetrics = addedAlerts.filter(({ kinds }) => kinds.includes(kind)).flatMap(({ metrics }) => metrics)
  return Array.from(new Set(['up', checkMetrics.info, ...alertMetrics]), (metric) => {
    const named = withLabel(labels, metricNameLabel, metric)
    return metric === checkMetrics.info ? withLabel(named, 'kind', kind) : named
  })
}

/** What the user must know about the installed rules that would report a failure of the check. */
function assessPaging(
  kind: CheckKind,
  series: readonly Labels[],
  rules: readonly InstalledRule[],
): Pick<SetupPlan, 'problem' | 'warnings'> {
  const alert = addedAlerts.find(({ kinds, metrics }) => kinds.includes(kind) && metrics.includes(successMetric))!
  const coverage = coverageOf(alert, series, rules)
  const describe = ({ name, file }: InstalledRule): string => `rule ${name} in ${file}`

  switch (coverage.kind) {
    case 'narrowed':
      // A second rule of that name would undo the restriction
      return {
        problem: `it would notify nobody, because the ${describe(coverage.rule)} does not select it`,
        warnings: [],
      }
    case 'covered': {
      const { rule } = coverage
      const namesCause = hasOlderSummary(rule) || rule.annotations.some((text) => text.includes(checkMetrics.cause))
      const warning = `The ${describe(rule)} does not name the cause of a failure. This summary would:\n'${alert.summary}'`
      return { problem: null, warnings: namesCause ? [] : [warning] }
    }
    case 'missing': {
      const others = rules.filter(({ selectors }) => selectors.reads(successMetric) && selectors.selects(series))
      const warnings = others.map(
        (rule) => `The ${describe(rule)} selects this check too, so you may be notified twice.`,
      )
      return { problem: null, warnings }
    }
  }
}

const hasOlderSummary = ({ annotations }: InstalledRule): boolean =>
  labelValue(annotations, 'summary') === olderSiteSummary

/** Otherwise a missing keyword would be reported as "HTTP status 200". */
function nameCause({ file, name, path }: InstalledRule, edits: PlannedEdits): void {
  const yaml = `'${siteDown.summary}'`
  const change = { file, purpose: `a summary of ${name} that names the cause`, addedText: `summary: ${yaml}\n` }
  edits.edit(change, { kind: 'set', path: [...path, 'annotations', 'summary'], yaml })
}

function addAlerts(
  alerts: readonly CheckAlert[],
  rules: readonly InstalledRule[],
  config: PrometheusConfig,
  edits: PlannedEdits,
): void {
  // `init --down-after` has set the delay of this rule
  const downAfterMs = rules.find(({ name }) => name === siteDown.name)?.forMs || defaultDownAfterMs
  // After `migrate --back`, Prometheus reads this file, and before 2.42 it would not start with `keep_firing_for`
  const isFromInit = jobReading(config, 'machines') !== null
  const delayed = alertsForChecks(downAfterMs).filter(({ name }) => alerts.some((alert) => alert.name === name))
  const written = isFromInit ? delayed : delayed.map(({ keepFiringForMs: _, ...alert }) => alert)
  const content = { purpose: 'alerts for checks', addedText: ruleFileText(written) }
  addRuleFile('checks', content, config, edits)
}

function addJob(name: string, { file }: PrometheusConfig, edits: PlannedEdits): void {
  const yaml = checksJobYaml(name)
  const change = { file, purpose: 'a job in scrape_configs', addedText: asListItem(yaml) }
  edits.edit(change, { kind: 'insert', path: ['scrape_configs'], yaml })
}

/** Throws if the changed configuration or its rules would be invalid. */
function* loadChanged(context: FilesContext): Steps<PrometheusConfig> {
  const config = yield* loadServerConfig(context)
  yield* loadInstalledRules(config, context)
  return config
}

const freeJobName = ({ scrapeJobs }: PrometheusConfig): string =>
  firstFree(checksJob, (name) => scrapeJobs.every(({ options }) => options.jobName !== name))
