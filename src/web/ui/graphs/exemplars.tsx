// Shows exemplars: single events that belong to samples, such as the trace of a slow request.
import type { ExemplarsData } from '../../../../protocols/http/prometheus-responses.ts'
import type { Answered } from '../pages/query/query-answers.ts'
import { storesExemplars, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { commonLabels, seriesText, timeText } from '../text.ts'
import { CommonLabels } from '../design/labels.tsx'
import { LongTable } from '../design/long-table.tsx'
import { SeriesName } from './series-name.tsx'
import { columnFormat, noUnit } from './values.ts'

const withoutBraces = (selector: string): string => selector.replace(/^\{|\}$/g, '')

/** A table of the exemplars for the expression and time range of a query's result. */
export function Exemplars({ answer: { expr, startMs, endMs } }: { answer: Answered }) {
  const { answer } = useApi<ExemplarsData>('api/v1/query_exemplars', {
    parameters: {
      query: expr,
      start: String(startMs / 1000),
      end: String(endMs / 1000),
    },
  })
  const isStorageOn = storesExemplars(useFlags())
  const rows = (answer?.data ?? [])
    .flatMap(({ seriesLabels, exemplars }) => exemplars.map((exemplar) => ({ ...exemplar, seriesLabels })))
    .sort((a, b) => Number(b.value) - Number(a.value))

  // Labels that all series share are shown once, above the table
  const { __name__: _metricName, ...common } = commonLabels(rows.map(({ seriesLabels }) => seriesLabels))
  const commonLabelNames = new Set(Object.keys(common))

  // Gives all values the same number of decimals
  const values = rows.map(({ value }) => Number(value))
  const format = columnFormat(values, noUnit)

  return (
    <>
      <h2>Exemplars</h2>
      {answer !== null && rows.length === 0 && (
        <p class="hint">
          These series have no exemplars.{' '}
          {!isStorageOn && 'Start the server with --enable-feature=exemplar-storage to store them.'}
        </p>
      )}
      <CommonLabels labels={common} />
      {rows.length > 0 && (
        <LongTable
          label="Exemplars, the largest first"
          rows={rows}
          columns={[
            { name: 'Time', width: 'min(10rem, 28%)', show: ({ timestamp }) => timeText(timestamp * 1000) },
            {
              name: 'Labels',
              width: 'minmax(0, 1fr)',
              show: ({ labels }) => <code>{withoutBraces(seriesText(labels))}</code>,
            },
            {
              name: 'Series',
              width: 'minmax(0, 1fr)',
              isExtra: true,
              show: ({ seriesLabels }) => (
                <span title={seriesText(seriesLabels)}>
                  <SeriesName labels={seriesLabels} without={commonLabelNames} first={[]} />
                </span>
              ),
            },
            { name: 'Value', width: '4rem', isNumber: true, order: 'down', show: ({ value }) => format(Number(value)) },
          ]}
        />
      )}
    </>
  )
}
