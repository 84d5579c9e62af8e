// The alerting rule that fires for each blind spot: a fault that keeps other alerts from firing or being delivered.
// `promhive init` writes this rule, and the list of blind spots offers it to installations that lack it.
import { manualLink } from '../../../protocols/http/manual.ts'
import { blindSpotMetricName } from '../rules/selectors/needs.ts'

/** One item of `rules`, indented for its place in a rule file. */
export const blindSpotRule = `      - alert: BlindSpot
        # covered_by names another rule that reports the entry. That rule must be active, because an entry may outlast
        # its alert: MetricVanished, for example, ends when the target is replaced. Its alert for another rule does not count
        expr: >-
          max by (kind, subject, since) (${blindSpotMetricName}
          unless on (covered_by, rule) label_replace(ALERTS, "covered_by", "$1", "alertname", "(.+)"))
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
