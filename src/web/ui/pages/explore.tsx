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

/** The number of metrics that are shown at first. Each click on "more" adds four times this number. */
const cardsStep = 24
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
  const length = readDuration(parameters.get('range') ?? '')
  // Without such a parameter, the page takes over the range that was chosen on the previous page
  const [range, set] = useTimeRange(
    { from: `now-${length === null ? '1h' : oneUnit(length)}`, to: 'now' },
    length === null,
  )
  const job = parameters.get('job') ?? ''
  const label = parameters.get('label') ?? ''
  const value = parameters.get('value') ?? ''
  const filters = equalMatchers({ ...(job !== '' && { job }), ...(label !== '' && value !== '' && { [label]: value }) })
  const names = useApi<readonly string[]>('api/v1/label/__name__/values', { parameters: matching(filters) })
  const metadata = useApi<Metadata>('api/v1/metadata', { parameters: { limit_per_metric: '1' } })
  // Also waits for the metadata, because a metric's type decides how it is drawn
  const isKnown = names.answer !== null && metadata.state !== 'loading'
  const metrics = useMemo(
    () => (isKnown ? inListOrder(metricsOf(names.answer.data, metadata.answer?.data ?? {})) : []),
    [names, metadata],
  )
  const name = parameters.get('metric') ?? ''
  const metric = metrics.find((one) => one.name === name)
  if (!isKnown && name !== '') return null
  if (name !== '' && metric !== undefined) return <OneMetric key={name} metric={metric} range={range} set={set} />
  return (
    <>
      <PageHeader title="Explore">
        <TimePicker range={range} set={set} />
      </PageHeader>
      {name !== '' && <Problem text={`There is no metric ${name} now.`} />}
      {isKnown && metrics.length === 0 && filters.length === 0 ? (
        <Empty icon={ChartLine} title="No metrics yet">
          They appear here after the first scrape. <a href="targets">Add a target</a> to begin.
        </Empty>
      ) : (
        <MetricList metrics={metrics} filters={filters} isKnown={isKnown} range={range} set={set} />
      )}
    </>
  )
}

const matching = (filters: readonly Matcher[]) => ({
  'match[]': filters.length === 0 ? [] : `{${matchersText(filters)}}`,
})

type ListProps = RangeProps & Readonly<{ metrics: readonly Metric[]; filters: readonly Matcher[]; isKnown: boolean }>

function MetricList({ metrics, filters, isKnown, range, set }: ListProps) {
  const sampled = useSampledRange(range, set)
  const hasRange = useAddress().parameters.has('from')
  const [search, setSearch] = useParameter('search')
  const [prefix, setPrefix] = useParameter('prefix')
  const [type, setType] = useParameter('type')
  const [cards, setCards] = useState(cardsStep)
  const found = metrics.filter((one) => matches(search, `${one.name} ${one.help}`))
  const ofType = found.filter((one) => type === '' || one.type === type)
  const shown = ofType.filter((one) => prefix === '' || prefixOf(one.name) === prefix)
  const prefixes = [...Map.groupBy(ofType, (one) => prefixOf(one.name))].sort((a, b) => b[1].length - a[1].length)
  const ticks = [sampled.startMs, sampled.endMs].map((ms) => clockText(ms))
  const linkOf = ({ name }: Metric): string =>
    `explore?${formOf({ metric: name, ...(filters.length > 0 && { filter: matchersText(filters) }), ...(hasRange && range) }).toString()}`
  return (
    <>
      <div class="bar" data-undimmed>
        <Filter value={search} set={setSearch} what="metrics by name or help" />
        <div class={styles.filters}>
          <LabelFilters />
          <Chips
            chips={Object.entries(typeNames)
              .map(([value, name]) => ({ value, name, count: found.filter((one) => one.type === value).length }))
              .filter(({ count, value }) => count > 0 || value === type)}
            chosen={type === '' ? [] : [type]}
            choose={(value) => setType(value === type ? '' : value)}
          />
          {isKnown && (
            <span class="hint push">
              {countText(shown.length)} {shown.length === 1 ? 'metric' : 'metrics'}
            </span>
          )}
          {(prefixes.length > 1 || prefix !== '') && (
            <div class={styles.prefixes} role="group" aria-label="Filter by prefix">
              {prefixes
                .filter(([value], i) => i < prefixesMax || value === prefix)
                .map(([value, some]) => (
                  <Button
                    key={value}
                    isSmall
                    aria-pressed={value === prefix}
                    onClick={() => setPrefix(value === prefix ? '' : value)}
                  >
                    <b>{value.slice(0, 30)}</b> {countText(some.length)}
                  </Button>
                ))}
            </div>
          )}
        </div>
      </div>
      <ul class={styles.metrics} aria-label="Metrics">
        {shown.slice(0, cards).map((metric) => (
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
      {shown.length > cards && (
        <Button onClick={() => setCards(cards + 4 * cardsStep)}>
          Show {countText(Math.min(4 * cardsStep, shown.length - cards))} more
        </Button>
      )}
      {isKnown && shown.length === 0 && (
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
  const ofJob = { ...matching(job === '' ? [] : equalMatchers({ job })), limit: String(choicesMax) }
  const jobs = useApi<readonly string[]>('api/v1/label/job/values').answer?.data ?? []
  const names = useApi<readonly string[]>('api/v1/labels', { parameters: ofJob }).answer?.data ?? []
  const values =
    useApi<readonly string[]>(`api/v1/label/${label}/values`, { parameters: ofJob, isEnabled: isOffered(label) }).answer
      ?.data ?? []
  const chooseLabel = (next: string): void => {
    const kept = [...parameters].filter(([name]) => name !== 'label' && name !== 'value')
    go('explore', new URLSearchParams(next === '' ? kept : [...kept, ['label', next]]), { replace: true })
  }
  return (
    <>
      <Choice aria-label="Job" value={job} choose={setJob} options={[['', 'All jobs'], ...jobs]} />
      <Choice
        aria-label="Label"
        value={label}
        choose={chooseLabel}
        options={[['', 'Any label'], ...including(label, names.filter(isOffered))]}
      />
      {label !== '' && (
        <Choice
          aria-label={`Value of ${label}`}
          value={value}
          choose={setValue}
          options={[['', 'Choose a value'], ...including(value, values)]}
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
const including = (chosen: string, all: readonly string[]): readonly string[] =>
  chosen === '' || all.includes(chosen) ? all : [chosen, ...all]
