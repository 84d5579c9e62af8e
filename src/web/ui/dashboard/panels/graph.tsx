// Draws lines, areas, bars and points over time. All graphs of a page share the pointer and the zoom.
//
// uPlot does the drawing. Its times are in seconds, and its series 0 is the time axis, so line `i` is its series
// `i + 1`. Marks are events such as restarts. `shown` is the time range, and `linking` opens the data links of a value.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import uPlot, { type AlignedData } from 'uplot'
import { timeText } from '../../text.ts'
import { fitted, inChosenZone, zoomBy } from '../../graphs/canvas.ts'
import { axesOfLines, plotHeightPx, pointerOf, sharedCursor, timeAxis } from './axes.ts'
import { choiceOf } from './data-links.tsx'
import { Exemplars, type ExemplarPlace } from './exemplars.tsx'
import { TooltipCard } from './later-tooltip.ts'
import { isBeside, Legend, useOnlyLine } from './legend.tsx'
import { linesOf, scalesOfLines, type Line, type Lines } from './lines.ts'
import { drawMarks, type Mark } from '../marks.ts'
import styles from './panel-plot.module.css'
import type { Pointer } from '../../graphs/tooltip-card.tsx'
import type { PanelProps } from './props.ts'
import { drawThresholds } from './thresholds.ts'
import { usePageColors, type PageColors } from '../theme-colors.ts'
import { valueText } from '../fields.ts'

/** `at` is the index of the time under the pointer, and `near` that of the nearest line. */
type Pointed = Readonly<{ at: number; near: number | null; pointer: Pointer }>

/** The share of a step's width that a bar takes, given the number of steps. */
const barShareOf = (count: number): number => (count > 50 ? 0.6 : 0.8)

export default function GraphPanel({ panel, answer, shown, zoom, marks, linking, widthPx }: PanelProps) {
  const colors = usePageColors()
  const container = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | null>(null)
  /** Gives the plot's handlers the current props, without a new plot at each rendering. */
  const latest = useRef({ zoom, marks, linking })
  latest.current = { zoom, marks, linking }
  /** The pointer's position, which is restored when a refresh replaces the plot. Null while it is outside. */
  const pointer = useRef<Readonly<{ left: number; top: number }> | null>(null)
  const [pointed, setPointed] = useState<Pointed | null>(null)
  /** Lets `Exemplars` position its points on the plot. Null until a plot with exemplars has been drawn. */
  const [exemplarPlace, setExemplarPlace] = useState<ExemplarPlace | null>(null)

  const drawn = useMemo(() => linesOf(answer.items, colors.theme), [answer, colors.theme])
  const { times, lines } = drawn
  // A click in the legend shows one line alone. `only` is its index, or null
  const { only, choose } = useOnlyLine(lines)

  // Creates a new plot whenever data, range or colours change
  useEffect(() => {
    const box = container.current
    if (box === null) return

    const size = { width: box.clientWidth, height: plotHeightPx(box) }
    const chart = new uPlot(
      { ...size, ...optionsOf(drawn, shown, colors, () => latest.current.marks) },
      [times, ...lines.map(({ column }) => column)] as unknown as AlignedData,
      box,
    )

    // Tracks the pointer for the tooltip. -10 is uPlot's position for a hidden cursor
    chart.over.addEventListener('pointerenter', () => (pointer.current = { left: -10, top: -10 }))
    chart.over.addEventListener('pointerleave', () => ((pointer.current = null), setPointed(null)))
    let near: number | null = null
    // uPlot calls this hook when another line becomes the nearest to the pointer
    chart.hooks.setSeries = [(_self: uPlot, index: number | null) => (near = index === null ? null : index - 1)]
    chart.hooks.setCursor = [
      ({ cursor: { idx, left = 0, top = 0 } }: uPlot) => {
        // The cursor also follows the pointer in other graphs, which must not open a tooltip here
        if (pointer.current === null) return
        pointer.current = { left, top }
        setPointed(typeof idx === 'number' ? { at: idx, near, pointer: pointerOf(chart) } : null)
      },
    ]

    // A click offers the data links of the nearest line. uPlot swallows the click that ends a zoom
    chart.over.addEventListener('click', () => {
      const line = lines[near ?? (lines.length === 1 ? 0 : -1)]
      const at = chart.cursor.idx
      if (line?.item.display.links === undefined || typeof at !== 'number') return
      latest.current.linking.choose(choiceOf(line.item, line.values[at], { timeMs: Math.round(times[at]! * 1000) }))
    })

    if (answer.requests.some(({ query }) => query.showsExemplars))
      chart.hooks.draw!.push(() => setExemplarPlace(exemplarPlaceIn(chart, lines)))
    chart.hooks.setSelect = zoomBy((startMs, endMs) => latest.current.zoom(startMs, endMs))

    // Keeps the plot as large as its box, until `dispose` destroys it
    const dispose = fitted(chart, box, () => plotHeightPx(box))
    plot.current = chart
    if (pointer.current !== null) chart.setCursor(pointer.current)
    return () => {
      dispose()
      plot.current = null
    }
  }, [drawn, shown.startMs, shown.endMs, colors])

  useEffect(() => plot.current?.redraw(false), [marks])

  // Shows only the line that was chosen in the legend, or all lines. Runs again for each new plot
  useEffect(() => {
    const chart = plot.current
    if (chart === null) return
    for (const i of lines.keys()) {
      const show = only === null || only === i
      // Setting even an unchanged line would redraw the graph
      if (chart.series[i + 1]!.show !== show) chart.setSeries(i + 1, { show })
    }
  }, [only, drawn, shown.startMs, shown.endMs, colors])
  return (
    <div class={styles.frame} data-beside={isBeside(panel.options.legend, widthPx) || undefined}>
      <div
        ref={container}
        class={styles.plot}
        role={exemplarPlace === null ? 'img' : 'group'}
        aria-label={`Graph of ${lines.length} series${panel.title === '' ? '' : `: ${panel.title}`}`}
      />
      {pointed !== null && pointed.at < times.length && <Values drawn={drawn} pointed={pointed} marks={marks} />}
      <Exemplars requests={answer.requests} place={exemplarPlace} linking={linking} />
      <Legend linking={linking} widthPx={widthPx} lines={lines} options={panel.options} only={only} choose={choose} />
    </div>
  )
}

