// /explore: finds metrics without PromQL: first a list of metrics, then one metric with its labels.
import { useMemo, useState } from 'preact/hooks'
import { go, useAddress, useParameter } from '../navigation/address.ts'
import { useApi } from '../server/load.ts'
import { equalMatchers, matchersText } from '../alerts/matchers.ts'
import { metricsOf, type Metadata, type Metric } from '../../../protocols/http/metric-types.ts'
import { expressionOf } from '../queries/metrics.ts'
import { Button } from '../design/button.tsx'
import { Chips, Choice, Filter } from '../design/choices.tsx'
import { matches, countText } from '../text.ts'
import { MetricName } from '../design/labels.tsx'
import { Problem } from '../design/notice.tsx'
import { SmallGraph } from '../graphs/small-graph.tsx'
import { OneMetric } from './explore/explore-metric.tsx'

const cardsStep = 24
const hourMs = 3_600_000

export default function ExplorePage() {
  const { parameters } = useAddress()
  const job = parameters.get('job') ?? ''
  const names = useApi<readonly string[]>('api/v1/label/__name__/values', job === '' ? {} : { 'match[]': `{job=${JSON.stringify(job)}}` })
  const metadata = useApi<Metadata>('api/v1/metadata', { limit_per_metric: '1' })
  // the display of a metric depends on its type
  const isKnown = names.answer !== null && metadata.state !== 'loading'
  const metrics = useMemo(() => (isKnown ? metricsOf(names.answer.data, metadata.answer?.data ?? {}) : []), [names, metadata])
  const name = parameters.get('metric') ?? ''
  const metric = metrics.find((one) => one.name === name)
  if (!isKnown && name !== '') return null
  if (name !== '' && metric !== undefined) return <OneMetric key={name} metric={metric} />
  return (
    <>
      {name !== '' && <Problem text={`There is no metric ${name} now.`} />}
      {isKnown && metrics.length === 0 && job === '' ? (
        <p class="empty">There are no metrics yet. Configure scrape_configs in prometheus.yml.</p>
      ) : (
        <MetricList metrics={metrics} isKnown={isKnown} />
      )}
    </>
  )
}

function MetricList({ metrics, isKnown }: { metrics: readonly Metric[]; isKnown: boolean }) {
  const [search, setSearch] = useParameter('search')
  const [prefix, setPrefix] = useParameter('prefix')
  const [type, setType] = useParameter('type')
  const [job, setJob] = useParameter('job')
  const jobs = useApi<readonly string[]>('api/v1/label/job/values').answer?.data ?? []
  const filters = job === '' ? [] : equalMatchers({ job })
  const [cards, setCards] = useState(cardsStep)
  const found = metrics.filter((one) => matches(search, `${one.name} ${one.help}`))
  const ofType = found.filter((one) => type === '' || one.type === type)
  const shown = ofType.filter((one) => prefix === '' || prefixOf(one.name) === prefix)
  const prefixes = [...Map.groupBy(ofType, (one) => prefixOf(one.name))].sort((a, b) => b[1].length - a[1].length)
  return (
    <>
      <div class="bar">
        <h1>Explore</h1>
        <Filter value={search} set={setSearch} what="metrics by name or help" />
        <Chips
          chips={(['counter', 'gauge', 'histogram', 'summary', 'unknown'] as const)
            .map((value) => ({ value, name: value, count: found.filter((one) => one.type === value).length }))
            .filter(({ count, value }) => count > 0 || value === type)}
          chosen={type === '' ? [] : [type]}
          choose={(value) => setType(value === type ? '' : value)}
        />
        <label class="push">
          Job <Choice value={job} choose={setJob} options={[['', 'all'], ...jobs]} />
        </label>
        {isKnown && (
          <span class="hint">
            {countText(shown.length)} {shown.length === 1 ? 'metric' : 'metrics'}
          </span>
        )}
      </div>
      {prefixes.length > 1 && (
        <div class="bar">
          <Chips
            chips={prefixes.slice(0, 16).map(([value, some]) => ({ value, name: value, count: some.length }))}
            chosen={prefix === '' ? [] : [prefix]}
            choose={(value) => setPrefix(value === prefix ? '' : value)}
          />
        </div>
      )}
      <ul class="metrics">
        {shown.slice(0, cards).map((metric) => (
          <li key={metric.name}>
            <a
              href={`explore?${new URLSearchParams({ metric: metric.name, ...(job !== '' && { filter: matchersText(filters) }) }).toString()}`}
              class="name"
            >
              <MetricName name={metric.name} />
            </a>
            <span class="quiet small">{metric.type}</span>
            <SmallGraph expr={expressionOf(metric, filters)} rangeMs={hourMs} />
            <p class="quiet small">{metric.help}</p>
          </li>
        ))}
      </ul>
      {shown.length > cards && (
        <Button onClick={() => setCards(cards + 4 * cardsStep)}>Show more of {countText(shown.length - cards)}</Button>
      )}
      {isKnown && shown.length === 0 && (
        <p class="empty">
          No metric matches the filter. <Button onClick={() => go('explore')}>Show all</Button>
        </p>
      )}
    </>
  )
}

/** The beginning of the name, which usually names a program or a part of it. */
const prefixOf = (name: string): string => /^[a-zA-Z]+/.exec(name)?.[0] ?? name
