// Shows who uses a metric, and the relabelling rule that would drop it.
import type { MetricUse, MetricUseData } from '../../../../../protocols/http/cardinality-responses.ts'
import type { TargetsOverview } from '../../../../../protocols/http/prometheus-responses.ts'
import { Long } from '../../design/labels.tsx'
import { State } from '../../design/state.tsx'
import { CopyButton } from '../../parts/copy-button.tsx'
import { dropRule } from '../../queries/relabel-rule.ts'
import { useApi } from '../../server/load.ts'
import { agoText, clockText } from '../../text.ts'

export const isUnused = ({ rules, dashboards, queriedMs, isGenerated }: MetricUse): boolean =>
  rules.length + dashboards.length === 0 && queriedMs === null && !isGenerated

export const UseMark = ({ use }: { use: MetricUse | undefined }) =>
  use !== undefined && isUnused(use) ? (
    <State of="off" isBadge>
      unused
    </State>
  ) : null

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
      {isGenerated ? (
        <p>The server writes this metric itself, so relabelling cannot drop it.</p>
      ) : (
        <DropRule metrics={[name]} job={job} />
      )}
    </section>
  )
}

/** @param job a value of the label `job`, which need not be the name of a scrape job; '' for all series. */
export function DropRule({ metrics, job }: { metrics: readonly string[]; job: string }) {
  const loaded = useApi<TargetsOverview>(job === '' ? '' : 'api/v1/targets/overview', { search: job })
  if (job !== '' && loaded.state === 'loading') return null
  const scrapeJobs = (loaded.answer?.data.pools ?? [])
    .filter(({ targets }) => targets.some(({ labels }) => labels['job'] === job))
    .map(({ name }) => name)
  // A scrape job with another name may have the targets of several jobs
  const rule = dropRule(metrics, scrapeJobs.length === 1 && scrapeJobs[0] === job ? '' : job)
  return (
    <>
      <pre>{rule}</pre>
      <p>
        <CopyButton text={rule}>Copy the rule</CopyButton>{' '}
        <span class="quiet">
          {scrapeJobs.length === 0
            ? 'Add it to the scrape jobs that collect these series, or as write_relabel_configs to their sender of remote write.'
            : `Add it to the scrape job${scrapeJobs.length === 1 ? '' : 's'} ${scrapeJobs.join(', ')}.`}{' '}
          Stored series leave the memory within three hours.
        </span>
      </p>
    </>
  )
}
