// The table of services on the overview. A server without metrics about requests shows nothing.
//
// A service is a job that counts the requests which it serves. `combined` joins named expressions into one query, whose
// result has their names in the label `tag`.
import { useMemo, useState } from 'preact/hooks'
import type { SeriesData } from '../../../../../protocols/http/prometheus-responses.ts'
import type { SampledRange } from '../../graphs/sampled-range.ts'
import { Sparkline } from '../../graphs/sparkline.tsx'
import { teamMatcher, type Team } from '../../parts/team-choice.tsx'
import { WithoutRows } from '../../parts/without-rows.tsx'
import { formOf } from '../../server/api.ts'
import { useNow } from '../../server/clock.ts'
import { isReliable, useApi, useApiState } from '../../server/load.ts'
import { combined, tag } from './combined-query.ts'
import { OverviewSection } from './section.tsx'
import { namesSelector, servicesOf, servicesQuery, sourcesOf, type Service } from './service-rows.ts'
import { figureText, secondsText, ShowMore, sparklinesMax, Trend, TrendTable, useTrends } from './trends.tsx'

const initialRowCount = 5
const everyMs = 30_000
/** Only metrics with samples within this time count. */
const recentSeconds = 600
const rateText = (perSecond: number): string => `${figureText(perSecond)}/s`
const shareText = (share: number): string => `${figureText(share * 100)}%`

export function Services({ range, team }: { range: SampledRange; team: Team }) {
  const matcher = teamMatcher(team)
  const start = String(Math.floor(useNow(60_000) / 1000) - recentSeconds)
  const metricNames = useApiState<readonly string[]>('api/v1/label/__name__/values', {
    parameters: { 'match[]': namesSelector },
    liveParameters: {
      start,
    },
  })
  // The metrics among these that count requests
  const sources = useMemo(() => sourcesOf(metricNames.answer?.data ?? []), [metricNames.answer])
  const rates = useApiState<SeriesData>('api/v1/query', {
    parameters: { query: servicesQuery(sources, matcher) },
    everyMs,
    isEnabled: sources.length > 0,
  })
  const services = useMemo(() => servicesOf(sources, rates.answer?.data.result ?? [], matcher), [sources, rates.answer])
  const [rowsMax, setRowsMax] = useState(initialRowCount)
  if (services.length === 0)
    return <WithoutRows title="Services" loaded={isReliable(metricNames) ? rates : metricNames} />
  return (
    <OverviewSection title="Services" aside="5-minute rates" of={[metricNames, rates]}>
      <ServiceTable services={services.slice(0, rowsMax)} range={range} />
      <ShowMore count={services.length - rowsMax} show={() => setRowsMax(Infinity)} />
    </OverviewSection>
  )
}

function ServiceTable({ services, range }: { services: readonly Service[]; range: SampledRange }) {
  // Each expression is named after its column and its job, such as `latency api`
  const expressions = services
    .slice(0, sparklinesMax)
    .flatMap(({ job, expressions: jobExpressions }) =>
      Object.entries(jobExpressions).map(([name, expr]) => [`${name} ${job}`, expr] as const),
    )
    .sort(([a], [b]) => a.localeCompare(b))
  const trends = useTrends(Object.fromEntries(expressions), range)

  // Rates and errors are known already, but the current latencies need a query of their own
  const query = combined(Object.fromEntries(expressions.filter(([name]) => name.startsWith('latency'))))
  const latencies = useApi<SeriesData>('api/v1/query', { liveParameters: { query }, everyMs, isEnabled: query !== '' })
  /** NaN if the job has no latency. */
  const latencySeconds = (job: string): number => {
    const sample = latencies.answer?.data.result.find(({ metric }) => metric[tag] === `latency ${job}`)
    const [, value] = sample?.value ?? []
    return Number(value)
  }

  return (
    <TrendTable columns={['Job', 'Requests', 'Errors', 'Latency, p90']}>
      {services.map(({ job, metric, perSecond, errorShare, level }) => {
        const seconds = latencySeconds(job)
        const sparkline = (
          name: string,
          text: (value: number) => string,
          appearance: Readonly<{ high?: number; level?: Service['level'] }> = {},
        ) =>
          trends(`${name} ${job}`).map(({ values = [] }) => (
            <Sparkline points={values} range={range} text={text} {...appearance} />
          ))
        return (
          <tr key={job}>
            <th scope="row">
              <a href={`dashboard?${formOf({ uid: `job:${job}` }).toString()}`} title={`From ${metric}`}>
                {job}
              </a>
            </th>
            <td>
              <Trend value={rateText(perSecond)}>{sparkline('rate', rateText)}</Trend>
            </td>
            <td>
              <Trend value={errorShare === null ? '–' : shareText(errorShare)} level={level}>
                {sparkline('errors', shareText, { high: 0.01, level })}
              </Trend>
            </td>
            <td>
              <Trend value={Number.isFinite(seconds) ? secondsText(seconds) : '–'}>
                {sparkline('latency', secondsText)}
              </Trend>
            </td>
          </tr>
        )
      })}
    </TrendTable>
  )
}
