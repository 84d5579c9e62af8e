// Draws lines, areas, bars and points over time. All graphs of a page share the pointer and the zoom.
//
// uPlot does the drawing. Its times are in seconds, and its series 0 is the time axis, so line `i` is its series
// `i + 1`. Marks are events such as restarts. `shown` is the time range, and `linking` opens the data links of a value.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import uPlot, { type AlignedData } from 'uplot'
import { clamp } from '../../../../core/base/extremes.ts'
import { timeText } from '../../text.ts'
import { fitted, hiddenCursor, inCanvasPixels, inChosenZone, zoomBy } from '../../graphs/canvas.ts'
import { axesOfLines, plotHeightPx, pointerOf, rightSide, sharedCursor, timeAxis } from './axes.ts'
import { dataLinksFor } from './data-links.tsx'
import { Exemplars, type ExemplarPlot } from './exemplars.tsx'
import { TooltipCard } from './later-tooltip.ts'
import { isLegendBeside, Legend, useSoloLine } from './legend.tsx'
import { linesOf, noLine, scalesOfLines, type Line, type Lines } from './lines.ts'
import { drawMarks, eventsAt, type Mark } from '../marks.ts'
import styles from './panel-plot.module.css'
import type { Pointer } from '../../graphs/tooltip-card.tsx'
import type { PanelProps } from './props.ts'
import { drawThresholds } from './thresholds.ts'
import { usePageColors, type PageColors } from '../theme-colors.ts'
import { valueText, type Item } from '../fields.ts'

/** What is under the pointer. `nearestLine` is an index, or null if no line is near. */
type Pointed = Readonly<{ timeIndex: number; nearestLine: number | null; pointer: Pointer }>

/** The share of a step's width that a bar takes, given the number of steps. */
const barShareOf = (count: number): number => (count > 50 ? 0.6 : 0.8)

export default function GraphPanel({ panel, answer, shown, zoom, marks, linking, widthPx, noteDrawn }: PanelProps) {
  const colors = usePageColors()
  const container = useRef<HTMLDivElement>(null)
  const plotRef = useRef<uPlot | null>(null)
  /** Gives the plot's handlers the current props, without a new plot at each rendering. */
  const latest = useRef({ zoom, marks, linking })
  latest.current = { zoom, marks, linking }
  /** The pointer's position, which is restored when a refresh replaces the plot. Null while it is outside. */
  const lastCursor = useRef<Readonly<{ left: number; top: number }> | null>(null)
  const [pointed, setPointed] = useState<Pointed | null>(null)
  /** Lets `Exemplars` position its points on the plot. Null until a plot with exemplars has been drawn. */
  const [exemplarPlot, setExemplarPlot] = useState<ExemplarPlot | null>(null)

  const drawn = useMemo(() => linesOf(answer.items, colors.theme), [answer, colors.theme])
  const { times, lines } = drawn
  // A click in the legend shows one line alone. `soloIndex` is its index, or null
  const { soloIndex, toggleSolo } = useSoloLine(lines)
  if (soloIndex !== null) {
    const solo = lines[soloIndex]!.item
    const isTimeOfSolo = ({ frame, field }: Item): boolean => frame === solo.frame && field.kind === 'time'
    noteDrawn({ kind: 'series', items: [...answer.items.filter(isTimeOfSolo), solo] })
  }

  // Creates a new plot whenever data, range or colours change
  useEffect(() => {
    const box = container.current
    if (box === null) return

    const size = { width: box.clientWidth, height: plotHeightPx(box) }
    const plot = new uPlot(
      { ...size, ...plotOptions(drawn, shown, colors, () => latest.current.marks) },
      [times, ...lines.map(({ column }) => column)] as unknown as AlignedData,
      box,
    )

    // Tracks the pointer for the tooltip
    plot.over.addEventListener('pointerenter', () => {
      lastCursor.current = hiddenCursor
    })
    plot.over.addEventListener('pointerleave', () => {
      lastCursor.current = null
      setPointed(null)
    })
    let nearestLine: number | null = null
    // uPlot calls this hook when another line becomes the nearest to the pointer
    plot.hooks.setSeries = [
      (_self: uPlot, seriesIndex: number | null) => {
        nearestLine = seriesIndex === null ? null : seriesIndex - 1
      },
    ]
    plot.hooks.setCursor = [
      ({ cursor: { idx, left = 0, top = 0 } }: uPlot) => {
        // The cursor also follows the pointer in other graphs, which must not open a tooltip here
        if (lastCursor.current === null) return
        lastCursor.current = { left, top }
        setPointed(typeof idx === 'number' ? { timeIndex: idx, nearestLine, pointer: pointerOf(plot) } : null)
      },
    ]

    // A click offers the data links of the nearest line. uPlot swallows the click that ends a zoom
    plot.over.addEventListener('click', () => {
      const onlyLine = lines.length === 1 ? lines[0] : undefined
      const line = nearestLine === null ? onlyLine : lines[nearestLine]
      const timeIndex = plot.cursor.idx
      if (line?.item.display.links === undefined || typeof timeIndex !== 'number') return

      const timeMs = Math.round(times[timeIndex]! * 1000)
      latest.current.linking.openMenu(dataLinksFor(line.item, line.values[timeIndex], { timeMs }))
    })

    if (answer.requests.some(({ query }) => query.showsExemplars))
      plot.hooks.draw!.push(() => setExemplarPlot(exemplarPlotFor(plot, lines)))
    plot.hooks.setSelect = zoomBy((startMs, endMs) => latest.current.zoom(startMs, endMs))

    // Keeps the plot as large as its box, until `dispose` destroys it
    const dispose = fitted(plot, box, () => plotHeightPx(box))
    plotRef.current = plot
    if (lastCursor.current !== null) plot.setCursor(lastCursor.current)
    return () => {
      dispose()
      plotRef.current = null
    }
  }, [drawn, shown.startMs, shown.endMs, colors])

  useEffect(() => {
    const rebuildsPaths = false
    plotRef.current?.redraw(rebuildsPaths)
  }, [marks])

  // Shows only the line that was chosen in the legend, or all lines. Runs again for each new plot
  useEffect(() => {
    const plot = plotRef.current
    if (plot === null) return
    for (const i of lines.keys()) {
      const show = soloIndex === null || soloIndex === i
      // Setting even an unchanged line would redraw the graph
      if (plot.series[i + 1]!.show !== show) plot.setSeries(i + 1, { show })
    }
  }, [soloIndex, drawn, shown.startMs, shown.endMs, colors])

  return (
    <div class={styles.frame} data-beside={isLegendBeside(panel.options.legend, widthPx) || undefined}>
      <div
        ref={container}
        class={styles.plot}
        role={exemplarPlot === null ? 'img' : 'group'}
        aria-label={`Graph of ${lines.length} series${panel.title === '' ? '' : `: ${panel.title}`}`}
      />
      {pointed !== null && pointed.timeIndex < times.length && (
        <ValuesTooltip drawn={drawn} pointed={pointed} marks={marks} />
      )}
      <Exemplars requests={answer.requests} drawnPlot={exemplarPlot} linking={linking} />
      <Legend
        linking={linking}
        widthPx={widthPx}
        lines={lines}
        options={panel.options}
        soloIndex={soloIndex}
        toggleSolo={toggleSolo}
      />
    </div>
  )
}

