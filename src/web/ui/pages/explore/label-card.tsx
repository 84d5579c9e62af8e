// One label of a metric: a graph with a line for each of its most frequent values, and these values as its legend.
import { Split } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import type { Metric } from '../../../../../protocols/http/metric-types.ts'
import type { SeriesData } from '../../../../../protocols/http/prometheus-responses.ts'
import { escapedRegex, type Matcher } from '../../alerts/matchers.ts'
import { useInView } from '../../dashboard/in-view.ts'
import { Button } from '../../design/button.tsx'
import { columnsOf } from '../../graphs/columns.ts'
import { colorOf } from '../../graphs/line-colors.ts'
import { timesOfQuery, type SampledRange } from '../../graphs/sampled-range.ts'
import { useUnit } from '../../graphs/use-unit.ts'
import { useLaterIf } from '../../navigation/later.ts'
import { expressionOf, selectorOf } from '../../queries/metrics.ts'
import { callApi, gapsIn } from '../../server/api.ts'
import { useApi, useGaps, useLoad } from '../../server/load.ts'
import { countText, type LabelSet } from '../../text.ts'
import styles from './explore-metric.module.css'

type Vector = Readonly<{
  result: readonly Readonly<{ metric: LabelSet; value: readonly [time: number, value: string] }>[]
}>

const valuesMax = 8
const countedValuesMax = 1000
const valueLengthMax = 200
const graphHeightPx = 160

type Props = Readonly<{
  name: string
  metric: Metric
  filters: readonly Matcher[]
  quantile: number | undefined
  range: SampledRange
  /** The time at which series are counted; null for now. */
  endMs: number | null
  /** Whether the page's main graph is grouped by this label. */
  isGroupedBy: boolean
  toggleGrouping: () => void
  filterByValue: (name: string, value: string) => void
}>

export function LabelCard({
  name,
  metric,
  filters,
  quantile,
  range,
  endMs,
  isGroupedBy,
  toggleGrouping,
  filterByValue,
}: Props) {
  const quotedName = /^[a-zA-Z_]\w*$/.test(name) ? name : JSON.stringify(name)
  const { answer } = useApi<Vector>('api/v1/query', {
    parameters: {
      query: `sort_desc(count by (${quotedName}) (${selectorOf(metric, filters)}))`,
      limit: String(countedValuesMax),
      time: endMs === null ? [] : String(endMs / 1000),
    },
  })
  // The query above finds only the series at the end of the range. The index also has those that have ended before
  const inRange = useApi<readonly string[]>(`api/v1/label/${encodeURIComponent(name)}/values`, {
    parameters: {
      'match[]': selectorOf(metric, filters),
      start: String(range.startMs / 1000),
      end: String(range.endMs / 1000),
      limit: String(countedValuesMax),
    },
  })
  const [hoveredIndex, setHoveredIndex] = useState<number | null>(null)

  // For each value of the label, the number of series that have it at the end of the range
  const seriesCounts = new Map(answer?.data.result.map(({ metric, value }) => [metric[name] ?? '', Number(value[1])]))
  if (answer !== null)
    for (const value of inRange.answer?.data ?? []) seriesCounts.set(value, seriesCounts.get(value) ?? 0)
  const values = [...seriesCounts.keys()].slice(0, valuesMax)
  // A matcher for the listed values, so that the graph's query reads no others
  const listedValuesMatcher = { name, value: values.map(escapedRegex).join('|'), isRegex: true, isEqual: true }
  const graphFilters = seriesCounts.size > valuesMax ? [...filters, listedValuesMatcher] : filters
  const expr = expressionOf(metric, graphFilters, name, quantile)
  const hasGraph = seriesCounts.size > 1
  return (
    <section class={styles.card}>
      <header>
        <h2 class="name">{name}</h2>
        <span class="quiet small">
          {answer !== null && `${countText(seriesCounts.size)} ${seriesCounts.size === 1 ? 'value' : 'values'}`}
        </span>
        {hasGraph && (
          <Button
            class="push"
            isSmall
            icon={Split}
            aria-pressed={isGroupedBy}
            aria-label={`Group by ${name}`}
            onClick={toggleGrouping}
          >
            Group by
          </Button>
        )}
      </header>
      {hasGraph && <LabelGraph name={name} values={values} expr={expr} range={range} hoveredIndex={hoveredIndex} />}
      <div class={styles.values}>
        {values.map((value, i) => (
          <Button
            key={value}
            kind="plain"
            isSmall
            class={styles.value}
            title="Filter by this value"
            onClick={() => filterByValue(name, value)}
            onMouseEnter={() => setHoveredIndex(i)}
            onMouseLeave={() => setHoveredIndex(null)}
          >
            {hasGraph && <i style={{ background: colorOf(i) }} />}
            <span>{valueName(value)}</span> <small>({seriesText(seriesCounts.get(value)!)})</small>
          </Button>
        ))}
      </div>
      {seriesCounts.size > valuesMax && (
        <p class="quiet small">{countText(seriesCounts.size - valuesMax)} more: group by this label to see them.</p>
      )}
    </section>
  )
}

const seriesText = (count: number): string => (count === 0 ? 'ended' : `${countText(count)} series`)
const valueName = (value: string): string => value.slice(0, valueLengthMax) || '(none)'

type GraphProps = Readonly<{
  name: string
  values: readonly string[]
  expr: string
  range: SampledRange
  /** The index of the value that is under the pointer in the legend. */
  hoveredIndex: number | null
}>

/** A graph with a line for each value. It sends its query only when it comes into view. */
function LabelGraph({ name, values, expr, range, hoveredIndex }: GraphProps) {
  const { place, isInView } = useInView()
  const { startMs, endMs, stepMs, zoom } = range
  const parameters = { query: expr, ...timesOfQuery(range) }
  const load = (signal: AbortSignal) => callApi<SeriesData>('api/v1/query_range', parameters, signal)
  const { answer } = useLoad(JSON.stringify(parameters), load, { isPaused: !isInView })
  // Shows the server's warnings about missing data in the page's notice
  useGaps(useMemo(() => gapsIn(answer?.warnings ?? []), [answer]))
  const Plot = useLaterIf(isInView, async () => (await import('../../graphs/plot.tsx')).Plot)
  const unit = useUnit(answer === null ? [] : [expr])
  const data = useMemo(() => {
    const byValue = new Map(answer?.data.result.map((series) => [series.metric[name] ?? '', series.values]))
    return columnsOf(
      values.map((value) => byValue.get(value) ?? []),
      startMs,
      endMs,
      stepMs,
    )
  }, [answer, JSON.stringify(values)])
  return (
    <figure ref={place} style={{ minHeight: `${graphHeightPx}px` }}>
      {Plot !== null && answer !== null && (
        <Plot
          {...{ data, startMs, endMs, zoom, unit }}
          heightPx={graphHeightPx}
          names={values.map(valueName)}
          named={hoveredIndex}
          label={`Graph by ${name}`}
        />
      )}
    </figure>
  )
}
