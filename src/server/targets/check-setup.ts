// Plans what an installation needs before it can have a check: the job that reads the check's file. `promhive init`
// writes it, but its earlier releases did not, and neither does a migration from Prometheus. The alerts come with the
// job (src/config/built-in-rules/selection.ts). Nothing here writes a file.
import { checkMetrics, type CheckKind } from '../../../protocols/http/checks.ts'
import { httpStatusMetric, successMetric } from '../../config/built-in-rules/checks.ts'
import type { PrometheusConfig } from '../../config/prometheus-config.ts'
import type { ScrapeJob } from '../../config/scrape-config.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Steps } from '../../core/base/steps.ts'
import { labelsFromObject, metricNameLabel, withLabel, type Labels } from '../../core/model/labels.ts'
import type { FileChange } from '../../core/ports/node/files/replace-files.ts'
import { supportLabel } from '../../ingest/checks/definition.ts'
import { compileRelabel } from '../../ingest/relabel/relabel.ts'
import { jobReading, loadServerConfig } from './configuration.ts'
import type { FilesContext } from './context.ts'
import { loadInstalledRules, type InstalledRules } from './installed-rules.ts'
import { asListItem, checksJob, checksJobYaml } from './jobs.ts'
import { PlannedEdits, type SetupChange } from './planned-edits.ts'
import { firstFree } from './rule-file.ts'
import { RuleSelectors } from './rule-selectors.ts'
import type { NewTarget } from './target-files.ts'

export type SetupPlan = Readonly<{
  /** The job of checks, as it is after the changes. */
  job: ScrapeJob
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
  const existingJob = jobReading(config, 'checks')
  const jobName = existingJob?.options.jobName ?? freeJobName(config)
  const labels = labelsAfterRelabelling(target, jobName, existingJob)

  const edits = new PlannedEdits(context)
  if (existingJob === null) addJob(jobName, config, edits)
  const changedConfig = existingJob === null ? yield* loadServerConfig(edits.contextAfter) : config
  const rules = yield* loadInstalledRules(changedConfig, context)

  const job = jobReading(changedConfig, 'checks')!
  return { job, writes: edits.writes, changes: edits.changes, ...assessPaging(kind, labels, rules) }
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

/** The series of a check that a rule for its failure may read, with all of Promhive's own that `expr` names. */
function seriesOf(kind: CheckKind, labels: Labels, expr: string): Labels[] {
  const ownMetrics = expr.match(/\bpromhive_\w+/g) ?? []
  const metrics = ['up', successMetric, ...(kind === 'http' ? [httpStatusMetric] : []), ...ownMetrics]
  return metrics.map((metric) => {
    const named = withLabel(labels, metricNameLabel, metric)
    return metric === checkMetrics.info ? withLabel(named, 'kind', kind) : named
  })
}

/** What the user must know about the rules that would report a failure of the check. */
function assessPaging(
  kind: CheckKind,
  labels: Labels,
  { groups, available }: InstalledRules,
): Pick<SetupPlan, 'problem' | 'warnings'> {
  const { name } = available.find(
    ({ checks, needsTargetSetting }) =>
      !needsTargetSetting && checks?.kinds.includes(kind) && checks.metrics.includes(successMetric),
  )!
  const alerts = groups.flatMap(({ file, rules }) =>
    rules.filter((rule) => rule.kind === 'alert').map((rule) => ({ ...rule, title: `rule ${rule.name} in ${file}` })),
  )

  const ownRules = alerts.filter(({ origin }) => origin === undefined)
  const selecting = ownRules.filter(({ expr }) => {
    const selectors = expr.includes(successMetric) ? new RuleSelectors(expr) : null
    return selectors !== null && selectors.reads(successMetric) && selectors.selects(seriesOf(kind, labels, expr))
  })

  if (alerts.some((rule) => rule.name === name && rule.origin !== undefined)) {
    const warnings = selecting.map(({ title }) => `The ${title} selects this check too, so you may be notified twice.`)
    return { problem: null, warnings }
  }
  if (selecting.length > 0) {
    const namesCause = selecting.some(({ annotations }) => annotations.some((text) => /\bcause\b|_cause\b/.test(text)))
    const warning = `The ${selecting[0]!.title} does not name the cause of a failure. \`promhive rules ${name}\` prints one that does.`
    return { problem: null, warnings: namesCause ? [] : [warning] }
  }

  const replacement = ownRules.find((rule) => rule.name === name)
  const reason =
    replacement === undefined
      ? `the rule ${name} has been turned off or deleted. \`promhive rules ${name}\` prints it`
      : `the ${replacement.title} does not select it`
  return { problem: `it would notify nobody, because ${reason}`, warnings: [] }
}

function addJob(name: string, { file }: PrometheusConfig, edits: PlannedEdits): void {
  const yaml = checksJobYaml(name)
  const change = { file, purpose: 'a job in scrape_configs', addedText: asListItem(yaml) }
  edits.edit(change, { kind: 'insert', path: ['scrape_configs'], yaml })
}

const freeJobName = ({ scrapeJobs }: PrometheusConfig): string =>
  firstFree(checksJob, (name) => scrapeJobs.every(({ options }) => options.jobName !== name))
