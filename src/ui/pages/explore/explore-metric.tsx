// One metric of /explore: its graph, and all labels with their values. A click groups by a label, or selects a value.
import { useMemo } from 'preact/hooks'
import type { Metric } from '../../../../protocols/http/metric-types.ts'
import { go, useAddress, useParameter } from '../../navigation/address.ts'
import { useApi } from '../../server/load.ts'
import { matchersText, readMatchers, type Matcher } from '../../alerts/matchers.ts'
import { expressionOf, selectorOf } from '../../queries/metrics.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import { queryLink, type LabelSet } from '../../text.ts'
import { stepOf } from '../../graphs/resolution.ts'
import { useQueries } from '../query/query-answers.ts'
import { Results } from '../query/query-results.tsx'
import { Previous } from '../../parts/load-boundary.tsx'

type Vector = Readonly<{ result: readonly Readonly<{ metric: LabelSet; value: readonly [number, string] }>[] }>

const quantiles: Readonly<Record<string, number>> = { p50: 0.5, p90: 0.9, p99: 0.99 }
const labelsMax = 24
const valuesMax = 8

export function OneMetric({ metric }: { metric: Metric }) {
  const { parameters } = useAddress()
  const [by, setBy] = useParameter('by')
  const [filter, setFilter] = useParameter('filter')
  const [range, setRange] = useParameter('range', '1h')
  const filters = useMemo(() => readMatchers(filter) ?? [], [filter])
  const [quantile, setQuantile] = useParameter('quantile', 'p90')
  const expr = expressionOf(metric, filters, by, quantiles[quantile])
  const rangeMs = { '6h': 21_600_000, '1d': 86_400_000, '1w': 604_800_000 }[range] ?? 3_600_000
  const stepMs = stepOf({ density: 'medium' }, rangeMs)
  const queries = useQueries({ exprs: [expr], isRange: true, rangeMs, endMs: null, stepMs, compareMs: 0 }, false)
  const labels = useApi<readonly string[]>('api/v1/labels', { 'match[]': selectorOf(metric, filters) })
  const names = (labels.answer?.data ?? []).filter((name) => name !== '__name__' && name !== 'le')
  const keep = (name: string, value: string): void =>
    setFilter(matchersText([...filters.filter((one) => one.name !== name), { name, value, isRegex: false, isEqual: true }]))
  const release = (gone: Matcher): void => setFilter(matchersText(filters.filter((one) => one !== gone)))
  return (
    <>
      <div class="bar">
        <a href="explore">‹ All metrics</a>
        <h1 class="name">{metric.name}</h1>
        <span class="quiet">{metric.type}</span>
      </div>
      <p>{metric.help}</p>
      <section class="panel">
        <div class="bar">
          <code class="name">{expr}</code>
          <a class="button push" href={queryLink(expr)}>
            Open as a query
          </a>
        </div>
        <div class="bar">
          <span class="tabs" role="group" aria-label="Range">
            {['1h', '6h', '1d', '1w'].map((one) => (
              <Button key={one} aria-pressed={range === one} onClick={() => setRange(one)}>
                {one}
              </Button>
            ))}
          </span>
          {metric.type === 'histogram' && (
            <span class="tabs" role="group" aria-label="Quantile">
              {Object.keys(quantiles).map((one) => (
                <Button key={one} aria-pressed={quantile === one} onClick={() => setQuantile(one)}>
                  {one}
                </Button>
              ))}
            </span>
          )}
          {filters.map((one) => (
            <Button key={one.name} title="Remove this filter" onClick={() => release(one)}>
              {matchersText([one])} ×
            </Button>
          ))}
          {by !== '' && (
            <Button title="Remove this grouping" onClick={() => setBy('')}>
              by {by} ×
            </Button>
          )}
        </div>
        {queries.problems.map((text) => (
          <Problem key={text} text={text} />
        ))}
        {queries.isRunning && queries.answers.length === 0 && <Problem text="" waits />}
        {queries.isPrevious && <Previous what="results" />}
        <Results isRange answers={queries.answers} isStacked={false} showsExemplars={false} zoom={() => go('explore', parameters)} />
      </section>
      {names.length > 0 && <h2>Labels</h2>}
      <div class="columns">
        {names.slice(0, labelsMax).map((name) => (
          <LabelValues
            key={name}
            name={name}
            metric={metric}
            filters={filters}
            isSplit={by === name}
            split={() => setBy(by === name ? '' : name)}
            keep={keep}
          />
        ))}
      </div>
    </>
  )
}

type ValuesProps = Readonly<{
  name: string
  metric: Metric
  filters: readonly Matcher[]
  isSplit: boolean
  split: () => void
  keep: (name: string, value: string) => void
}>

function LabelValues({ name, metric, filters, isSplit, split, keep }: ValuesProps) {
  const label = /^[a-zA-Z_]\w*$/.test(name) ? name : JSON.stringify(name)
  const { answer } = useApi<Vector>('api/v1/query', {
    query: `sort_desc(count by (${label}) (${selectorOf(metric, filters)}))`,
    limit: '1000',
  })
  const values = answer?.data.result ?? []
  return (
    <section class="box values">
      <div class="bar">
        <b class="name">{name}</b>
        <span class="quiet">{answer !== null && `${values.length} ${values.length === 1 ? 'value' : 'values'}`}</span>
        {values.length > 1 && (
          <Button class="push" aria-pressed={isSplit} onClick={split}>
            Split
          </Button>
        )}
      </div>
      {values.slice(0, valuesMax).map(({ metric: own, value }) => (
        <Button key={own[name]} class="value" title="Filter by this value" onClick={() => keep(name, own[name] ?? '')}>
          <span class="name">{own[name]?.slice(0, 200) ?? '(none)'}</span> <span class="quiet">{value[1]} series</span>
        </Button>
      ))}
      {values.length > valuesMax && <p class="quiet small">{values.length - valuesMax} more</p>}
    </section>
  )
}
