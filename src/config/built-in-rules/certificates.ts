// The built-in rule for the certificates of checks, and of the probes of a blackbox exporter.
import { checkMetrics } from '../../../protocols/http/checks.ts'
import { ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import { dayMs, minuteMs } from '../../core/base/time/units.ts'
import { range, slowestPairMs, windowMsOf } from './outage.ts'
import type { BuiltInRule, RuleSettings } from './rule.ts'

const chainExpiry = 'probe_ssl_last_chain_expiry_timestamp_seconds'
const earliestExpiry = 'probe_ssl_earliest_cert_expiry'
const daySeconds = dayMs / 1000
const warningDays = 14

/**
 * The earliest expiry among the last checks, because the servers behind an address may have different certificates. A
 * failed check reports none, which must not resolve the alert.
 */
function recentExpiry(metric: string, settings: RuleSettings): string {
  const recent = `${metric}[${range(Math.min(windowMsOf(settings), slowestPairMs))}]`
  return [
    `min_over_time(${recent}) and count_over_time(${recent}) > 7`,
    `min_over_time(${metric}[${range(slowestPairMs)}])`,
    `last_over_time(${metric}[1d])`,
  ].join('\n  or ')
}

export function certificateExpiresSoon(settings: RuleSettings): BuiltInRule {
  // A blackbox exporter that does not verify the chain reports a negative time for it
  const expiry = `(${recentExpiry(chainExpiry, settings)}) > 0\nor ${recentExpiry(earliestExpiry, settings)}`
  // A short-lived certificate is overdue only in the last sixth of its life. A blackbox exporter reports no lifetime
  const { certificateLifetime } = checkMetrics
  const lifetime = `max_over_time(${certificateLifetime}[${range(slowestPairMs)}]) or last_over_time(${certificateLifetime}[1d])`
  const warningSeconds = `${warningDays} * ${daySeconds}`
  const threshold = `clamp_max((${lifetime}) / 6, ${warningSeconds})\n  or 0 * up + ${warningSeconds}`
  const expr = `floor(((${expiry}) - time()\n< (${threshold})) / ${daySeconds})\nand up`
  const expiresSoon = (metric: string): string =>
    `(min_over_time(${metric}[${range(slowestPairMs)}]) or last_over_time(${metric}[1d])) - time() < ${warningSeconds}`

  return {
    name: 'CertificateExpiresSoon',
    group: 'sites',
    expr,
    precondition: `${expiresSoon(chainExpiry)} or ${expiresSoon(earliestExpiry)}`,
    // Longer than the ranges, in which the expiry of one certificate can meet the lifetime of its predecessor
    forMs: 15 * minuteMs,
    severity: 'warning',
    summary:
      'The certificate of {{ $labels.instance }} {{ if lt $value 0.0 }}has expired' +
      '{{ else if lt $value 2.0 }}expires within two days{{ else }}expires in {{ $value }} days{{ end }}',
    runbook: 'runbook-targets#a-certificate-expires',
    selectorCheck: 'false',
    annotations: {
      [ruleAnnotations.graph]: `((${chainExpiry} > 0 or ${earliestExpiry}) - time()) / ${daySeconds}`,
      [ruleAnnotations.partialData]: 'true',
    },
    checks: {
      kinds: ['http', 'tls'],
      metrics: [earliestExpiry],
      restricted: { expr: `${expr} and on (job, instance) ${checkMetrics.info}` },
    },
  }
}
