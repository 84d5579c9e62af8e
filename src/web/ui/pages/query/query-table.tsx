// Displays results as a table that can be filtered, sorted and downloaded.
import { Download } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import { largest } from '../../../../core/base/extremes.ts'
import { csvText } from '../../../../../protocols/http/csv.ts'
import { download } from '../../browser/download.ts'
import { Button } from '../../design/button.tsx'
import { CommonLabels } from '../../design/labels.tsx'
import { Filter } from '../../design/choices.tsx'
import { matches, commonLabels, seriesText, tellingLabels, type LabelSet } from '../../text.ts'
import { fewRows, LongTable, type Column } from '../../design/long-table.tsx'
import { SeriesName } from '../../graphs/series-name.tsx'
import styles from './query-results.module.css'
import { valueText } from './query-value.ts'
import type { WireSeries } from '../../../../../protocols/http/prometheus-responses.ts'

/** Names of series, which are formatted on demand: of ten thousand rows, forty are visible. */
const cachedNames = new WeakMap<WireSeries, string>()
function nameOf(series: WireSeries): string {
  let name = cachedNames.get(series)
  if (name === undefined) {
    name = seriesText(series.metric)
    cachedNames.set(series, name)
  }
  return name
}

/** Sorts by the whole name, by the value, or by one label. */
type Order = Readonly<{ by: 'series' | 'value' | `label ${string}`; direction: 'up' | 'down' }>

/** Sorting more rows would delay the first view of them. */
const presortedMax = 2_000
/** The room that a column for a label needs, and the room that the rest of the page takes. */
const labelPx = 150
const restPx = 450
/** Only the first series are examined for the order of labels. */
const sampledSeriesMax = 1000
/** The width of a label's column is proportional to its longest text, up to this length, plus some padding. */
const labelCharsMax = 60
const paddingChars = 6

/** @param isOrdered whether the expression determines the order of its series. */
export function ResultTable({ series, isOrdered }: { series: readonly WireSeries[]; isOrdered: boolean }) {
  const [filter, setFilter] = useState('')
  const [chosenOrder, setOrder] = useState<Order | null>(null)
  // Null keeps the order of the response
  const defaultOrder: Order | null =
    isOrdered || series.length > presortedMax ? null : { by: 'series', direction: 'up' }
  const order = chosenOrder ?? defaultOrder
  const rows = useMemo(
    () => sorted(filter === '' ? series : series.filter((row) => matches(filter, nameOf(row))), order),
    [series, filter, chosenOrder],
  )

  const common = useMemo(() => sharedLabels(series), [series])
  const commonNames = new Set(Object.keys(common))
  // The order of labels in the names of a long list: those with the most different values come first
  const labelOrder = useMemo(
    () => (series.length > fewRows ? tellingLabels(series.slice(0, sampledSeriesMax).map(({ metric }) => metric)) : []),
    [series],
  )
  const labels = useMemo(() => labelLengths(series).filter(([name]) => !commonNames.has(name)), [series])
  // The length of the longest value in characters; Infinity if a row has a histogram or a range of samples
  const valueLength = useMemo(() => largest(series.map(({ value }) => value?.[1].length ?? Infinity)), [series])

  /** The sorting fields of a column. The first click sorts in `firstDirection`, and the next one reverses it. */
  const sortable = (
    by: Order['by'],
    firstDirection: Order['direction'] = 'up',
  ): Pick<Column<WireSeries>, 'order' | 'sort'> => ({
    order: order?.by === by ? order.direction : '',
    sort: () => setOrder({ by, direction: order?.by === by ? opposite(order.direction) : firstDirection }),
  })
  const labelColumn = ([name, length]: (typeof labels)[number]): Column<WireSeries> => ({
    name: name === '__name__' ? 'Metric' : name,
    width: `minmax(0, ${Math.min(labelCharsMax, Math.max(length, name.length)) + paddingChars}fr)`,
    ...sortable(`label ${name}`),
    show: (row) => <code title={nameOf(row)}>{labelOf(row, name)}</code>,
  })
  const seriesColumn: Column<WireSeries> = {
    name: 'Series',
    width: 'minmax(8rem, 1fr)',
    ...sortable('series'),
    show: (row) => (
      <span title={nameOf(row)}>
        <SeriesName labels={row.metric} without={commonNames} first={labelOrder} />
      </span>
    ),
  }
  const valueColumn: Column<WireSeries> = {
    name: 'Value',
    // A character is about half a rem wide
    width: valueLength === Infinity ? 'minmax(5rem, 40%)' : `min(${Math.max(3.5, valueLength / 2)}rem, 45%)`,
    isNumber: true,
    ...sortable('value', 'down'),
    show: (row) => <code title={valueText(row)}>{valueText(row)}</code>,
  }
  const doLabelsFit = labels.length * labelPx + restPx <= innerWidth
  const hasLabelColumns = series.length > 1 && labels.length > 0 && doLabelsFit
  const nameColumns = hasLabelColumns ? labels.map(labelColumn) : [seriesColumn]

  return (
    <>
      <div class={styles.tools}>
        <Filter value={filter} set={setFilter} what="series" />
        {filter !== '' && (
          <span class="hint">
            {rows.length} of {series.length}
          </span>
        )}
        <Button
          class="push"
          kind="plain"
          isSmall
          icon={Download}
          title="Download as CSV"
          onClick={() => download(csvOf(rows), 'text/csv', 'query.csv')}
        >
          CSV
        </Button>
        <Button
          kind="plain"
          isSmall
          icon={Download}
          title="Download as JSON"
          onClick={() => download(JSON.stringify(rows, null, 1), 'application/json', 'query.json')}
        >
          JSON
        </Button>
      </div>
      <CommonLabels labels={common} />
      <LongTable label="Result" rows={rows} columns={[...nameColumns, valueColumn]} />
    </>
  )
}

