// Lists the metrics that nobody reads. For the selected ones, it offers rules that shorten their retention or drop
// them.
//
// A histogram or summary is one entry, whose `names` has the names of its series, such as `…_bucket` and `…_sum`.
// `sentTo` lists the remote write endpoints that get a metric.
import { useMemo, useState } from 'preact/hooks'
import type { UnusedMetric, UnusedMetricsData } from '../../../../../protocols/http/cardinality-responses.ts'
import { manualLink } from '../../../../../protocols/http/manual.ts'
import { manualTopics } from '../../../../../protocols/http/manual-topics.ts'
import { dayMs } from '../../../../core/base/time/units.ts'
import { Button } from '../../design/button.tsx'
import { Filter } from '../../design/choices.tsx'
import { MetricName } from '../../design/labels.tsx'
import { LongTable, type Column } from '../../design/long-table.tsx'
import { bytesText } from '../../parts/bytes-text.ts'
import { CopyButton } from '../../parts/copy-button.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import { ScopeLink } from '../../parts/scope-link.tsx'
import { retentionRule } from '../../queries/metric-rules.ts'
import type { LoadedApi } from '../../server/load.ts'
import { countText, matches, roughly } from '../../text.ts'
import { DropRule, SentOn } from '../explore/metric-use.tsx'
import styles from './unused-metrics.module.css'

/** From one day on, the duration is rounded down to whole days. */
const daysText = (ms: number): string => roughly(ms < dayMs ? ms : ms - (ms % dayMs))
const totalBytes = (metrics: readonly UnusedMetric[]): number => metrics.reduce((sum, { bytes }) => sum + bytes, 0)
const metricsText = ({ length }: readonly UnusedMetric[]): string =>
  length === 1 ? '1 metric' : `${countText(length)} metrics`

export function UnusedMetrics({ loaded }: { loaded: LoadedApi<UnusedMetricsData> }) {
  const { answer } = loaded
  return (
    <section>
      <h3>Unused metrics</h3>
      <LoadBoundary of={[loaded]}>
        {answer &&
          (answer.data.metrics.length === 0 ? <NoneFound {...answer.data} /> : <MetricList data={answer.data} />)}
      </LoadBoundary>
    </section>
  )
}

function NoneFound({ observedMs, observedMsMin }: UnusedMetricsData) {
  if (observedMs >= observedMsMin) return <p>None, after {daysText(observedMs)} of observation.</p>
  return (
    <p>
      It is too early to say. Reads have been observed for{' '}
      {observedMs < 60_000 ? 'less than a minute' : roughly(observedMs)}, and a metric counts as unused only after{' '}
      {daysText(observedMsMin)}.
    </p>
  )
}

function MetricList({ data }: { data: UnusedMetricsData }) {
  const { metrics, observedMs } = data
  const [filter, setFilter] = useState('')
  const [selectedNames, setSelectedNames] = useState<ReadonlySet<string>>(new Set())
  const shown = useMemo(() => metrics.filter(({ name }) => matches(filter, name)), [metrics, filter])
  const shortestUnusedMs = metrics.reduce((least, metric) => Math.min(least, metric.unusedMs), Infinity)
  const chosen = metrics.filter(({ name }) => selectedNames.has(name))
  const toggle = (name: string): void => {
    const next = new Set(selectedNames)
    if (next.has(name)) next.delete(name)
    else next.add(name)
    setSelectedNames(next)
  }

  return (
    <>
      <p>
        Reads have been observed for {daysText(observedMs)}. For at least {daysText(shortestUnusedMs)}, no query, rule,
        dashboard, federation or remote read has used <b>{metricsText(metrics)}</b> with about{' '}
        {bytesText(totalBytes(metrics))}. Reports that run less often, and readers of other servers, may still need
        them. <a href={manualLink(manualTopics.unusedMetrics)}>Manual</a>
      </p>
      <div class={styles.tools}>
        <Filter value={filter} set={setFilter} what="unused metrics" />
        <Button onClick={() => setSelectedNames(new Set([...selectedNames, ...shown.map(({ name }) => name)]))}>
          Select {filter === '' ? 'all' : 'these'}
        </Button>
        {chosen.length > 0 && <Button onClick={() => setSelectedNames(new Set())}>Clear</Button>}
      </div>
      <LongTable label="Unused metrics" rows={shown} columns={columnsOf(selectedNames, toggle)} />
      {chosen.length > 0 && <SuggestedRules chosen={chosen} shortRetentionDays={data.shortRetentionDays} />}
    </>
  )
}

/** A narrow screen hides the columns that have `isExtra`. */
function columnsOf(selectedNames: ReadonlySet<string>, toggle: (name: string) => void): Column<UnusedMetric>[] {
  const metric = ({ name, names }: UnusedMetric) => (
    <span class={styles.metric}>
      <input
        type="checkbox"
        aria-label={`Select ${name}`}
        checked={selectedNames.has(name)}
        onChange={() => toggle(name)}
      />
      <ScopeLink to={{ job: '', metric: names[0]!, label: '' }}>
        <MetricName name={names.length > 1 ? `${name}*` : name} />
      </ScopeLink>
    </span>
  )
  return [
    { name: 'Metric', width: 'minmax(0, 1fr)', show: metric },
    { name: 'Remote write', width: '8rem', isExtra: true, show: ({ sentTo }) => (sentTo.length > 0 ? 'sent on' : '') },
    { name: 'Unused for', width: '7rem', isNumber: true, isExtra: true, show: ({ unusedMs }) => daysText(unusedMs) },
    { name: 'Series', width: '6rem', isNumber: true, isExtra: true, show: ({ series }) => countText(series) },
    { name: 'Size', width: '6rem', isNumber: true, show: ({ bytes }) => bytesText(bytes) },
  ]
}

/** The rules that would shorten the retention of the chosen metrics, or drop them. */
function SuggestedRules({
  chosen,
  shortRetentionDays: days,
}: Readonly<{ chosen: readonly UnusedMetric[] } & Pick<UnusedMetricsData, 'shortRetentionDays'>>) {
  const namesOf = (metrics: readonly UnusedMetric[]): string[] => metrics.flatMap(({ names }) => names)
  const { recorded = [], scraped = [] } = Object.groupBy(chosen, ({ isRecorded }) =>
    isRecorded ? 'recorded' : 'scraped',
  )
  // `days` is null if the server has a bucket, or if its general retention is already as short
  const rule = days === null ? null : retentionRule(namesOf(chosen), days)
  return (
    <div class={styles.offers}>
      <p>
        Selected: {metricsText(chosen)} with about {bytesText(totalBytes(chosen))}.
      </p>
      {rule !== null && (
        <>
          <h4>Keep them for a short time</h4>
          <p>Their recent samples stay available if you need them after all, and remote write still gets them.</p>
          <pre>{rule}</pre>
          <p>
            <CopyButton text={rule}>Copy the retention rule</CopyButton>{' '}
            <span class="quiet">
              Put it first in your <a href={manualLink(manualTopics.retentionRules)}>retention rules</a>.
            </span>
          </p>
        </>
      )}
      <h4>{rule === null ? 'Drop them' : 'Or drop them'}</h4>
      <p>This also saves memory, but no new sample of them is stored.</p>
      {recorded.length > 0 && <p>To drop {recorded.map(({ name }) => name).join(', ')}, remove the recording rule.</p>}
      <SentOn endpoints={[...new Set(chosen.flatMap(({ sentTo }) => sentTo))]} />
      {scraped.length > 0 && <DropRule metrics={namesOf(scraped)} job="" />}
    </div>
  )
}
