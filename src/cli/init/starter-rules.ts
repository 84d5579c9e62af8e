// The rule files that `promhive init` writes.
import { manualLink } from '../../../protocols/http/manual.ts'
import { ruleFileText } from '../../config/built-in-rules/rule-file.ts'
import type { BuiltInRule } from '../../config/built-in-rules/rule.ts'
import { builtInRules } from '../../config/built-in-rules/table.ts'
import { sitesJob } from '../../config/init-layout.ts'
import type { Exporter } from './exporters.ts'

/** How full a disk may be, and how long a target or site may be down, without an alert. */
export type Thresholds = Readonly<{ diskPercent: number; downAfterMs: number; intervalMs?: number }>

/** A link to the manual of the server that evaluates the rule, as a YAML value. */
const runbook = (target: string): string => `'{{ $externalURL }}/${manualLink(target)}'`

function groupsText(groups: readonly BuiltInRule['group'][], thresholds: Thresholds, jobs: readonly string[]): string {
  const rules = builtInRules({ ...thresholds, scrapeIntervalMs: thresholds.intervalMs ?? 15_000, jobs: new Set(jobs) })
  return ruleFileText(rules.filter(({ group }) => groups.includes(group)))
}

/** `foundExporters` are the exporters of this machine. */
export function machineRules(
  thresholds: Thresholds,
  backtestCommand: string,
  foundExporters: readonly Exporter[] = [],
): string {
  const jobs = foundExporters.map(({ job }) => job)
  return `# Alerting rules. An alert fires when its expression has had a result for the time in "for".
# To see what a change would have done over the last week: ${backtestCommand} FILE --last=7d

${groupsText(['machine', 'services', 'monitoring'], thresholds, jobs)}`
}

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
          runbook_url: ${runbook('runbook-server#the-heartbeat-has-stopped')}
`

export const siteRules = (thresholds: Thresholds, { hasBlackboxJob = false } = {}): string =>
  groupsText(['sites'], thresholds, hasBlackboxJob ? [sitesJob] : [])

export const checkRules = (thresholds: Thresholds): string => groupsText(['checks'], thresholds, [])
