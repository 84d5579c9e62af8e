// /tsdb-status: the metrics and labels with the most series and memory.
import type { TsdbStatusData } from '../../../protocols/http/prometheus-responses.ts'
import { takesOrders, useFlags } from '../flags.ts'
import { useLater } from '../later.ts'
import { useApi } from '../load.ts'
import { Problem } from '../parts/elements.tsx'
import { Rows } from '../parts/rows.tsx'
import { bytesText, countText, timeText } from '../text.ts'

const lists = [
  ['seriesCountByMetricName', 'Metrics with the most series'],
  ['labelValueCountByLabelName', 'Labels with the most values'],
  ['seriesCountByLabelValuePair', 'Label values with the most series'],
  ['memoryInBytesByLabelName', 'Labels that take the most memory'],
] as const

export default function TsdbPage() {
  const { answer, problem } = useApi<TsdbStatusData>('api/v1/status/tsdb', { limit: '20' })
  const head = answer?.data.headStats
  const Deleting = useLater(takesOrders(useFlags()), async () => (await import('./parts/delete-samples.tsx')).DeleteSamples)
  return (
    <>
      <h1>Storage</h1>
      <Problem text={problem} waits={answer === null} />
      {head !== undefined && (
        <p>
          <b>{countText(head.numSeries)}</b> active series with {countText(head.numLabelPairs)} different labels.{' '}
          {head.maxTime > 0 && `In memory from ${timeText(head.minTime)} on.`}
        </p>
      )}
      <div class="columns two">
        {answer !== null &&
          lists
            .filter(([name]) => answer.data[name].length > 0)
            .map(([name, title]) => (
              <section key={name}>
                <h2>{title}</h2>
                <Rows
                  rows={answer.data[name].map((count) => [
                    count.name,
                    name === 'memoryInBytesByLabelName' ? bytesText(count.value) : count.value,
                  ])}
                />
              </section>
            ))}
      </div>
      {Deleting !== null && <Deleting />}
    </>
  )
}
