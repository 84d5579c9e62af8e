// /explore: finds metrics without PromQL: first a list of metrics, then one metric with its labels.
import { ChartLine, SearchX } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import { go, useAddress, useParameter } from '../navigation/address.ts'
import { useApi } from '../server/load.ts'
import { equalMatchers, matchersText } from '../alerts/matchers.ts'
import { metricsOf, type Metadata, type Metric } from '../../../protocols/http/metric-types.ts'
import { expressionOf } from '../queries/metrics.ts'
import { Button } from '../design/button.tsx'
import { Chips, Choice, Filter } from '../design/choices.tsx'
import { matches, countText, readDuration } from '../text.ts'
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
import styles from './explore/explore.module.css'

const cardsStep = 24
const prefixesMax = 16
const typeNames = { counter: 'Counter', gauge: 'Gauge', histogram: 'Histogram', summary: 'Summary', unknown: 'Untyped' }
/** What the expression of a small graph computes from all series. */
const readings = { counter: 'sum of rates', gauge: 'average', histogram: '90th percentile', summary: 'mean', unknown: 'average' }

export default function ExplorePage() {
  const { parameters } = useAddress()
  // Links of earlier releases have a parameter such as `range=6h`
  const length = readDuration(parameters.get('range') ?? '')
  const [range, set] = useTimeRange({ from: `now-${length === null ? '1h' : oneUnit(length)}`, to: 'now' }, length === null)
  const job = parameters.get('job') ?? ''
  const names = useApi<readonly string[]>('api/v1/label/__name__/values', job === '' ? {} : { 'match[]': `{job=${JSON.stringify(job)}}` })
  const metadata = useApi<Metadata>('api/v1/metadata', { limit_per_metric: '1' })
  // the display of a metric depends on its type
  const isKnown = names.answer !== null && metadata.state !== 'loading'
  const metrics = useMemo(() => (isKnown ? metricsOf(names.answer.data, metadata.answer?.data ?? {}) : []), [names, metadata])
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
      {isKnown && metrics.length === 0 && job === '' ? (
        <Empty icon={ChartLine} title="No metrics yet">
          They appear here after the first scrape. <a href="targets">Add a target</a> to begin.
        </Empty>
      ) : (
        <MetricList metrics={metrics} isKnown={isKnown} range={range} set={set} />
      )}
    </>
  )
}

function MetricList({ metrics, isKnown, range, set }: RangeProps & Readonly<{ metrics: readonly Metric[]; isKnown: boolean }>) {
  const sampled = useSampledRange(range, set)
  const hasRange = useAddress().parameters.has('from')
  const [search, setSearch] = useParameter('search')
  const [prefix, setPrefix] = useParameter('prefix')
  const [type, setType] = useParameter('type')
  const [job, setJob] = useParameter('job')
  const jobs = useApi<readonly string[]>('api/v1/label/job/values').answer?.data ?? []
  const filters = job === '' ? [] : equalMatchers({ job })
  const [cards, setCards] = useState(cardsStep)
  const found = metrics.filter((one) => matches(search, `${one.name} ${one.help}`))
  const ofType = found.filter((one) => type === '' || one.type === type)
  const shown = ofType
    .filter((one) => prefix === '' || prefixOf(one.name) === prefix)
    // The series that rules write for alerts would come first by their capital letters
    .sort((a, b) => Number(a.name.startsWith('ALERTS')) - Number(b.name.startsWith('ALERTS')))
  const prefixes = [...Map.groupBy(ofType, (one) => prefixOf(one.name))].sort((a, b) => b[1].length - a[1].length)
  const linkOf = ({ name }: Metric): string =>
    `explore?${formOf({ metric: name, ...(job !== '' && { filter: matchersText(filters) }), ...(hasRange && range) }).toString()}`
  return (
    <>
      <div class="bar" data-undimmed>
        <Filter value={search} set={setSearch} what="metrics by name or help" />
        <Choice aria-label="Job" value={job} choose={setJob} options={[['', 'All jobs'], ...jobs]} />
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
      </div>
      {(prefixes.length > 1 || prefix !== '') && (
        <div class={styles.prefixes} role="group" aria-label="Filter by prefix">
          {prefixes
            .filter(([value], i) => i < prefixesMax || value === prefix)
            .map(([value, some]) => (
              <Button
                key={value}
                kind="plain"
                isSmall
                aria-pressed={value === prefix}
                onClick={() => setPrefix(value === prefix ? '' : value)}
              >
                <b>{value.slice(0, 30)}</b> {countText(some.length)}
              </Button>
            ))}
        </div>
      )}
      <ul class={styles.metrics} aria-label="Metrics">
        {shown.slice(0, cards).map((metric) => (
          <li key={metric.name}>
            <div>
              <a href={linkOf(metric)} class="name">
                <MetricName name={metric.name} />
              </a>
              <p title={metric.help}>{metric.help}</p>
            </div>
            <SmallGraph expr={expressionOf(metric, filters)} range={sampled} />
            <small>
              {typeNames[metric.type]} · {readings[metric.type]}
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

/** The beginning of the name, which usually names a program or a part of it. */
const prefixOf = (name: string): string => /^[a-zA-Z]+/.exec(name)?.[0] ?? name
