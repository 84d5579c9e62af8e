// The rule files that `promhive init` writes. Its other alerts are built in.
import { manualLink } from '../../../protocols/http/manual.ts'

/** @param program how the user runs Promhive, with or without sudo. */
export const ownRules = (
  program: string,
): string => `# Your own alerting rules. An alert fires when its expression has had a result for the time in "for".
# The rules for machines, sites and checks are built in. To print them: ${program} rules
# A rule here replaces the built-in rule of the same name.
# To see what a change would have done over the last week: ${program} tool backtest FILE --last=7d

groups:
  # - name: own
  #   rules:
  #     - alert: LoadIsHigh
  #       expr: node_load15 > 8
  #       for: 10m
  #       labels:
  #         severity: warning
  #       annotations:
  #         summary: '{{ $labels.instance }} has a load of {{ $value }}'
`

export const heartbeatRules = `# This alert fires while alerting works. alertmanager.yml sends it to a service that notifies you when it stops arriving.

groups:
  - name: heartbeat
    rules:
      - alert: Watchdog
        # The server ends it while an outage would not notify you, as when your receiver delivers nothing
        expr: vector(1)
        labels:
          severity: none
        annotations:
          summary: Alerting works
          runbook_url: '{{ $externalURL }}/${manualLink('runbook-server#the-heartbeat-has-stopped')}'
`