/** An exemplar belongs to a visible line of its query whose labels agree with those of its series. */
const exemplarPlaceIn = (plot: uPlot, lines: readonly Line[]): ExemplarPlace => ({
  plot,
  locate(ref, series) {
    const agrees = ([name, value]: readonly [string, string]): boolean => (series[name] ?? value) === value
    const line = lines.find(
      ({ item }, i) =>
        plot.series[i + 1]!.show && item.frame.ref === ref && Object.entries(item.field.labels).every(agrees),
    )
    if (line === undefined) return null
    const {
      color,
      scale,
      item: { display },
    } = line
    return { color, display, topPx: (value) => plot.valToPos(display.isNegative === true ? -value : value, scale) }
  },
})

const tooltipRowsMax = 12

/** Events near this time: within a hundredth of the range. */
function eventsAt(marks: readonly Mark[], times: readonly number[], at: number): readonly string[] {
  // `times` are in seconds: × 1000 for ms, ÷ 100 for the hundredth
  const aroundMs = Math.max(1, ((times.at(-1) ?? 0) - times[0]!) * 10)
  const ms = times[at]! * 1000
  return [
    ...new Set(
      marks.filter(({ fromMs, toMs }) => fromMs - aroundMs <= ms && ms <= toMs + aroundMs).map(({ text }) => text),
    ),
  ].slice(0, 5)
}

/** Shows the values at the time under the pointer, the largest first, and emphasizes the nearest line. */
function Values({
  drawn: { lines, times },
  pointed,
  marks,
}: Readonly<{ drawn: Lines; pointed: Pointed; marks: readonly Mark[] }>) {
  const rows = lines
    .map((line, i) => ({ line, i, value: line.values[pointed.at] }))
    .filter((row): row is { line: Line; i: number; value: number } => typeof row.value === 'number')
    .sort((a, b) => b.value - a.value)
  const shown = rows.slice(0, tooltipRowsMax)
  // The nearest line is always listed
  const nearest = rows.slice(tooltipRowsMax).find(({ i }) => i === pointed.near)
  if (nearest !== undefined) shown[tooltipRowsMax - 1] = nearest
  return (
    <TooltipCard
      pointer={pointed.pointer}
      title={timeText(times[pointed.at]! * 1000)}
      rows={shown.map(({ line: { color, item }, i, value }) => ({
        color,
        name: item.shortName,
        value: valueText(value, item.display),
        isNearest: i === pointed.near,
      }))}
      notes={[
        ...(rows.length > tooltipRowsMax ? [`${rows.length - tooltipRowsMax} more`] : []),
        ...eventsAt(marks, times, pointed.at),
      ]}
    />
  )
}

