// Draws exemplars as points over a graph. A click on one shows its labels, such as the id of a trace, and the panel's
// data links.
import { createPortal } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import type uPlot from 'uplot'
import type { FieldData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import type { ExemplarsData } from '../../../../../protocols/http/prometheus-responses.ts'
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
export type ExemplarPlace = Readonly<{ plot: uPlot; locate: (ref: string, series: LabelSet) => ExemplarStyle | null }>
export type ExemplarProps = Readonly<{ requests: readonly PanelRequest[]; linking: Linking }>

/** The exemplars of the query with the letter `ref`. */
type Found = Readonly<{ ref: string; data: ExemplarsData | undefined }>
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

/** The largest values first. They also win where points would overlap, because people look for the slow requests. */
function pointsOf(found: readonly Found[], { plot, locate }: ExemplarPlace): Point[] {
  const { clientWidth, clientHeight } = plot.over
  const all = found.flatMap(({ ref, data = [] }) =>
    data.flatMap(({ seriesLabels: series, exemplars }) => {
      const style = locate(ref, series)
      if (style === null) return []
      return exemplars.map(({ labels, value, timestamp }): Point => {
        // A value beyond the axis stays at its end
        const y = Math.max(0, Math.min(clientHeight, style.topPx(Number(value))))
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

  const kept: Point[] = []
  for (const point of all.filter(({ x, y }) => x >= 0 && x <= clientWidth && y >= 0).sort((a, b) => b.value - a.value))
    if (kept.every(({ x, y }) => Math.abs(x - point.x) >= spacingPx || Math.abs(y - point.y) >= spacingPx))
      kept.push(point)
  return kept
}

const titleOf = ({ value, timeMs, style: { display } }: Point): string =>
  `${withUnit(value, display.unit, display.decimals)} at ${timeText(timeMs)}`

export function ExemplarPoints({ requests, place, linking }: ExemplarProps & Readonly<{ place: ExemplarPlace }>) {
  const load = (signal: AbortSignal) =>
    Promise.all(requests.map(async (one) => ({ ref: one.query.ref, ...(await exemplarsOf(one, signal)) })))
  // A change of the tick reloads the exemplars, while the previous ones stay visible
  const tick = JSON.stringify(requests.map(({ startMs, endMs }) => [startMs, endMs]))
  const { answer, problem } = useLoadState(JSON.stringify(requests.map(({ expr }) => expr)), load, { tick })

  // A failure is reported as a warning about missing data, because an error would replace the graph
  const gaps = () =>
    problem === '' ? gapsIn(answer?.flatMap(({ warnings }) => warnings) ?? []) : [`cannot load exemplars: ${problem}`]
  useGaps(useMemo(gaps, [answer, problem]))

  const points = useMemo(() => pointsOf(answer ?? [], place), [answer, place])
  const [chosen, setChosen] = useState<Point | null>(null)
  // The popover is anchored to the box around the graph, because each refresh replaces the graph and its points
  const anchor = useRef(place.plot.root.parentElement)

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
      {createPortal(<>{buttons}</>, place.plot.over)}
      {chosen !== null && (
        <Popover
          anchor={anchor}
          label="Exemplar"
          align={chosen.x > place.plot.width / 2 ? 'end' : 'start'}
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