/** An exemplar belongs to a visible line of its query whose labels agree with those of its series. */
const exemplarPlotFor = (plot: uPlot, lines: readonly Line[]): ExemplarPlot => ({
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

/** Shows the values at the time under the pointer, the largest first, and emphasizes the nearest line. */
function ValuesTooltip({
  drawn: { lines, times },
  pointed,
  marks,
}: Readonly<{ drawn: Lines; pointed: Pointed; marks: readonly Mark[] }>) {
  const rows = lines
    .map((line, i) => ({ line, i, value: line.values[pointed.timeIndex] }))
    .filter((row): row is { line: Line; i: number; value: number } => typeof row.value === 'number')
    .sort((a, b) => b.value - a.value)
  const listedRows = rows.slice(0, tooltipRowsMax)
  // The nearest line is always listed
  const nearest = rows.slice(tooltipRowsMax).find(({ i }) => i === pointed.nearestLine)
  if (nearest !== undefined) listedRows[tooltipRowsMax - 1] = nearest

  return (
    <TooltipCard
      pointer={pointed.pointer}
      title={timeText(times[pointed.timeIndex]! * 1000)}
      rows={listedRows.map(({ line: { color, item }, i, value }) => ({
        color,
        name: item.shortName,
        value: valueText(value, item.display),
        isNearest: i === pointed.nearestLine,
      }))}
      notes={[
        ...(rows.length > tooltipRowsMax ? [`${rows.length - tooltipRowsMax} more`] : []),
        ...eventsAt(marks, times, pointed.timeIndex),
      ]}
    />
  )
}

function plotOptions(
  drawn: Lines,
  shown: PanelProps['shown'],
  colors: PageColors,
  currentMarks: () => readonly Mark[],
): Omit<uPlot.Options, 'width' | 'height'> {
  const { lines, times } = drawn
  const valueAxes = axesOfLines(drawn, colors)
  return {
    legend: { show: false },
    // Top, right, bottom and left. An axis takes the place of the padding on its side
    padding: [8, valueAxes.some(({ side }) => side === rightSide) ? 0 : 8, 0, 0],
    // A line within 20 px of the pointer is emphasized, and the others fade
    cursor: { ...sharedCursor(), focus: { prox: 20, dist: focusDistancePx }, points: { size: 7 } },
    focus: { alpha: 0.4 },
    ...inChosenZone(),
    scales: {
      x: { min: shown.startMs / 1000, max: shown.endMs / 1000 },
      ...scalesOfLines(drawn),
    },
    axes: [timeAxis(colors, shown), ...valueAxes],
    // A stacked line is filled only down to the line below it
    bands: lines.flatMap(({ below, color, item }, i) =>
      below === noLine
        ? []
        : [{ series: [i + 1, below + 1] as [number, number], fill: withOpacity(color, item.display.fillOpacity) }],
    ),
    series: [{}, ...lines.map((line) => seriesOptions(line, times.length, lines.length))],
    hooks: {
      drawClear: [(self) => drawMarks(self, currentMarks(), colors)],
      draw: [(self) => drawThresholds(self, lines, colors)],
    },
  }
}

/**
 * The distance by which uPlot chooses the line to emphasize. It is infinite in graphs that only follow the pointer of
 * another graph, so that they emphasize none.
 */
const focusDistancePx = (plot: uPlot, _series: number, _at: number, linePx: number, pointerPx: number): number =>
  plot.over.matches(':hover') ? linePx - pointerPx : Infinity

/** Appends an opacity in percent to a `#rrggbb` colour. */
function withOpacity(color: string, opacity = 0): string {
  const alphaByte = Math.round(clamp(opacity, 0, 100) * 2.55)
  return color + alphaByte.toString(16).padStart(2, '0')
}

/** More gradients than this are slow to draw, and cannot be distinguished. */
const gradientLinesMax = 10
/** Up to this opacity in percent, the fill of an unstacked line counts as light. */
const lightFillOpacityMax = 25
/** In graphs with at most this many lines, the default line width is increased. */
const thickLinesMax = 30
/** From this many lines on, isolated samples are not drawn as points. */
const crowdedLinesMin = 100
const barWidthPxMax = 60

/** A fill that is strongest far from zero, so that overlapping areas stay clear. `opacity` is its average. */
const gradientFill = (color: string, opacity: number, scale: string) => (plot: uPlot) => {
  const { top, height } = plot.bbox
  /** Where the value 0 is: 0 at the top of the plot, and 1 at its bottom. */
  const zeroOffset = (plot.valToPos(0, scale, inCanvasPixels) - top) / height
  if (!Number.isFinite(zeroOffset)) return withOpacity(color, opacity)

  const gradient = plot.ctx.createLinearGradient(0, top, 0, top + height)
  const strong = withOpacity(color, opacity * 1.8)
  const faint = withOpacity(color, opacity * 0.2)
  if (zeroOffset > 0) gradient.addColorStop(0, strong)
  gradient.addColorStop(clamp(zeroOffset, 0, 1), faint)
  if (zeroOffset < 1) gradient.addColorStop(1, strong)
  return gradient
}

function seriesOptions({ item: { display }, color, scale }: Line, pointCount: number, lineCount: number): uPlot.Series {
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
  const isLine = drawStyle === 'line'
  const width = lineWidth === 1 && lineCount <= thickLinesMax ? 1.5 : lineWidth

  const isFilled = fillOpacity > 0 && !isPoints
  const isStacked = (display.stacking ?? 'none') !== 'none'
  const hasLightFill = isLine && !isStacked && fillOpacity <= lightFillOpacityMax
  const hasGradient = hasLightFill && lineCount <= gradientLinesMax
  // Overlapping fills would add up to a grey area
  const opacity = hasLightFill ? fillOpacity / Math.sqrt(lineCount) : fillOpacity

  const showsAllPoints = isPoints || pointsMode === 'always'
  const showsIsolatedPoints = isLine && lineCount < crowdedLinesMin
  return {
    scale,
    stroke: color,
    width: isPoints ? 0 : width,
    spanGaps: spansGaps,
    ...(isDashed && { dash: [6, 4] }),
    ...(isFilled && { fill: hasGradient ? gradientFill(color, opacity, scale) : withOpacity(color, opacity) }),
    ...(drawStyle === 'bars' && { paths: uPlot.paths.bars!({ size: [barShareOf(pointCount), barWidthPxMax] }) }),
    ...(isStepped && isLine && { paths: uPlot.paths.stepped!({ align: 1 }) }),
    ...(isPoints && { paths: () => null }),
    points: {
      size: isPoints ? 5 : 4,
      ...(isPoints && { stroke: color, fill: color }),
      show: (self, series) => showsAllPoints || (showsIsolatedPoints && isSparse(self.data[series]!)),
    },
  }
}

/** Whether all points have gaps around them, so that no line would be visible. */
function isSparse(column: ArrayLike<number | null | undefined>): boolean {
  let lastPointIndex = -Infinity
  for (let i = 0; i < column.length; i++) {
    if (typeof column[i] !== 'number') continue
    if (lastPointIndex === i - 1) return false
    lastPointIndex = i
  }
  return lastPointIndex >= 0
}
