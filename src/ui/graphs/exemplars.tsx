// Shows exemplars: single events that belong to samples, such as the trace of a slow request.
import type { Answered } from '../pages/query/query-answers.ts'
import { useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { seriesText, shortNumber, timeText, type LabelSet } from '../text.ts'
import { LongTable } from '../design/long-table.tsx'

type Found = readonly Readonly<{
  seriesLabels: LabelSet
  exemplars: readonly Readonly<{ labels: LabelSet; value: string; timestamp: number }>[]
}>[]

export function Exemplars({ answer: { expr, startMs, endMs } }: { answer: Answered }) {
  const { answer } = useApi<Found>('api/v1/query_exemplars', {
    query: expr,
    start: String(startMs / 1000),
    end: String(endMs / 1000),
  })
  const keeps = useFlags()?.['enable-feature']?.split(',').includes('exemplar-storage') ?? false
  const rows = (answer?.data ?? [])
    .flatMap(({ seriesLabels, exemplars }) => exemplars.map((one) => ({ ...one, series: seriesText(seriesLabels) })))
    .sort((a, b) => Number(b.value) - Number(a.value))
  return (
    <>
      <h2>Exemplars</h2>
      {answer !== null && rows.length === 0 && (
        <p class="hint">
          These series have no exemplars. {!keeps && 'Start the server with --enable-feature=exemplar-storage to store them.'}
        </p>
      )}
      {rows.length > 0 && (
        <LongTable
          label="Exemplars, the largest first"
          rows={rows}
          columns={[
            { name: 'Time', width: '10rem', show: ({ timestamp }) => timeText(timestamp * 1000) },
            { name: 'Value', width: '5rem', isNumber: true, show: ({ value }) => shortNumber(Number(value)) },
            { name: 'Labels', width: 'minmax(8rem, 1fr)', show: ({ labels }) => <code>{seriesText(labels).replace(/^\{|\}$/g, '')}</code> },
            { name: 'Series', width: 'minmax(8rem, 1fr)', show: ({ series }) => <code title={series}>{series}</code> },
          ]}
        />
      )}
    </>
  )
}
