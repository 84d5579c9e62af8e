// Shows who uses a metric, and the relabelling rule that would drop it.
import { useState } from 'preact/hooks'
import type { MetricUse, MetricUseData } from '../../../../protocols/http/cardinality-responses.ts'
import { copyText } from '../../browser/copy.ts'
import { Button, Long, State } from '../../parts/elements.tsx'
import { dropRule } from '../../queries/relabel-rule.ts'
import { agoText, clockText } from '../../text.ts'

export const isUnused = ({ rules, dashboards, queriedMs, isGenerated }: MetricUse): boolean =>
  rules.length + dashboards.length === 0 && queriedMs === null && !isGenerated

export const UseMark = ({ use }: { use: MetricUse | undefined }) =>
  use !== undefined && isUnused(use) ? <State of="off">unused</State> : null

export function MetricUses({ data, job }: { data: MetricUseData; job: string }) {
  const [use] = data.metrics
  if (use === undefined) return null
  const { name, rules, dashboards, queriedMs, isGenerated } = use
  return (
    <section>
      <h2>Who uses it</h2>
      <ul>
        <li>
          Rules: <Long text={rules.join(', ') || 'none'} />
        </li>
        <li>
          Dashboards of this server: <Long text={dashboards.join(', ') || 'none'} />
        </li>
        <li>Last query: {queriedMs === null ? `none since ${clockText(data.queriesSinceMs)}` : agoText(queriedMs)}</li>
      </ul>
      <h2>How to drop it</h2>
      {isGenerated ? <p>The server writes this metric itself, so relabelling cannot drop it.</p> : <DropRule metrics={[name]} job={job} />}
    </section>
  )
}

export function DropRule({ metrics, job }: { metrics: readonly string[]; job: string }) {
  const rule = dropRule(metrics)
  const [copied, setCopied] = useState('')
  return (
    <>
      <pre>{rule}</pre>
      <p>
        <Button onClick={() => void copyText(rule).then((isDone) => setCopied(isDone ? rule : ''))}>
          {copied === rule ? 'Copied' : 'Copy the rule'}
        </Button>{' '}
        <span class="quiet">
          Add it to {job === '' ? 'the scrape jobs' : `the scrape job ${job}`}, or as write_relabel_configs to a sender of remote write.
          Stored series leave the memory within three hours.
        </span>
      </p>
    </>
  )
}
