// The alerting rule that fires for each blind spot: a fault that keeps other alerts from firing or being delivered.
// `promhive init` writes this rule, and the list of blind spots offers it to installations that lack it.
//
// The rule fires even if another alert, such as `MetricVanished`, reports the same fault. Yielding to that alert would
// lose notifications: it may end before the entry does, stay pending for long, or share its name with another rule.
import { manualLink } from '../../../protocols/http/manual.ts'
import type { RuleGroup } from '../rules/options.ts'
import { blindSpotMetricName } from '../rules/selectors/needs.ts'

/** One item of `rules`, indented for its place in a rule file. */
export const blindSpotRule = `      - alert: BlindSpot
        expr: max by (kind, subject, since) (${blindSpotMetricName})
        for: 5m
        keep_firing_for: 10m # a receiver that fails now and then notifies only once
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ if eq $labels.kind "silent-sender" }}No samples arrive from {{ $labels.subject }}
            {{- else if eq $labels.kind "empty-job" }}The {{ $labels.subject }} has lost all its targets
            {{- else if eq $labels.kind "unscraped-target" }}No node scrapes {{ $labels.subject }}
            {{- else if eq $labels.kind "dead-rule" }}The rule {{ $labels.subject }} can no longer have a result
            {{- else }}Notifications to {{ $labels.subject }} are not delivered{{ end }}: the overview says more
          runbook_url: '{{ $externalURL }}/${manualLink('runbook-server#there-is-a-blind-spot')}'
`

/** A whole rule file with only that rule. */
export const blindSpotRuleFile = `groups:
  - name: blind-spots
    rules:
${blindSpotRule}`

const readsBlindSpots = new RegExp(`\\b${blindSpotMetricName}\\b`)

/** Whether a rule alerts on the blind spots. Those of tenants do not count, because they do not notify the operator. */
export function hasBlindSpotAlert(groups: readonly RuleGroup[]): boolean {
  const operatorRules = groups.flatMap(({ owner, rules }) => (owner === undefined ? rules : []))
  return operatorRules.some(({ kind, expr }) => kind === 'alert' && readsBlindSpots.test(expr))
}
