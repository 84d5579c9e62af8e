// /explore: finds metrics without PromQL: first a list of metrics, then one metric with its labels.
import { ChartLine, SearchX } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import { go, useAddress, useParameter } from '../navigation/address.ts'
import { useApi } from '../server/load.ts'
import { equalMatchers, matchersText, type Matcher } from '../alerts/matchers.ts'
import { metricsOf, type Metadata, type Metric } from '../../../../protocols/http/metric-types.ts'
import { expressionOf } from '../queries/metrics.ts'
import { Button } from '../design/button.tsx'
import { Chips, Choice, Filter } from '../design/choices.tsx'
import { clockText, matches, countText, readDuration } from '../text.ts'
import { MetricName } from '../design/labels.tsx'
import { Problem } from '../design/notice.tsx'
import { SmallGraph } from '../graphs/small-graph.tsx'
import { Empty } from '../design/empty.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { useSampledRange } from '../graphs/sampled-range.ts'
import { formOf } from '../server/api.ts'
import { useTimeRange } from '../time/range.ts'
import { TimePicker, type RangeProps } from '../time/time-picker.tsx'
import { oneUnit } from '../time/times.ts'
import { OneMetric } from './explore/explore-metric.tsx'
import { inListOrder, prefixOf } from './explore/metric-order.ts'
import styles from './explore/explore.module.css'

const cardsShownAtFirst = 24
const cardsAddedPerClick = 96
const prefixLengthMax = 30
/** The most buttons for prefixes of names, such as `node`. */
const prefixesMax = 12
/** The most label names or values in a list of choices. */
const choicesMax = 1000
const typeNames = { counter: 'Counter', gauge: 'Gauge', histogram: 'Histogram', summary: 'Summary', unknown: 'Untyped' }
/** What the expression of a small graph computes from all series. */
const readings = { counter: 'total rate', gauge: 'avg', histogram: 'p90', summary: 'mean', unknown: 'avg' }

export default function ExplorePage() {
  const { parameters } = useAddress()
  // Links of earlier releases have a parameter such as `range=6h`
  const legacyLengthMs = readDuration(parameters.get('range') ?? '')
  const defaultRange = { from: `now-${legacyLengthMs === null ? '1h' : oneUnit(legacyLengthMs)}`, to: 'now' }
  // Without such a parameter, the page takes over the range that was chosen on the previous page
  const takesPreviousRange = legacyLengthMs === null
  const [range, setRange] = useTimeRange(defaultRange, takesPreviousRange)

  const job = parameters.get('job') ?? ''
  const label = parameters.get('label') ?? ''
  const value = parameters.get('value') ?? ''
  const filters = equalMatchers({ ...(job !== '' && { job }), ...(label !== '' && value !== '' && { [label]: value }) })

  const names = useApi<readonly string[]>('api/v1/label/__name__/values', { parameters: matchParameter(filters) })
  const metadata = useApi<Metadata>('api/v1/metadata', { parameters: { limit_per_metric: '1' } })
  // Also waits for the metadata, because a metric's type decides how it is drawn
  const isLoaded = names.answer !== null && metadata.state !== 'loading'
  const metrics = useMemo(
    () => (isLoaded ? inListOrder(metricsOf(names.answer.data, metadata.answer?.data ?? {})) : []),
    [names, metadata],
  )

  const name = parameters.get('metric') ?? ''
  const metric = metrics.find((candidate) => candidate.name === name)
  if (!isLoaded && name !== '') return null
  if (name !== '' && metric !== undefined) return <OneMetric key={name} metric={metric} range={range} set={setRange} />
  return (
    <>
      <PageHeader title="Explore">
        <TimePicker range={range} set={setRange} />
      </PageHeader>
      {name !== '' && <Problem text={`There is no metric ${name} now.`} />}
      {isLoaded && metrics.length === 0 && filters.length === 0 ? (
        <Empty icon={ChartLine} title="No metrics yet">
          They appear here after the first scrape. <a href="targets">Add a target</a> to begin.
        </Empty>
      ) : (
        <MetricList metrics={metrics} filters={filters} isLoaded={isLoaded} range={range} set={setRange} />
      )}
    </>
  )
}

const matchParameter = (filters: readonly Matcher[]) => ({
  'match[]': filters.length === 0 ? [] : `{${matchersText(filters)}}`,
})

type ListProps = RangeProps & Readonly<{ metrics: readonly Metric[]; filters: readonly Matcher[]; isLoaded: boolean }>

