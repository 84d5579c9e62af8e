// The table of services on the overview. A server without metrics about requests shows nothing.
//
// A service is a job that counts the requests which it serves. `combined` joins named expressions into one query, whose
// result has their names in the label `tag`.
import { useMemo, useState } from 'preact/hooks'
import type { SeriesData } from '../../../../../protocols/http/prometheus-responses.ts'
import type { SampledRange } from '../../graphs/sampled-range.ts'
import { Sparkline } from '../../graphs/sparkline.tsx'
import { WithoutRows } from '../../parts/without-rows.tsx'
import { formOf } from '../../server/api.ts'
import { useNow } from '../../server/clock.ts'
import { isReliable, useApi, useApiState } from '../../server/load.ts'
import { combined, tag } from './combined-query.ts'
import { OverviewSection } from './section.tsx'
import { namesSelector, servicesOf, servicesQuery, sourcesOf, type Service } from './service-rows.ts'
import { figureText, secondsText, ShowMore, sparklinesMax, Trend, TrendTable, useTrends } from './trends.tsx'

const firstRows = 5
const everyMs = 30_000
const rateText = (perSecond: number): string => `${figureText(perSecond)}/s`
const shareText = (share: number): string => `${figureText(share * 100)}%`

export function Services({ range }: { range: SampledRange }) {
  // Only metrics with samples in the last ten minutes count
  const start = String(Math.floor(useNow(60_000) / 1000) - 600)
  const names = useApiState<readonly string[]>('api/v1/label/__name__/values', {
    parameters: { 'match[]': namesSelector },
    liveParameters: {
      start,
    },
  })
  // The metrics among these that count requests
  const sources = useMemo(() => sourcesOf(names.answer?.data ?? []), [names.answer])
  const rates = useApiState<SeriesData>('api/v1/query', {
    parameters: { query: servicesQuery(sources) },
    everyMs,
    isEnabled: sources.length > 0,
  })
  const all = useMemo(() => servicesOf(sources, rates.answer?.data.result ?? []), [sources, rates.answer])
  const [rowsMax, setRowsMax] = useState(firstRows)
  if (all.length === 0) return <WithoutRows title="Services" loaded={isReliable(names) ? rates : names} />
  return (
    <OverviewSection title="Services" aside="5-minute rates" of={[names, rates]}>
      <ServiceTable services={all.slice(0, rowsMax)} range={range} />
      <ShowMore count={all.length - rowsMax} show={() => setRowsMax(Infinity)} />
    </OverviewSection>
  )
}

function ServiceTable({ services, range }: { services: readonly Service[]; range: SampledRange }) {
  const expressions = services
    .slice(0, sparklinesMax)
    .flatMap(({ job, expressions: own }) =>
      Object.entries(own).map(([name, expr]) => [`${name} ${job}`, expr] as const),
    )
    .sort(([a], [b]) => a.localeCompare(b))
  const trends = useTrends(Object.fromEntries(expressions), range)
  const query = combined(Object.fromEntries(expressions.filter(([name]) => name.startsWith('latency'))))
  const latencies =
    useApi<SeriesData>('api/v1/query', { liveParameters: { query }, everyMs, isEnabled: query !== '' }).answer?.data
      .result ?? []
  return (
    <TrendTable columns={['Job', 'Requests', 'Errors', 'Latency, p90']}>
      {services.map(({ job, metric, perSecond, errorShare, level }) => {
        const seconds = Number(latencies.find((one) => one.metric[tag] === `latency ${job}`)?.value?.[1])
        const line = (
          name: string,
          text: (value: number) => string,
          more: Readonly<{ high?: number; level?: Service['level'] }> = {},
        ) =>
          trends(`${name} ${job}`).map(({ values = [] }) => (
            <Sparkline points={values} range={range} text={text} {...more} />
          ))
        return (
          <tr key={job}>
            <th scope="row">
              <a href={`dashboard?${formOf({ uid: `job:${job}` }).toString()}`} title={`From ${metric}`}>
                {job}
              </a>
            </th>
            <td>
              <Trend value={rateText(perSecond)}>{line('rate', rateText)}</Trend>
            </td>
            <td>
              <Trend value={errorShare === null ? '–' : shareText(errorShare)} level={level}>
                {line('errors', shareText, { high: 0.01, level })}
              </Trend>
            </td>
            <td>
              <Trend value={Number.isFinite(seconds) ? secondsText(seconds) : '–'}>
                {line('latency', secondsText)}
              </Trend>
            </td>
          </tr>
        )
      })}
    </TrendTable>
  )
}
