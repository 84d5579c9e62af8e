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
import { durationOf } from '../../time/times.ts'
import styles from './explore-metric.module.css'
import { LabelCard } from './label-card.tsx'

const quantiles: Readonly<Record<string, number>> = { p50: 0.5, p90: 0.9, p99: 0.99 }
const labelsMax = 24
/** The name of the one line that all series are aggregated to. A histogram's line is named after its quantile. */
const lineNames = { counter: 'Total', gauge: 'Average', summary: 'Mean', unknown: 'Average' }

export function OneMetric({ metric, range, set }: RangeProps & Readonly<{ metric: Metric }>) {
  const [by, setBy] = useParameter('by')
  const [filter, setFilter] = useParameter('filter')
  const filters = useMemo(() => readMatchers(filter) ?? [], [filter])
  const [quantile, setQuantile] = useParameter('quantile', 'p90')
  const expr = expressionOf(metric, filters, by, quantiles[quantile])
  // The range in ms, with the steps of the small graphs
  const sampled = useSampledRange(range, set)
  const rangeMs = sampled.endMs - sampled.startMs
  // Null makes each request use the current time
  const endMs = range.to === 'now' ? null : sampled.endMs
  const stepMs = stepOf({ density: 'medium' }, rangeMs)
  const queries = useQueries({ exprs: [expr], isRange: true, rangeMs, endMs, stepMs, compareMs: 0 })
  const lineName = metric.type === 'histogram' ? (quantile in quantiles ? quantile : 'p90') : lineNames[metric.type]
  const answers = useMemo(
    () =>
      queries.answers.map((answer) =>
        by === '' && answer.expr === expr
          ? { ...answer, series: answer.series.map((one) => ({ ...one, metric: { __name__: lineName } })) }
          : answer,
      ),
    [queries.answers],
  )
  const times = formOf({
    'g0.range_input': durationOf(Math.round(rangeMs / 1000) * 1000),
    'g0.end_input': endMs === null ? [] : new Date(endMs).toISOString().slice(0, 19).replace('T', ' '),
  })
  const labels = useApi<readonly string[]>('api/v1/labels', { parameters: { 'match[]': selectorOf(metric, filters) } })
  const names = (labels.answer?.data ?? []).filter((name) => name !== '__name__' && name !== 'le')
  /** Filters by this value, in place of any other filter for the label. */
  const keep = (name: string, value: string): void =>
    setFilter(
      matchersText([...filters.filter((one) => one.name !== name), { name, value, isRegex: false, isEqual: true }]),
    )
  /** Removes a filter. */
  const release = (gone: Matcher): void => setFilter(matchersText(filters.filter((one) => one !== gone)))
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
              options={Object.keys(quantiles).map((one) => [one, one])}
            />
          )}
          <LinkButton icon={SquareCode} href={`${queryLink(expr)}&${times.toString()}`}>
            Open in Query
          </LinkButton>
        </div>
        {(filters.length > 0 || by !== '') && (
          <div class="bar" data-undimmed>
            {filters.map((one) => (
              <Removable
                key={one.name}
                title="Remove this filter"
                text={matchersText([one])}
                remove={() => release(one)}
              />
            ))}
            {by !== '' && <Removable title="Remove this grouping" text={`Grouped by ${by}`} remove={() => setBy('')} />}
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
        {names.slice(0, labelsMax).map((name) => (
          <LabelCard
            key={name}
            name={name}
            metric={metric}
            filters={filters}
            quantile={quantiles[quantile]}
            range={sampled}
            endMs={endMs}
            isSplit={by === name}
            split={() => setBy(by === name ? '' : name)}
            keep={keep}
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