function optionsOf(
  drawn: Lines,
  shown: PanelProps['shown'],
  colors: PageColors,
  marksNow: () => readonly Mark[],
): Omit<uPlot.Options, 'width' | 'height'> {
  const { lines, times } = drawn
  const valueAxes = axesOfLines(drawn, colors)
  return {
    legend: { show: false },
    // An axis on the right (side 1) takes the place of the padding there
    padding: [8, valueAxes.some(({ side }) => side === 1) ? 0 : 8, 0, 0],
    cursor: { ...sharedCursor(), focus: { prox: 20, dist: distanceOf }, points: { size: 7 } },
    focus: { alpha: 0.4 },
    ...inChosenZone(),
    scales: {
      x: { min: shown.startMs / 1000, max: shown.endMs / 1000 },
      ...scalesOfLines(drawn),
    },
    axes: [timeAxis(colors, shown), ...valueAxes],
    // A stacked line is filled only down to the line below it
    bands: lines.flatMap(({ below, color, item }, i) =>
      below < 0
        ? []
        : [{ series: [i + 1, below + 1] as [number, number], fill: filled(color, item.display.fillOpacity) }],
    ),
    series: [{}, ...lines.map((line) => seriesOf(line, times.length, lines.length))],
    hooks: {
      drawClear: [(self) => drawMarks(self, marksNow(), colors)],
      draw: [(self) => drawThresholds(self, lines, colors)],
    },
  }
}

/**
 * The distance by which uPlot chooses the line to emphasize. It is infinite in graphs that only follow the pointer of
 * another graph, so that they emphasize none.
 */
const distanceOf = (plot: uPlot, _series: number, _at: number, linePx: number, pointerPx: number): number =>
  plot.over.matches(':hover') ? linePx - pointerPx : Infinity

/** Appends an opacity in percent to a `#rrggbb` colour. */
const filled = (color: string, opacity = 0): string =>
  `${color}${Math.round(Math.max(0, Math.min(100, opacity)) * 2.55)
    .toString(16)
    .padStart(2, '0')}`

/** More gradients than this are slow to draw, and cannot be distinguished. */
const gradientLinesMax = 10

/** A fill that is strongest far from zero, so that overlapping areas stay clear. `opacity` is its average. */
const faded = (color: string, opacity: number, scale: string) => (plot: uPlot) => {
  const { top, height } = plot.bbox
  const zero = (plot.valToPos(0, scale, true) - top) / height
  if (!Number.isFinite(zero)) return filled(color, opacity)

  const gradient = plot.ctx.createLinearGradient(0, top, 0, top + height)
  if (zero > 0) gradient.addColorStop(0, filled(color, opacity * 1.8))
  gradient.addColorStop(Math.max(0, Math.min(1, zero)), filled(color, opacity * 0.2))
  if (zero < 1) gradient.addColorStop(1, filled(color, opacity * 1.8))
  return gradient
}

function seriesOf({ item: { display }, color, scale }: Line, pointCount: number, lineCount: number): uPlot.Series {
  const {
    drawStyle = 'line',
    lineWidth = 1,
    fillOpacity = 0,
    isDashed = false,
    isStepped = false,
    points: pointsMode = 'auto',
    spansGaps = false,
  } = display
  const isPoints = drawStyle === 'points'
  const hasLightFill = drawStyle === 'line' && (display.stacking ?? 'none') === 'none' && fillOpacity <= 25
  // Overlapping fills would add up to a grey area
  const opacity = hasLightFill ? fillOpacity / Math.sqrt(lineCount) : fillOpacity
  return {
    scale,
    stroke: color,
    // The default width is increased unless the graph is crowded
    width: isPoints ? 0 : lineWidth * (lineWidth === 1 && lineCount <= 30 ? 1.5 : 1),
    spanGaps: spansGaps,
    ...(isDashed && { dash: [6, 4] }),
    ...(fillOpacity > 0 &&
      !isPoints && {
        fill: hasLightFill && lineCount <= gradientLinesMax ? faded(color, opacity, scale) : filled(color, opacity),
      }),
    ...(drawStyle === 'bars' && { paths: uPlot.paths.bars!({ size: [barShareOf(pointCount), 60] }) }),
    ...(isStepped && drawStyle === 'line' && { paths: uPlot.paths.stepped!({ align: 1 }) }),
    ...(isPoints && { paths: () => null }),
    points: {
      size: isPoints ? 5 : 4,
      ...(isPoints && { stroke: color, fill: color }),
      show: (self, series) =>
        isPoints ||
        pointsMode === 'always' ||
        (drawStyle === 'line' && lineCount < 100 && isSparse(self.data[series]!)),
    },
  }
}

/** Whether all points have gaps around them, so that no line would be visible. */
function isSparse(column: ArrayLike<number | null | undefined>): boolean {
  let last = -2
  for (let i = 0; i < column.length; i++) {
    if (typeof column[i] !== 'number') continue
    if (last === i - 1) return false
    last = i
  }
  return last >= 0
}
