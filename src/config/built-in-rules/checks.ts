// The built-in rules for checks, and for the probes of a blackbox exporter.
import { causeTemplate, causeTemplateOr, checkMetrics, type CheckKind } from '../../../protocols/http/checks.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { problemAnnotation } from '../../core/model/alerts/problem.ts'
import { trustsResolutionAnnotation } from '../../core/model/alerts/trusted-resolution.ts'
import { sitesJob } from '../init-layout.ts'
import type { BuiltInRule, RuleSettings } from './rule.ts'

export const successMetric = 'probe_success'
export const httpStatusMetric = 'probe_http_status_code'
const certificateExpiry = 'probe_ssl_earliest_cert_expiry'
const onlyChecks = `and on (job, instance) ${checkMetrics.info}`

/** The failed probes of a blackbox exporter's other probers than HTTP, such as TCP, ICMP and DNS. */
const failedProbes = `${successMetric} == 0 unless ${httpStatusMetric} unless on (job, instance) ${checkMetrics.info}`

/** What the metrics of a blackbox exporter say about the cause. */
const blackboxCause =
  '{{ if printf "probe_failed_due_to_regex{job=%q, instance=%q} == 1" $labels.job $labels.instance | query }}unexpected text' +
  '{{ else if $value }}HTTP status {{ $value }}{{ else }}no response, or an invalid certificate{{ end }}'

const failedSites = `${httpStatusMetric} and ${successMetric} == 0`
// A failed probe reports no certificate, which must not resolve the alert
const expiringCertificates = `floor((last_over_time(${certificateExpiry}[1d]) - time()) / 86400) < 14 and up`

export function siteRules({ downAfterMs, jobs }: RuleSettings): BuiltInRule[] {
  return [
    {
      name: 'SiteDown',
      group: 'sites',
      expr: failedSites,
      forMs: downAfterMs,
      severity: 'critical',
      summary: `{{ $labels.instance }} is down${causeTemplateOr(blackboxCause)}`,
      runbook: 'runbook-targets#a-site-is-down',
      selectorCheck: 'vanished',
      checks: {
        kinds: ['http'],
        metrics: [successMetric, httpStatusMetric],
        restricted: {
          expr: `${failedSites} ${onlyChecks}`,
          summary: `{{ $labels.instance }} is down${causeTemplate}`,
          selectorCheck: 'false',
        },
      },
    },
    {
      name: 'CertificateExpiresSoon',
      group: 'sites',
      expr: expiringCertificates,
      forMs: 15 * minuteMs,
      severity: 'warning',
      summary:
        'The certificate of {{ $labels.instance }} {{ if lt $value 0.0 }}has expired' +
        '{{ else if lt $value 2.0 }}expires within two days{{ else }}expires in {{ $value }} days{{ end }}',
      runbook: 'runbook-targets#a-certificate-expires',
      selectorCheck: 'false',
      checks: {
        kinds: ['http', 'tls'],
        metrics: [certificateExpiry],
        restricted: { expr: `${expiringCertificates} ${onlyChecks}` },
      },
    },
    {
      name: 'ProbeFailed',
      group: 'sites',
      expr: failedProbes,
      forMs: downAfterMs,
      severity: 'critical',
      summary: '{{ $labels.instance }} is down: its {{ $labels.job }} probe fails',
      runbook: 'runbook-targets#a-probe-fails',
      selectorCheck: 'false',
    },
    {
      name: 'SitesNotProbed',
      group: 'sites',
      expr: `count(up{job="${sitesJob}"} == 0)`,
      forMs: downAfterMs,
      severity: 'critical',
      // Only a blackbox exporter has a scrape job of this name
      summary: jobs.has(sitesJob)
        ? 'The blackbox exporter cannot be scraped, so web sites are not checked'
        : 'Some web sites are not checked: the page Targets says why',
      runbook: 'runbook-targets#sites-are-not-probed',
      selectorCheck: 'vanished',
    },
  ]
}

function failedCheck(
  kinds: readonly CheckKind[],
  rule: Pick<BuiltInRule, 'name' | 'forMs' | 'keepFiringForMs' | 'summary' | 'runbook' | 'annotations'>,
): BuiltInRule {
  const matcher = `kind${kinds.length === 1 ? '=' : '=~'}"${kinds.join('|')}"`
  return {
    ...rule,
    group: 'checks',
    expr: `${successMetric} == 0 ${onlyChecks}{${matcher}}`,
    severity: 'critical',
    selectorCheck: 'false',
    checks: { kinds, metrics: [successMetric, checkMetrics.info] },
  }
}

/** The alerts that only checks can fire. */
export function checkRules({ downAfterMs }: RuleSettings): BuiltInRule[] {
  return [
    failedCheck(['tcp', 'tls'], {
      name: 'PortDown',
      forMs: downAfterMs,
      summary: `{{ $labels.instance }} is down${causeTemplate}`,
      runbook: 'runbook-targets#a-port-is-down',
    }),
    failedCheck(['ping'], {
      name: 'PingFailed',
      forMs: downAfterMs,
      summary: `{{ $labels.instance }} is down${causeTemplate}`,
      runbook: 'runbook-targets#a-ping-fails',
    }),
    // It has no delay, because the job's own grace has passed by then
    failedCheck(['cron'], {
      name: 'CronJobFailed',
      // After a partition, a failure that was reported to the other side arrives together with its alert. The newest
      // sample shows a success until the next scrape, which would resolve that alert
      keepFiringForMs: minuteMs,
      summary: `{{ $labels.instance }} has failed${causeTemplate}`,
      runbook: 'runbook-targets#a-cron-job-has-failed',
      // A frequent job may succeed and then stop before the alert for its failure has resolved
      annotations: {
        [problemAnnotation]:
          `{{ range printf "topk(1, timestamp(${checkMetrics.cause}{job=%q, instance=%q}))" $labels.job $labels.instance | query }}` +
          '{{ if match "^exit code" .Labels.cause }}failed{{ else }}late{{ end }}{{ end }}',
        [trustsResolutionAnnotation]: 'true',
      },
    }),
    {
      name: 'CheckCannotRun',
      group: 'checks',
      expr: `${checkMetrics.error} == 1`,
      forMs: downAfterMs,
      severity: 'critical',
      summary: `Promhive cannot check {{ $labels.instance }}${causeTemplate}`,
      runbook: 'runbook-targets#a-check-cannot-run',
      selectorCheck: 'false',
      checks: { kinds: ['http', 'tcp', 'tls', 'ping', 'cron'], metrics: [checkMetrics.error] },
    },
  ]
}
