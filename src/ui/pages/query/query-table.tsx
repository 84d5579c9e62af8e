// Displays results as a table that can be filtered, sorted and downloaded.
import { Download } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import { csvText, download } from '../../browser/download.ts'
import { Button } from '../../design/button.tsx'
import { CommonLabels } from '../../design/labels.tsx'
import { Filter } from '../../design/choices.tsx'
import { matches, commonLabels, seriesText, tellingLabels, type LabelSet } from '../../text.ts'
import { fewRows, LongTable } from '../../design/long-table.tsx'
import { SeriesName } from '../../graphs/series-name.tsx'
import styles from './query-results.module.css'
import { valueText } from './query-value.ts'
import type { WireSeries } from '../../../../protocols/http/prometheus-responses.ts'

/** Names of series, which are formatted on demand: of ten thousand rows, forty are visible. */
const names = new WeakMap<WireSeries, string>()
function nameOf(series: WireSeries): string {
  let name = names.get(series)
  if (name === undefined) names.set(series, (name = seriesText(series.metric)))
  return name
}

export function ResultTable({ series }: { series: readonly WireSeries[] }) {
  const [filter, setFilter] = useState('')
  const [order, setOrder] = useState<'' | 'name' | 'up' | 'down'>('')
  const rows = useMemo(
    () => sorted(filter === '' ? series : series.filter((one) => matches(filter, nameOf(one))), order),
    [series, filter, order],
  )
  const common = useMemo(() => commonOf(series), [series])
  const hidden = new Set(Object.keys(common))
  const first = useMemo(() => (series.length > fewRows ? tellingLabels(series.slice(0, 1000).map(({ metric }) => metric)) : []), [series])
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
      <LongTable
        label="Result"
        rows={rows}
        columns={[
          {
            name: 'Series',
            width: 'minmax(8rem, 1fr)',
            order: order === 'name' ? 'up' : '',
            sort: () => setOrder(order === 'name' ? '' : 'name'),
            show: (one) => (
              <span title={nameOf(one)}>
                <SeriesName labels={one.metric} without={hidden} first={first} />
              </span>
            ),
          },
          {
            name: 'Value',
            width: rows.some(({ value }) => value === undefined) ? 'minmax(5rem, 40%)' : 'min(12.5rem, 35%)',
            isNumber: true,
            order: order === 'name' ? '' : order,
            sort: () => setOrder(order === 'down' ? 'up' : 'down'),
            show: (one) => <code title={valueText(one)}>{valueText(one)}</code>,
          },
        ]}
      />
    </>
  )
}

/** The labels that all rows share, which are displayed once. The metric's name remains in each row. */
function commonOf(series: readonly WireSeries[]): LabelSet {
  const { __name__: _, ...common } = commonLabels(series.map(({ metric }) => metric))
  return common
}

function sorted(rows: readonly WireSeries[], order: '' | 'name' | 'up' | 'down'): readonly WireSeries[] {
  if (order === '') return rows
  if (order === 'name') return rows.toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
  const sign = order === 'up' ? 1 : -1
  return rows.toSorted((a, b) => sign * (numberOf(valueText(a)) - numberOf(valueText(b))))
}
const numberOf = (text: string): number => Number(text.replace('Inf', 'Infinity')) || 0

/** CSV with a column for each label. */
function csvOf(rows: readonly WireSeries[]): string {
  const labels = [...new Set(rows.flatMap(({ metric }) => Object.keys(metric)))].sort()
  return csvText([[...labels, 'value'], ...rows.map((one) => [...labels.map((name) => one.metric[name] ?? ''), valueText(one)])])
}
