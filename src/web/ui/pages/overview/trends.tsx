// Current values with sparklines of the time range: their query, and the table in which services and machines show
// them.
import type { ComponentChildren } from 'preact'
import type { SeriesData, WireSeries } from '../../../../../protocols/http/prometheus-responses.ts'
import { Button } from '../../design/button.tsx'
import { State, type StateKind } from '../../design/state.tsx'
import { Table } from '../../design/table.tsx'
import { timesOfQuery, type SampledRange } from '../../graphs/sampled-range.ts'
import { useApi } from '../../server/load.ts'
import { countText, shortNumber } from '../../text.ts'
import { combined, tag } from './combined-query.ts'
import styles from './overview-trends.module.css'

/** Further rows of a list have no sparklines, which bounds the samples that the overview reads. */
export const sparklinesMax = 30

/**
 * Runs all expressions as one range query, and returns a function that gives the series of one by its name. After a
 * change of the expressions, the previous result stays until the new one arrives. Without a range, nothing is queried.
 */
export function useTrends(expressions: Readonly<Record<string, string>>, range: SampledRange | undefined) {
  const query = combined(expressions)
  const { answer } = useApi<SeriesData>('api/v1/query_range', {
    liveParameters: { query, ...(range && timesOfQuery(range)) },
    isEnabled: query !== '' && range !== undefined,
  })
  const byName = Map.groupBy(answer?.data.result ?? [], ({ metric }) => metric[tag])
  return (name: string): readonly WireSeries[] => byName.get(name) ?? []
}

/** Rows have a heading and three cells. */
export const TrendTable = ({ columns, children }: { columns: readonly string[]; children: ComponentChildren }) => (
  <Table class={styles.table} columns={columns} children={children} />
)

type TrendProps = Readonly<{
  value: string
  level?: StateKind | undefined
  note?: string | undefined
  children?: ComponentChildren
}>

/** The child is the sparkline. */
export const Trend = ({ value, level = 'good', note, children }: TrendProps) => (
  <span class={styles.trend}>
    <span class={styles.value}>{level === 'good' ? value : <State of={level}>{value}</State>}</span>
    {children} {note && <small title={note}>{note}</small>}
  </span>
)

export const ShowMore = ({ count, show }: { count: number; show: () => void }) =>
  count > 0 && (
    <Button class={styles.more} kind="plain" isSmall onClick={show}>
      Show {countText(count)} more
    </Button>
  )

/** At most three digits, and no exponent. */
export function figureText(value: number): string {
  if (value >= 1000) return shortNumber(value, 3)
  if (value > 0 && value < 0.01) return '<0.01'
  return String(Number(value.toFixed(decimalsFor(value))))
}

function decimalsFor(value: number): number {
  if (value < 1) return 2
  return value < 100 ? 1 : 0
}

export const secondsText = (seconds: number): string =>
  seconds < 1 ? `${figureText(seconds * 1000)} ms` : `${figureText(seconds)} s`
