// Draws exemplars as points over a graph. A click on one shows its labels, such as the id of a trace, and the panel's
// data links.
import { createPortal } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import type uPlot from 'uplot'
import type { FieldData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import type { ExemplarsData } from '../../../../../protocols/http/prometheus-responses.ts'
import { clamp } from '../../../../core/base/extremes.ts'
import { Button } from '../../design/button.tsx'
import { Label, Labels } from '../../design/labels.tsx'
import { Popover } from '../../design/popover.tsx'
import { CopyButton } from '../../parts/copy-button.tsx'
import { gapsIn } from '../../server/api.ts'
import { useGaps, useLoadState } from '../../server/load.ts'
import { timeText, type LabelSet } from '../../text.ts'
import { followed } from '../links.ts'
import type { PanelRequest } from '../queries.ts'
import { exemplarsOf } from '../requests.ts'
import { withUnit } from '../units.ts'
import { linkAttributes, type Linking } from './data-links.tsx'
import styles from './panel-exemplars.module.css'

/** How the exemplars of a series are drawn. `topPx` converts a value to its distance from the top of the plot. */
type ExemplarStyle = Readonly<{ color: string; display: FieldData; topPx: (value: number) => number }>
/**
 * A graph as it was last drawn. `locate` gets the letter of a query, and returns null if the graph does not show the
 * series.
 */
export type ExemplarPlot = Readonly<{ plot: uPlot; locate: (ref: string, series: LabelSet) => ExemplarStyle | null }>
export type ExemplarProps = Readonly<{ requests: readonly PanelRequest[]; linking: Linking }>

/** The exemplars of the query with the letter `ref`. */
type QueryExemplars = Readonly<{ ref: string; data: ExemplarsData | undefined }>
/** `labels` are the exemplar's own. `x` and `y` are pixels within `plot.over`, uPlot's element over the lines. */
type Point = Readonly<{
  labels: LabelSet
  series: LabelSet
  value: number
  timeMs: number
  x: number
  y: number
  style: ExemplarStyle
}>

/** Points keep this distance, so that each can be clicked. */
const spacingPx = 24
/** The Tab key stops at only this many points: those with the largest values. */
const tabStopsMax = 5

const areApart = (a: Point, b: Point): boolean => Math.abs(a.x - b.x) >= spacingPx || Math.abs(a.y - b.y) >= spacingPx

/** The largest values first. They also win where points would overlap, because people look for the slow requests. */
function layOutPoints(results: readonly QueryExemplars[], { plot, locate }: ExemplarPlot): Point[] {
  const { clientWidth, clientHeight } = plot.over
  const candidates = results.flatMap(({ ref, data = [] }) =>
    data.flatMap(({ seriesLabels: series, exemplars }) => {
      const style = locate(ref, series)
      if (style === null) return []
      return exemplars.map(({ labels, value, timestamp }): Point => {
        // A value beyond the axis stays at its end
        const y = clamp(style.topPx(Number(value)), 0, clientHeight)
        return {
          labels,
          series,
          value: Number(value),
          timeMs: timestamp * 1000,
          x: plot.valToPos(timestamp, 'x'),
          y,
          style,
        }
      })
    }),
  )

  const withinPlot = candidates.filter(({ x, y }) => x >= 0 && x <= clientWidth && y >= 0)
  const largestFirst = withinPlot.sort((a, b) => b.value - a.value)

  const spacedPoints: Point[] = []
  for (const point of largestFirst) if (spacedPoints.every((other) => areApart(point, other))) spacedPoints.push(point)
  return spacedPoints
}

const titleOf = ({ value, timeMs, style: { display } }: Point): string =>
  `${withUnit(value, display.unit, display.decimals)} at ${timeText(timeMs)}`

export function ExemplarPoints({
  requests,
  drawnPlot,
  linking,
}: ExemplarProps & Readonly<{ drawnPlot: ExemplarPlot }>) {
  const load = (signal: AbortSignal) =>
    Promise.all(requests.map(async (request) => ({ ref: request.query.ref, ...(await exemplarsOf(request, signal)) })))
  // A change of the tick reloads the exemplars, while the previous ones stay visible
  const tick = JSON.stringify(requests.map(({ startMs, endMs }) => [startMs, endMs]))
  const { answer, problem } = useLoadState(JSON.stringify(requests.map(({ expr }) => expr)), load, { tick })

  // A failure is reported as a warning about missing data, because an error would replace the graph
  const missingDataWarnings = useMemo(() => {
    if (problem !== '') return [`cannot load exemplars: ${problem}`]
    return gapsIn(answer?.flatMap(({ warnings }) => warnings) ?? [])
  }, [answer, problem])
  useGaps(missingDataWarnings)

  const points = useMemo(() => layOutPoints(answer ?? [], drawnPlot), [answer, drawnPlot])
  const [chosen, setChosen] = useState<Point | null>(null)
  // The popover is anchored to the box around the graph, because each refresh replaces the graph and its points
  const anchor = useRef(drawnPlot.plot.root.parentElement)

  const buttons = points.map((point, i) => (
    <Button
      key={i}
      kind="plain"
      class={styles.point}
      style={{ left: `${point.x}px`, top: `${point.y}px`, color: point.style.color }}
      tabIndex={i < tabStopsMax ? 0 : -1}
      label={`Exemplar: ${titleOf(point)}`}
      onClick={(event) => {
        // The graph would open the links of the nearest line
        event.stopPropagation()
        setChosen(point)
      }}
    />
  ))
  return (
    <>
      {createPortal(<>{buttons}</>, drawnPlot.plot.over)}
      {chosen !== null && (
        <Popover
          anchor={anchor}
          label="Exemplar"
          align={chosen.x > drawnPlot.plot.width / 2 ? 'end' : 'start'}
          class={styles.details}
          close={() => setChosen(null)}
        >
          <Details point={chosen} linking={linking} />
        </Popover>
      )}
    </>
  )
}

/** As in Grafana, a link reads a label as `${__data.fields.trace_id}`. */
function Details({ point, linking: { scope, time } }: Readonly<{ point: Point; linking: Linking }>) {
  const { value, timeMs, series, style } = point
  const labels = { ...series, ...point.labels }
  const row = {
    value: String(value),
    timeMs,
    labels,
    cells: Object.entries(labels).map(([name, text]) => ({ name, text })),
  }
  // `followed` fills in a link's variables, and returns null for one that must not be opened
  const links = (style.display.links ?? []).flatMap((link) => followed(link, scope, time, row) ?? [])
  return (
    <>
      <b>{titleOf(point)}</b>
      {Object.entries(point.labels).map(([name, text]) => (
        <span key={name}>
          <Label name={name} value={text} /> <CopyButton text={text} label={`Copy ${name}`} />
        </span>
      ))}
      <Labels labels={series} without={['__name__']} />
      {links.map((link, i) => (
        <a key={i} {...linkAttributes(link)}>
          {link.title}
        </a>
      ))}
    </>
  )
}
