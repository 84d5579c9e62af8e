// The parts of an expression, with the number of series in each result: the first part without series explains an empty
// result.
//
// A part is a node of the syntax tree: `name` is its operation, `parts` are its operands, and `text` is an expression
// that can be queried.
import type { QueryPart, QueryParts } from '../../../../../protocols/http/query-parts.ts'
import { callApi } from '../../server/api.ts'
import { useApi, useLoadState } from '../../server/load.ts'
import { State } from '../../design/state.tsx'
import { countText, durationText, queryLink, valueCounts } from '../../text.ts'
import type { WireSeries } from '../../../../../protocols/http/prometheus-responses.ts'
import { describePart } from './query-descriptions.ts'
import { StepReuse, WhereItRuns, type GraphRange } from './query-plan.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import styles from './query-tree.module.css'

/** `timeMs` is the evaluation time; null for now. With a `range`, the tab also says how a graph of it is refreshed. */
export type ExplainProps = Readonly<{ exprs: readonly string[]; timeMs: number | null; range?: GraphRange }>

export function Explain({ exprs, ...times }: ExplainProps) {
  return exprs.filter((expr) => expr.trim() !== '').map((expr) => <OneExpression key={expr} expr={expr} {...times} />)
}

function OneExpression({ expr, timeMs, range }: { expr: string } & Omit<ExplainProps, 'exprs'>) {
  const { answer } = useApi<QueryParts>('api/promhive/query_parts', { parameters: { query: expr } })
  const type = answer?.data.whole.type
  const isDrawable = type === 'vector' || type === 'scalar'
  return (
    <>
      {answer !== null && (
        <ul class={styles.tree}>
          <Part part={answer.data.whole} timeMs={timeMs} />
        </ul>
      )}
      {answer !== null && <WhereItRuns expr={expr} timeMs={timeMs} />}
      {isDrawable && range !== undefined && (
        <LoadBoundary>
          <StepReuse expr={expr} range={range} />
        </LoadBoundary>
      )}
    </>
  )
}

type Found = Readonly<{ count: number; tookMs: number; labels: readonly (readonly [name: string, values: number])[] }>
/**
 * The maximum number of series that are loaded just to count them. The exact number of series comes from `count`. These
 * only give the numbers of label values.
 */
const sampledMax = 500

function Part({ part, timeMs }: { part: QueryPart; timeMs: number | null }) {
  const { text, name, type, parts } = part
  const load = async (signal: AbortSignal): Promise<Found> => {
    const vector = type === 'matrix' ? `last_over_time(${text})` : text
    const time: Readonly<Record<string, string>> = timeMs === null ? {} : { time: String(timeMs / 1000) }
    const count = callApi<{ result: readonly WireSeries[] }>(
      'api/v1/query',
      { query: `count(${vector})`, partial_response: 'false', ...time },
      signal,
    )
    const some = callApi<{ result: readonly WireSeries[] }>(
      'api/v1/query',
      { query: vector, limit: String(sampledMax), ...time },
      signal,
    )
    const [counted, { data }] = await Promise.all([count, some])
    return {
      count: Number(counted.data.result[0]?.value?.[1] ?? 0),
      tookMs: counted.tookMs,
      labels: labelsOf(data.result),
    }
  }
  // Numbers and strings have no series, so nothing is requested for them
  const loaded = useLoadState(type === 'scalar' || type === 'string' ? null : `${timeMs} ${text}`, load)
  const found = loaded.answer
  const description = describePart(part)
  return (
    <li>
      <div class={styles.part}>
        <a href={queryLink(type === 'matrix' ? `last_over_time(${text})` : text, 'table')} title={text}>
          <code class="name">{name}</code>
        </a>
        {found !== null && (
          <>
            <State of={found.count === 0 ? 'bad' : 'good'} isBadge>
              {found.count === 0 ? 'No series' : `${countText(found.count)} series`}
            </State>
            <span class={styles.labels}>
              {found.labels.slice(0, 6).map(([label, values]) => (
                <span key={label}>
                  <b>{label}</b>: {values} {values === 1 ? 'value' : 'values'}
                </span>
              ))}
              <span>took {durationText(found.tookMs)}</span>
            </span>
          </>
        )}
        {description !== '' && <p>{description}</p>}
      </div>
      <LoadBoundary of={[loaded]} />
      {parts.length > 0 && (
        <ul>
          {parts.map((child, i) => (
            <Part key={i} part={child} timeMs={timeMs} />
          ))}
        </ul>
      )}
    </li>
  )
}

/** The number of values of each label, the labels that distinguish most series first. */
const labelsOf = (series: readonly WireSeries[]): ReturnType<typeof valueCounts> =>
  valueCounts(series.map(({ metric }) => metric)).filter(([name]) => name !== '__name__')