const opposite = (direction: Order['direction']): Order['direction'] => (direction === 'up' ? 'down' : 'up')

/** The labels that all rows share, which are displayed once. The metric's name remains in each row. */
function sharedLabels(series: readonly WireSeries[]): LabelSet {
  const { __name__: _, ...common } = commonLabels(series.map(({ metric }) => metric))
  return common
}

/** The name of each label and the length of its longest value, the metric's name first. */
function labelLengths(series: readonly WireSeries[]): (readonly [name: string, length: number])[] {
  const lengths = new Map<string, number>()
  for (const { metric } of series)
    for (const name in metric) lengths.set(name, Math.max(lengths.get(name) ?? 0, metric[name]!.length))

  const rank = (name: string): number => (name === '__name__' ? 0 : 1)
  return [...lengths].sort(([a], [b]) => rank(a) - rank(b) || compareTexts(a, b))
}

const labelOf = ({ metric }: WireSeries, name: string): string => (Object.hasOwn(metric, name) ? metric[name]! : '')

/** The function that gives the text by which a row is sorted. */
function sortTextGetter(by: Order['by']): (series: WireSeries) => string {
  if (by === 'series') return nameOf
  if (by === 'value') return valueText
  const labelName = by.slice('label '.length)
  return (series) => labelOf(series, labelName)
}

function sorted(rows: readonly WireSeries[], order: Order | null): readonly WireSeries[] {
  if (order === null) return rows
  const { by, direction } = order
  const textOf = sortTextGetter(by)
  const sign = direction === 'up' ? 1 : -1
  return rows.toSorted((a, b) => sign * compareTexts(textOf(a), textOf(b)))
}

/** Numbers, such as the values of `le`, are compared as numbers. */
function compareTexts(a: string, b: string): number {
  if (a === b) return 0
  return numberOf(a) - numberOf(b) || (a < b ? -1 : 1)
}

/** 0 for a text that is not a number. */
const numberOf = (text: string): number => Number(text.replace('Inf', 'Infinity')) || 0

/** CSV with a column for each label. */
function csvOf(rows: readonly WireSeries[]): string {
  const labels = [...new Set(rows.flatMap(({ metric }) => Object.keys(metric)))].sort()
  return csvText([
    [...labels, 'value'],
    ...rows.map((row) => [...labels.map((name) => row.metric[name] ?? ''), valueText(row)]),
  ])
}
