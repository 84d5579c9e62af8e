// One metric of /explore: its graph, and a graph for each label. A click groups by a label, or selects a value.
import { SquareCode, X } from 'lucide'
import { useMemo } from 'preact/hooks'
import type { Metric } from '../../../../../protocols/http/metric-types.ts'
import { useParameter } from '../../navigation/address.ts'
import { useApi } from '../../server/load.ts'
import { matchersText, readMatchers, type Matcher } from '../../alerts/matchers.ts'
import { expressionOf, selectorOf } from '../../queries/metrics.ts'
import { Button, LinkButton } from '../../design/button.tsx'
import { Segments } from '../../design/choices.tsx'
import { Icon } from '../../design/icon.tsx'
import { Long, MetricName } from '../../design/labels.tsx'
import { PageHeader } from '../../design/page-header.tsx'
import { Problem } from '../../design/notice.tsx'
import { queryLink } from '../../text.ts'
import { stepOf } from '../../graphs/resolution.ts'
import { useQueries } from '../query/query-answers.ts'
import { Results } from '../query/query-results.tsx'
import { Previous } from '../../parts/load-boundary.tsx'
import { useSampledRange } from '../../graphs/sampled-range.ts'
import { formOf } from '../../server/api.ts'
import { TimePicker, type RangeProps } from '../../time/time-picker.tsx'
import { durationOf, inputTime } from '../../time/times.ts'
import styles from './explore-metric.module.css'
import { LabelCard } from './label-card.tsx'

const quantiles: Readonly<Record<string, number>> = { p50: 0.5, p90: 0.9, p99: 0.99 }
const defaultQuantile = 'p90'
const labelsMax = 24
/** The name of the one line that all series are aggregated to. A histogram's line is named after its quantile. */
const lineNames = { counter: 'Total', gauge: 'Average', summary: 'Mean', unknown: 'Average' }

export function OneMetric({ metric, range, set }: RangeProps & Readonly<{ metric: Metric }>) {
  const [groupBy, setGroupBy] = useParameter('by')
  const [filter, setFilter] = useParameter('filter')
  const filters = useMemo(() => readMatchers(filter) ?? [], [filter])
  const [quantile, setQuantile] = useParameter('quantile', defaultQuantile)
  const expr = expressionOf(metric, filters, groupBy, quantiles[quantile])

  // The range in ms, with the steps of the small graphs
  const sampled = useSampledRange(range, set)
  const rangeMs = sampled.endMs - sampled.startMs
  // Null makes each request use the current time
  const endMs = range.to === 'now' ? null : sampled.endMs
  const stepMs = stepOf({ density: 'medium' }, rangeMs)
  const queries = useQueries({ exprs: [expr], isRange: true, rangeMs, endMs, stepMs, compareMs: 0 })

  const quantileName = quantile in quantiles ? quantile : defaultQuantile
  const lineName = metric.type === 'histogram' ? quantileName : lineNames[metric.type]
  // Without grouping, the only line has no labels, so it gets a name for the legend
  const answers = useMemo(
    () =>
      queries.answers.map((answer) =>
        groupBy === '' && answer.expr === expr
          ? { ...answer, series: answer.series.map((series) => ({ ...series, metric: { __name__: lineName } })) }
          : answer,
      ),
    [queries.answers],
  )

  // The same range, as parameters of the query page. An empty list omits its parameter
  const rangeParameters = formOf({
    'g0.range_input': durationOf(Math.round(rangeMs / 1000) * 1000),
    'g0.end_input': endMs === null ? [] : inputTime(endMs),
  })

  const labels = useApi<readonly string[]>('api/v1/labels', { parameters: { 'match[]': selectorOf(metric, filters) } })
  const labelNames = (labels.answer?.data ?? []).filter((name) => name !== '__name__' && name !== 'le')

  /** Filters by this value, in place of any other filter for the label. */
  const filterByValue = (name: string, value: string): void => {
    const otherFilters = filters.filter((matcher) => matcher.name !== name)
    setFilter(matchersText([...otherFilters, { name, value, isRegex: false, isEqual: true }]))
  }
  const removeFilter = (removed: Matcher): void =>
    setFilter(matchersText(filters.filter((matcher) => matcher !== removed)))

  return (
    <>
      <PageHeader
        title={<MetricName name={metric.name} />}
        parent={{ link: 'explore', name: 'All metrics' }}
        aside={<span class={styles.type}>{metric.type}</span>}
        about={metric.help}
      >
        <TimePicker range={range} set={set} />
      </PageHeader>
      <section class="box">
        <div class={styles.expression} data-undimmed>
          <code>
            <Long text={expr} />
          </code>
          {metric.type === 'histogram' && (
            <Segments
              label="Quantile"
              value={quantile}
              choose={setQuantile}
              options={Object.keys(quantiles).map((name) => [name, name])}
            />
          )}
          <LinkButton icon={SquareCode} href={`${queryLink(expr)}&${rangeParameters.toString()}`}>
            Open in Query
          </LinkButton>
        </div>
        {(filters.length > 0 || groupBy !== '') && (
          <div class="bar" data-undimmed>
            {filters.map((matcher) => (
              <Removable
                key={matcher.name}
                title="Remove this filter"
                text={matchersText([matcher])}
                remove={() => removeFilter(matcher)}
              />
            ))}
            {groupBy !== '' && (
              <Removable title="Remove this grouping" text={`Grouped by ${groupBy}`} remove={() => setGroupBy('')} />
            )}
          </div>
        )}
        {queries.problems.map((text) => (
          <Problem key={text} text={text} />
        ))}
        {queries.isRunning && queries.answers.length === 0 && <Problem text="" waits />}
        {queries.isPrevious && <Previous what="results" />}
        <Results isRange answers={answers} isStacked={false} showsExemplars={false} zoom={sampled.zoom} />
      </section>
      <section class={styles.labels} aria-label="Labels">
        {labelNames.slice(0, labelsMax).map((name) => (
          <LabelCard
            key={name}
            name={name}
            metric={metric}
            filters={filters}
            quantile={quantiles[quantile]}
            range={sampled}
            endMs={endMs}
            isGroupedBy={groupBy === name}
            toggleGrouping={() => setGroupBy(groupBy === name ? '' : name)}
            filterByValue={filterByValue}
          />
        ))}
      </section>
    </>
  )
}

const Removable = ({ title, text, remove }: Readonly<{ title: string; text: string; remove: () => void }>) => (
  <Button class={styles.removable} isSmall title={title} onClick={remove}>
    <span>{text}</span> <Icon of={X} />
  </Button>
)