function MetricList({ metrics, filters, isLoaded, range, set: setRange }: ListProps) {
  const sampled = useSampledRange(range, setRange)
  const hasRange = useAddress().parameters.has('from')
  const [search, setSearch] = useParameter('search')
  const [prefix, setPrefix] = useParameter('prefix')
  const [type, setType] = useParameter('type')
  const [cardLimit, setCardLimit] = useState(cardsShownAtFirst)

  const searched = metrics.filter((candidate) => matches(search, `${candidate.name} ${candidate.help}`))
  const ofType = searched.filter((candidate) => type === '' || candidate.type === type)
  const shownMetrics = ofType.filter((candidate) => prefix === '' || prefixOf(candidate.name) === prefix)
  const byPrefix = Map.groupBy(ofType, ({ name }) => prefixOf(name))
  const prefixes = Array.from(byPrefix, ([value, { length }]) => ({ value, count: length })).sort(
    (a, b) => b.count - a.count,
  )

  const ticks = [sampled.startMs, sampled.endMs].map((ms) => clockText(ms))
  const linkOf = ({ name }: Metric): string => {
    const filterParameter = filters.length > 0 ? { filter: matchersText(filters) } : {}
    const rangeParameters = hasRange ? range : {}
    return `explore?${formOf({ metric: name, ...filterParameter, ...rangeParameters }).toString()}`
  }

  return (
    <>
      <div class="bar" data-undimmed>
        <Filter value={search} set={setSearch} what="metrics by name or help" />
        <div class={styles.filters}>
          <LabelFilters />
          <Chips
            chips={Object.entries(typeNames)
              .map(([value, name]) => ({
                value,
                name,
                count: searched.filter((candidate) => candidate.type === value).length,
              }))
              .filter(({ count, value }) => count > 0 || value === type)}
            chosen={type === '' ? [] : [type]}
            choose={(value) => setType(value === type ? '' : value)}
          />
          {isLoaded && (
            <span class="hint push">
              {countText(shownMetrics.length)} {shownMetrics.length === 1 ? 'metric' : 'metrics'}
            </span>
          )}
          {(prefixes.length > 1 || prefix !== '') && (
            <div class={styles.prefixes} role="group" aria-label="Filter by prefix">
              {prefixes
                .filter(({ value }, i) => i < prefixesMax || value === prefix)
                .map(({ value, count }) => (
                  <Button
                    key={value}
                    isSmall
                    aria-pressed={value === prefix}
                    onClick={() => setPrefix(value === prefix ? '' : value)}
                  >
                    <b>{value.slice(0, prefixLengthMax)}</b> {countText(count)}
                  </Button>
                ))}
            </div>
          )}
        </div>
      </div>
      <ul class={styles.metrics} aria-label="Metrics">
        {shownMetrics.slice(0, cardLimit).map((metric) => (
          <li key={metric.name}>
            <div>
              <a href={linkOf(metric)} class="name">
                <MetricName name={metric.name} />
              </a>
              <p title={metric.help}>
                {[typeNames[metric.type], metric.help].filter((text) => text !== '').join(' · ')}
              </p>
            </div>
            <SmallGraph expr={expressionOf(metric, filters)} range={sampled} reading={readings[metric.type]} />
            <small>
              {ticks.map((text, i) => (
                <span key={i}>{text}</span>
              ))}
            </small>
          </li>
        ))}
      </ul>
      {shownMetrics.length > cardLimit && (
        <Button isRepeatable onClick={() => setCardLimit(cardLimit + cardsAddedPerClick)}>
          Show {countText(Math.min(cardsAddedPerClick, shownMetrics.length - cardLimit))} more
        </Button>
      )}
      {isLoaded && shownMetrics.length === 0 && (
        <Empty icon={SearchX} title="No metric matches the filter">
          <Button onClick={() => go('explore')}>Show all</Button>
        </Empty>
      )}
    </>
  )
}

/** Chooses a job, and a value of one other label. */
function LabelFilters() {
  const { parameters } = useAddress()
  const [job, setJob] = useParameter('job')
  const [value, setValue] = useParameter('value')
  const label = parameters.get('label') ?? ''
  const jobParameters = { ...matchParameter(job === '' ? [] : equalMatchers({ job })), limit: String(choicesMax) }

  const jobs = useApi<readonly string[]>('api/v1/label/job/values').answer?.data ?? []
  const names = useApi<readonly string[]>('api/v1/labels', { parameters: jobParameters }).answer?.data ?? []
  const valueList = useApi<readonly string[]>(`api/v1/label/${label}/values`, {
    parameters: jobParameters,
    isEnabled: isOffered(label),
  })
  const values = valueList.answer?.data ?? []

  const chooseLabel = (next: string): void => {
    const otherParameters = [...parameters].filter(([name]) => name !== 'label' && name !== 'value')
    go('explore', new URLSearchParams(next === '' ? otherParameters : [...otherParameters, ['label', next]]), {
      replace: true,
    })
  }
  return (
    <>
      <Choice aria-label="Job" value={job} choose={setJob} options={[['', 'All jobs'], ...jobs]} />
      <Choice
        aria-label="Label"
        value={label}
        choose={chooseLabel}
        options={[['', 'Any label'], ...withChosen(label, names.filter(isOffered))]}
      />
      {label !== '' && (
        <Choice
          aria-label={`Value of ${label}`}
          value={value}
          choose={setValue}
          options={[['', 'Choose a value'], ...withChosen(value, values)]}
        />
      )}
    </>
  )
}

/**
 * Whether users can filter by this label. Its name becomes part of a URL path, so it must need no escaping. `job` has
 * its own control, and `le` and `quantile` would select only a part of a histogram or summary.
 */
const isOffered = (label: string): boolean =>
  /^[a-zA-Z_]\w*$/.test(label) && !['__name__', 'job', 'le', 'quantile'].includes(label)

/** A choice from the address stays visible, even if the server does not list it. */
const withChosen = (chosen: string, listed: readonly string[]): readonly string[] =>
  chosen === '' || listed.includes(chosen) ? listed : [chosen, ...listed]
