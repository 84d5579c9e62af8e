// Shows who uses a metric, and the relabelling rule that would drop it.
import type { MetricUse, MetricUseData } from '../../../../../protocols/http/cardinality-responses.ts'
import type { TargetsOverview } from '../../../../../protocols/http/prometheus-responses.ts'
import { Long } from '../../design/labels.tsx'
import { Notice } from '../../design/notice.tsx'
import { State } from '../../design/state.tsx'
import { CopyButton } from '../../parts/copy-button.tsx'
import { dropRule } from '../../queries/metric-rules.ts'
import { useApi } from '../../server/load.ts'
import { agoText, roughly } from '../../text.ts'

export const UseMark = ({ use }: { use: MetricUse | undefined }) =>
  use?.isUnused === true ? (
    <State of="off" isBadge>
      unused
    </State>
  ) : null

/** @param job restricts the suggested rule to this value of the label `job`; '' for all series. */
export function MetricUses({ data, job }: { data: MetricUseData; job: string }) {
  const [use] = data.metrics
  if (use === undefined) return null
  // `queriedMs` is the time of the last query, or null. `observedMs` is how long the server has been recording queries
  const { rules, dashboards, queriedMs, observedMs, sentTo } = use
  const neverQueriedText = observedMs < 60_000 ? 'none yet' : `none in ${roughly(observedMs)} of observation`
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
        <li>Last query: {queriedMs === null ? neverQueriedText : agoText(queriedMs)}</li>
        {sentTo.length > 0 && (
          <li>
            Remote write: <Long text={sentTo.join(', ')} />
          </li>
        )}
      </ul>
      <h2>How to drop it</h2>
      <HowToDrop use={use} job={job} />
    </section>
  )
}

function HowToDrop({ use: { name, isGenerated, isArriving, sentTo }, job }: Readonly<{ use: MetricUse; job: string }>) {
  if (isGenerated) return <p>The server writes this metric itself, so relabelling cannot drop it.</p>
  if (!isArriving)
    return <p>No samples of this metric arrive any more. Its series leave the memory within three hours.</p>
  return (
    <>
      <SentOn endpoints={sentTo} />
      <DropRule metrics={[name]} job={job} />
    </>
  )
}

export const SentOn = ({ endpoints }: { endpoints: readonly string[] }) =>
  endpoints.length === 0 ? null : (
    <Notice>
      Remote write sends these samples on to <Long text={endpoints.join(', ')} />, unless it filters them by other
      labels. If you drop them here, they are missing there too.
    </Notice>
  )

/** @param job a value of the label `job`, which need not be the name of a scrape job; '' for all series. */
export function DropRule({ metrics, job }: { metrics: readonly string[]; job: string }) {
  const loaded = useApi<TargetsOverview>('api/v1/targets/overview', {
    parameters: { search: job },
    isEnabled: job !== '',
  })
  if (job !== '' && loaded.state === 'loading') return null
  const scrapeJobs = (loaded.answer?.data.pools ?? [])
    .filter(({ targets }) => targets.some(({ labels }) => labels['job'] === job))
    .map(({ name }) => name)
  // A scrape job with another name may have the targets of several jobs, so the rule must then also match `job`
  const hasOwnScrapeJob = scrapeJobs.length === 1 && scrapeJobs[0] === job
  const rule = dropRule(metrics, hasOwnScrapeJob ? '' : job)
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
