// Displays results as a graph, a heat map, a table or a large number, or explains why there are none.
//
// Each expression has an answer. A comparison with an earlier time adds answers whose `agoMs` is above 0, which appear
// only in the graph.
import { SearchX } from 'lucide'
import { useMemo } from 'preact/hooks'
import { useLater, useLaterIf } from '../../navigation/later.ts'
import { Empty } from '../../design/empty.tsx'
import { Notice, Problem } from '../../design/notice.tsx'
import type { Line } from '../../graphs/graph.tsx'
import { isOn } from '../../browser/settings.ts'
import { countText, timeText } from '../../text.ts'
import { useUnit } from '../../graphs/use-unit.ts'
import type { WireSeries } from '../../../../../protocols/http/prometheus-responses.ts'
import type { Answered } from './query-answers.ts'
import type { ResultTable } from './query-table.tsx'
import { gapsIn } from '../../server/api.ts'
import { useApi, useLoad } from '../../server/load.ts'
import styles from './query-results.module.css'

type Zoom = (startMs: number, endMs: number) => void

export function Results(props: {
  isRange: boolean
  answers: readonly Answered[]
  isStacked: boolean
  /** The lower end of a graph's axis; null for the minimum of its lines. */
  lowest?: number | null
  showsExemplars: boolean
  zoom: Zoom
}) {
  const { isRange, answers, isStacked, lowest = null, showsExemplars, zoom } = props
  const lines = useMemo(() => linesOf(answers), [answers])

  // This code is loaded while the server evaluates the query
  const Graph = useLaterIf(isRange, async () => (await import('../../graphs/graph.tsx')).Graph)
  const Table = useLaterIf(!isRange, async () => (await import('./query-table.tsx')).ResultTable)
  const Exemplars = useLaterIf(showsExemplars, async () => (await import('../../graphs/exemplars.tsx')).Exemplars)

  const unit = useUnit(isRange ? [...new Set(answers.map(({ expr }) => expr))] : [])
  const first = answers[0]
  const currentAnswers = answers.filter(({ agoMs }) => agoMs === 0)
  if (first === undefined) return null
  return (
    <>
      {currentAnswers.map((answer) => (
        <Remarks key={answer.expr} answer={answer} />
      ))}
      {lines.length > 0 && Graph !== null && (
        <Graph
          lines={lines}
          startMs={first.startMs}
          axisStartMs={first.rangeStartMs}
          endMs={first.endMs}
          stepMs={first.stepMs}
          isStacked={isStacked}
          lowest={lowest}
          zoom={zoom}
          unit={unit}
        />
      )}
      {currentAnswers.map((answer) => (
        <OtherResults key={answer.expr} answer={answer} zoom={zoom} isNamed={currentAnswers.length > 1} Table={Table} />
      ))}
      {showsExemplars &&
        first.isRange &&
        Exemplars !== null &&
        currentAnswers.map((answer) => <Exemplars key={answer.expr} answer={answer} />)}
      {!first.isRange && <p class="hint small">Evaluated at {timeText(first.endMs)}</p>}
    </>
  )
}

function Remarks({ answer: { expr, series, scalar, warnings, infos, isCut, endMs } }: { answer: Answered }) {
  const isEmpty = scalar === null && series.length === 0
  // The user can switch warnings off, except for those about missing data, which `gapsIn` selects
  const showsRemarks = isOn('warnings')
  return (
    <>
      {(showsRemarks ? warnings : gapsIn(warnings)).map((text) => (
        <Problem key={text} text={`Warning: ${text}`} />
      ))}
      {showsRemarks &&
        infos.map((text) => (
          <Notice key={text} kind="info">
            {text}
          </Notice>
        ))}
      {isCut && <TruncationNotice expr={expr} timeMs={endMs} shown={series.length} />}
      {isEmpty && <NoData gaps={gapsIn(warnings)} expr={expr} timeMs={endMs} />}
    </>
  )
}

/** Says that the result was truncated, and requests the full number of series. */
function TruncationNotice({ expr, timeMs, shown }: { expr: string; timeMs: number; shown: number }) {
  const { answer } = useApi<{ result: readonly WireSeries[] }>('api/v1/query', {
    parameters: {
      // The line break ends a comment that the expression may have
      query: `count(${expr}\n)`,
      time: String(timeMs / 1000),
    },
  })
  const [, total = shown] = answer?.data.result[0]?.value ?? []
  const totalText = answer === null ? 'the' : countText(Number(total))
  return (
    <Notice>
      Showing {countText(shown)} of {totalText} series. Use <code>topk(10, …)</code> or <code>sum by (…) (…)</code> to
      get fewer.
    </Notice>
  )
}

function NoData({ expr, timeMs, gaps }: { expr: string; timeMs: number; gaps: readonly string[] }) {
  const explain = async (signal: AbortSignal) =>
    (await import('../../queries/why-empty.ts')).whyEmpty(expr, timeMs, gaps, signal)
  const reason = useLoad(`${timeMs} ${expr}`, explain).answer
  return (
    <Empty icon={SearchX} title="No data">
      {reason}
    </Empty>
  )
}

/** Finds the functions and aggregations that determine the order of their results. */
const sortingOperation = /\b(sort\w*\s*\(|topk\b|bottomk\b)/i

/** Displays results other than lines. With `isNamed`, a table has its expression as a caption. */
function OtherResults({
  answer,
  zoom,
  isNamed,
  Table,
}: {
  answer: Answered
  zoom: Zoom
  isNamed: boolean
  Table: typeof ResultTable | null
}) {
  const { series, scalar, isRange, expr } = answer
  if (scalar !== null) return <p class={styles.scalar}>{scalar}</p>
  if (series.length === 0) return null
  if (isRange) {
    const hasHistograms = series.some(({ histograms }) => histograms !== undefined)
    return hasHistograms ? <LazyHeatMap answer={answer} zoom={zoom} /> : null
  }

  const histograms = series.filter(({ histogram }) => histogram !== undefined)
  return (
    <>
      {isNamed && <pre class={styles.expression}>{expr}</pre>}
      {Table !== null && <Table key={expr} series={series} isOrdered={sortingOperation.test(expr)} />}
      {histograms.length > 0 && <LazyBuckets series={histograms} />}
    </>
  )
}

function LazyBuckets(props: { series: readonly WireSeries[] }) {
  const Buckets = useLater(async () => (await import('../../graphs/buckets.tsx')).Buckets)
  return Buckets === null ? null : <Buckets {...props} />
}

function LazyHeatMap(props: { answer: Answered; zoom: Zoom }) {
  const HeatMap = useLater(async () => (await import('../../graphs/heat-map.tsx')).HeatMap)
  return HeatMap !== null && <HeatMap {...props} />
}

/** With several expressions, these letters show which one a line belongs to. */
const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ'

/** A series of floats has a `column`, with a value for each step. Series with only histograms get no line. */
function linesOf(answers: readonly Answered[]): Line[] {
  const exprs = [...new Set(answers.map(({ expr }) => expr))]
  return answers.flatMap(({ expr, series, isRange, agoMs }) => {
    if (!isRange) return []
    const letter = exprs.length > 1 ? letters[exprs.indexOf(expr) % letters.length]! : ''
    return series.flatMap(({ metric, column }) => (column === undefined ? [] : [{ metric, letter, agoMs, column }]))
  })
}
