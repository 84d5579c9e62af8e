// The built-in rules for checks, and for the probes of a blackbox exporter.
import { checkMetrics, type CheckKind } from '../../../protocols/http/checks.ts'
import { ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { problemAnnotation } from '../../core/model/alerts/problem.ts'
import { trustsResolutionAnnotation } from '../../core/model/alerts/trusted-resolution.ts'
import { severityTemplate, targetMetrics, thresholdLabel } from '../../core/model/targets/target-series.ts'
import { sitesJob } from '../init-layout.ts'
import { certificateExpiresSoon } from './certificates.ts'
import {
  aboveThreshold,
  causeLabel,
  causeRange,
  causeText,
  failing,
  mayBeFailing,
  outageRule,
  range,
  recoveryMsOf,
  targetIsDown,
  timingAnnotations,
  windowMsOf,
  withCause,
  withHistory,
  withNewestSample,
  withoutJoinedLabels,
  withSettings,
  type Signal,
} from './outage.ts'
import type { BuiltInRule, RuleSettings } from './rule.ts'

export const successMetric = 'probe_success'
export const httpStatusMetric = 'probe_http_status_code'
const success: Signal = { selector: successMetric, failure: 0 }
const onlyChecks = `and on (job, instance) ${checkMetrics.info}`

function withDetails(expr: string, signal: Signal, settings: RuleSettings, fallbackCause = ''): string {
  const explained = withCause(expr, signal.selector, checkMetrics.cause, fallbackCause)
  return withNewestSample(withSettings(withHistory(explained, signal, settings), signal.selector), signal.selector)
}

// A blackbox exporter reports no cause, but its metrics show some. After a success, those of the last failures count
const regexMetric = 'probe_failed_due_to_regex'
const regexFailure = `${regexMetric} == 1 or max_over_time(${regexMetric}[${causeRange}]) == 1 and ${successMetric} == 1`
const blackboxCause = `label_replace((${regexFailure}) / 2, "cause", "unexpected text", "", "")`
const failedStatus = `${httpStatusMetric} and ${successMetric} == 0 or max_over_time(${httpStatusMetric}[${causeRange}]) >= 300 or 0 * ${httpStatusMetric}`
const siteCause =
  `{{ with $labels.${causeLabel} }}{{ . }}{{ else }}` +
  '{{ if $value }}HTTP status {{ $value }}{{ else }}no response, or an invalid certificate{{ end }}{{ end }}'

function siteDown(settings: RuleSettings): BuiltInRule {
  const failedSites = `((${failedStatus})\nand ${failing(success, settings)})`
  const expr = withDetails(failedSites, success, settings, blackboxCause)
  return {
    name: 'SiteDown',
    group: 'sites',
    expr,
    precondition: mayBeFailing(success, settings),
    ...outageRule(success, settings, targetIsDown),
    summary: `{{ $labels.instance }} is down: ${siteCause}`,
    runbook: 'runbook-targets#a-site-is-down',
    selectorCheck: 'vanished',
    checks: {
      kinds: ['http'],
      metrics: [successMetric, httpStatusMetric],
      restricted: { expr: `${expr}\n${onlyChecks}`, selectorCheck: 'false' },
    },
  }
}

/** For the other probers of a blackbox exporter than HTTP, such as TCP, ICMP and DNS. They report no cause. */
function probeFailed(settings: RuleSettings): BuiltInRule {
  // Whether a probe is one of these follows from series that it lacks, so all series must be readable
  const annotations = { ...targetIsDown, [ruleAnnotations.partialData]: 'false' }
  const onlyOthers = `unless ${httpStatusMetric} unless on (job, instance) ${checkMetrics.info}`
  const failed = `${failing(success, settings)}\n${onlyOthers}`
  return {
    name: 'ProbeFailed',
    group: 'sites',
    expr: withNewestSample(withSettings(withHistory(`(${failed})`, success, settings), successMetric), successMetric),
    precondition: `${mayBeFailing(success, settings)} ${onlyOthers}`,
    ...outageRule(success, settings, annotations),
    summary: '{{ $labels.instance }} is down: its {{ $labels.job }} probe fails',
    runbook: 'runbook-targets#a-probe-fails',
    selectorCheck: 'false',
  }
}

export function siteRules(settings: RuleSettings): BuiltInRule[] {
  return [
    siteDown(settings),
    certificateExpiresSoon(settings),
    probeFailed(settings),
    {
      name: 'SitesNotProbed',
      group: 'sites',
      expr: `count(up{job="${sitesJob}"} == 0)`,
      forMs: settings.downAfterMs,
      keepFiringForMs: recoveryMsOf(settings),
      severity: 'critical',
      // Only a blackbox exporter has a scrape job of this name
      summary: settings.jobs.has(sitesJob)
        ? 'The blackbox exporter cannot be scraped, so web sites are not checked'
        : 'Some web sites are not checked: the page Targets says why',
      runbook: 'runbook-targets#sites-are-not-probed',
      selectorCheck: 'vanished',
    },
  ]
}

type Queries = Pick<BuiltInRule, 'expr' | 'precondition'>

/** @param queriesWith gets the end of an expression that keeps only checks of these kinds. */
function failedChecks(
  kinds: readonly CheckKind[],
  queriesWith: (onlyKinds: string) => Queries,
): Queries & Pick<BuiltInRule, 'group' | 'selectorCheck' | 'checks'> {
  const matcher = `kind${kinds.length === 1 ? '=' : '=~'}"${kinds.join('|')}"`
  return {
    group: 'checks',
    ...queriesWith(`${onlyChecks}{${matcher}}`),
    selectorCheck: 'false',
    checks: { kinds, metrics: [successMetric, checkMetrics.info] },
  }
}

/** Fires if about a third of the checks or more take too long. Timeouts of a site that is down do not count. */
function responseSlow(settings: RuleSettings): BuiltInRule {
  const recent = `[${range(0.4 * windowMsOf(settings))}]`
  const durations = [
    `quantile_over_time(0.7, probe_duration_seconds${recent}) and avg_over_time(${successMetric}${recent}) > 0.7`,
    // A target with a long interval may have no sample in that range
    `probe_duration_seconds and ${successMetric} == 1 unless count_over_time(${successMetric}${recent})`,
  ].join('\n  or ')
  const recoveryMs = recoveryMsOf(settings)
  return {
    name: 'ResponseSlow',
    group: 'checks',
    expr: withSettings(`(${aboveThreshold(durations, targetMetrics.slowAbove)})`, successMetric),
    precondition: targetMetrics.slowAbove,
    forMs: settings.downAfterMs,
    keepFiringForMs: recoveryMs,
    severity: 'warning',
    labels: { ...withoutJoinedLabels, [thresholdLabel]: '' },
    summary: '{{ $labels.instance }} is slow: it takes {{ $value | humanizeDuration }} to respond',
    runbook: 'runbook-targets#a-response-is-slow',
    selectorCheck: 'false',
    annotations: {
      ...timingAnnotations(recoveryMs),
      [ruleAnnotations.graph]: `probe_duration_seconds > {{ $labels.${thresholdLabel} }}`,
    },
    needsTargetSetting: true,
  }
}

/** The alerts that only checks can fire. */
export function checkRules(settings: RuleSettings): BuiltInRule[] {
  const error: Signal = { selector: checkMetrics.error, failure: 1 }
  const outages = (onlyKinds: string): Queries => ({
    expr: withDetails(`(${failing(success, settings)} ${onlyKinds})`, success, settings),
    precondition: `${mayBeFailing(success, settings)} ${onlyKinds}`,
  })
  const failures = (onlyKinds: string): Queries => {
    const failed = `(${successMetric} == 0 ${onlyKinds})`
    return { expr: withSettings(withCause(failed, successMetric, checkMetrics.cause), successMetric) }
  }
  return [
    {
      name: 'PortDown',
      ...failedChecks(['tcp', 'tls'], outages),
      ...outageRule(success, settings, targetIsDown),
      summary: `{{ $labels.instance }} is down${causeText}`,
      runbook: 'runbook-targets#a-port-is-down',
    },
    {
      name: 'PingFailed',
      ...failedChecks(['ping'], outages),
      ...outageRule(success, settings, targetIsDown),
      summary: `{{ $labels.instance }} is down${causeText}`,
      runbook: 'runbook-targets#a-ping-fails',
    },
    // It has no delay, because the job's own grace has passed by then
    {
      name: 'CronJobFailed',
      ...failedChecks(['cron'], failures),
      // After a partition, a failure that was reported to the other side arrives together with its alert. The newest
      // sample shows a success until the next scrape, which would resolve that alert
      keepFiringForMs: minuteMs,
      severity: severityTemplate,
      labels: withoutJoinedLabels,
      summary: `{{ $labels.instance }} has failed${causeText}`,
      runbook: 'runbook-targets#a-cron-job-has-failed',
      annotations: {
        [ruleAnnotations.graph]: `${successMetric} == 0`,
        [ruleAnnotations.partialData]: 'true',
        // A frequent job may succeed and then stop before the alert for its failure has resolved
        [problemAnnotation]: `{{ with $labels.${causeLabel} }}{{ if match "^exit code" . }}failed{{ else }}late{{ end }}{{ end }}`,
        [trustsResolutionAnnotation]: 'true',
      },
    },
    {
      name: 'CheckCannotRun',
      group: 'checks',
      expr: withDetails(failing(error, settings), error, settings),
      precondition: mayBeFailing(error, settings),
      ...outageRule(error, settings),
      summary: `Promhive cannot check {{ $labels.instance }}${causeText}`,
      runbook: 'runbook-targets#a-check-cannot-run',
      selectorCheck: 'false',
      checks: { kinds: ['http', 'tcp', 'tls', 'ping', 'cron'], metrics: [checkMetrics.error] },
    },
    responseSlow(settings),
  ]
}
