// Draws lines over time with uPlot. Can also show a threshold, and shade the periods in which an alert was active.
import { useEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { clamp, largest, smallest } from '../../../core/base/extremes.ts'
import {
  axisFont,
  fitted,
  hiddenCursor,
  inCanvasPixels,
  inChosenZone,
  plainAxis,
  redrawAxes,
  tallPx,
  timeAxis,
  zoomBy,
} from './canvas.ts'
import { decimalSteps } from './decimal-steps.ts'
import { stepsWithUnit, ticksWithUnit, valueText } from './values.ts'
import type { Columns } from './columns.ts'
import { colorOf, type LineStyle } from './line-colors.ts'
import { emphasize, lineWidth } from './line-width.ts'
import { colorNamed, onThemeChange } from '../browser/theme.ts'
import { drawMarks, type Mark } from '../dashboard/marks.ts'
import { usePageColors } from '../dashboard/theme-colors.ts'
import styles from './graph-plot.module.css'
import type { Pointer } from './tooltip.tsx'
import { useLater } from '../navigation/later.ts'

/** A period in which an alert was firing (`bad`) or pending (`waiting`). */
export type Shade = Readonly<{ fromMs: number; toMs: number; kind: 'bad' | 'waiting' }>

export type PlotProps = Readonly<{
  /** A column of times in seconds, then one of values for each line. */
  data: Columns
  startMs: number
  endMs: number
  heightPx?: number
  /** The index of the only line to show; null: all lines. */
  soloLine?: number | null
  isStacked?: boolean
  /** Lower end of the axis; null: a little below the lowest value. */
  lowest?: number | null
  threshold?: number | null
  shades?: readonly Shade[]
  marks?: readonly Mark[]
  zoom?: (startMs: number, endMs: number) => void
  lineStyles?: readonly LineStyle[]
  /**
   * Called with the index of the time under the pointer; null if there is none. If it is given, the arrow keys also
   * move through the times.
   */
  pointed?: (timeIndex: number | null) => void
  /** Unit of the values, with Grafana's name. */
  unit?: string
  /** Names of the lines. The tooltip shows them beside the values. */
  names?: readonly string[]
  /** The line whose name is under the pointer in the legend. */
  named?: number | null
  /** Time and values under the pointer, for screen readers. */
  pointedText?: string
  label: string
}>

/** A line within this distance of the pointer is emphasized. */
const focusPxByMouse = 16
const focusPxByTouch = 48
/** The number of steps on the time axis by which each key moves the cursor. */
const stepsByKey: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowRight: 1,
  PageDown: -10,
  PageUp: 10,
  Home: -Infinity,
  End: Infinity,
}

const noMarks: readonly Mark[] = []

export function Plot({
  data,
  startMs,
  endMs,
  heightPx,
  soloLine = null,
  isStacked = false,
  lowest = null,
  threshold = null,
  shades,
  marks = noMarks,
  zoom,
  lineStyles,
  pointed,
  named: hoveredLine = null,
  pointedText = '',
  unit = '',
  names,
  label,
}: PlotProps) {
  /** The position of the tooltip, with its time and the nearest line; null while it is hidden. */
  const [tooltipPointer, setTooltipPointer] = useState<Pointer | null>(null)
  const Tooltip = useLater(async () => (await import('./tooltip.tsx')).Tooltip)
  const plotRef = useRef<uPlot | null>(null)
  /** The index of the time at the cursor, for screen readers. */
  const [cursorIndex, setCursorIndex] = useState<number | null>(null)
  const container = useRef<HTMLDivElement>(null)

  // A change of the theme needs a new plot, because a canvas does not follow the style sheet
  const [themeChanges, setThemeChanges] = useState(0)
  useEffect(() => onThemeChange(() => setThemeChanges((count) => count + 1)), [])

  const colors = usePageColors()

  /** Gives the plot's hooks the current props, without a new plot at each rendering. */
  const latest = useRef({ zoom, pointed, unit, marks, colors })
  latest.current = { zoom, pointed, unit, marks, colors }
  /** The pointer's position, which is restored when new data replaces the plot. */
  const lastCursor = useRef<Readonly<{ left: number; top: number }> | null>(null)
  /** The index of the time at the cursor. A ref, because several keys may be pressed before the next rendering. */
  const latestCursorIndex = useRef<number | null>(null)

  const followCursor = (plot: uPlot): void => {
    // The position is negative while the cursor is hidden
    const { left = -1, top = -1 } = plot.cursor
    lastCursor.current = left < 0 ? null : { left, top }
    // The tooltip would hide what is being selected
    setTooltipPointer(plot.select.width > 0 ? null : pointerOf(plot))
    if (latest.current.pointed === undefined) return

    const timeIndex = plot.cursor.idx ?? null
    latestCursorIndex.current = timeIndex
    setCursorIndex(timeIndex)
    latest.current.pointed(timeIndex)
  }

  // Creates a new plot whenever its data or settings change
  useEffect(() => {
    const box = container.current
    if (box === null) return

    const drawBackground = (self: uPlot): void => {
      drawShades(self, shades ?? [], { bad: colorNamed('bad'), waiting: colorNamed('waiting') })
      // Stacked areas all reach down to zero, so each goes behind the previous ones
      if (isStacked) self.ctx.globalCompositeOperation = 'destination-over'
    }
    const drawForeground = (self: uPlot): void => {
      self.ctx.globalCompositeOperation = 'source-over'
      drawMarks(self, latest.current.marks, latest.current.colors)
      if (threshold !== null) drawThreshold(self, threshold, latest.current.unit, colorNamed('bad'))
    }

    const hasStrongLines = lineStyles?.some(({ isStrong }) => isStrong) === true
    const plot = new uPlot(
      {
        width: box.clientWidth,
        height: heightPx ?? tallPx(),
        padding: [10, 16, 0, 0],
        legend: { show: false },
        cursor: {
          y: false,
          drag: { x: latest.current.zoom !== undefined, y: false },
          focus: { prox: matchMedia('(pointer: coarse)').matches ? focusPxByTouch : focusPxByMouse },
          points: { size: 7 },
        },
        // The opacity of the other lines while one is emphasized. Stacked areas stay almost opaque, because they would
        // otherwise shine through each other
        focus: { alpha: isStacked ? 0.98 : 0.3 },
        ...inChosenZone(),
        scales: {
          x: { min: startMs / 1000, max: endMs / 1000 },
          y: { range: (_plot, min, max) => rangeOf({ min, max, threshold, includesZero: isStacked }, lowest) },
        },
        axes: axesOf(() => latest.current.unit),
        series: seriesOf(data, { lineStyles, isStacked, soloLine, hasShades: shades !== undefined }),
        hooks: {
          drawAxes: [drawBackground],
          draw: [drawForeground],
          setCursor: [followCursor],
          setSeries: [
            (self, line, options) => {
              if ('focus' in options && !hasStrongLines) emphasize(self.series, line)
            },
          ],
          setSelect: zoomBy((fromMs, toMs) => latest.current.zoom?.(fromMs, toMs)),
        },
      },
      isStacked ? stacked(data, soloLine) : data,
      box,
    )

    plotRef.current = plot
    if (lastCursor.current !== null) plot.setCursor(lastCursor.current)
    else if (latestCursorIndex.current !== null) pointAt(plot, latestCursorIndex.current)
    // Keeps the plot as wide as its box, and returns the function that destroys it
    return fitted(plot, box)
  }, [data, soloLine, isStacked, lowest, threshold, shades, heightPx, themeChanges])

  // uPlot's series 0 is the time axis, so line `i` is its series `i + 1`
  useEffect(
    () => plotRef.current?.setSeries(hoveredLine === null ? null : hoveredLine + 1, { focus: true }),
    [hoveredLine],
  )
  // The unit becomes known later, so only the axis is redrawn
  useEffect(() => {
    if (plotRef.current !== null) redrawAxes(plotRef.current)
  }, [unit])
  useEffect(() => {
    const rebuildsPaths = false
    plotRef.current?.redraw(rebuildsPaths)
  }, [marks])

  const [times] = data
  const lastIndex = times.length - 1
  const moveCursor = (event: KeyboardEvent): void => {
    const step = stepsByKey[event.key]
    if (step === undefined) return
    event.preventDefault()
    const next = clamp((latestCursorIndex.current ?? lastIndex) + step, 0, lastIndex)
    latestCursorIndex.current = next
    if (plotRef.current !== null) pointAt(plotRef.current, next)
  }
  const slider = {
    role: 'slider',
    tabIndex: 0,
    'aria-valuemin': 0,
    'aria-valuemax': Math.max(0, lastIndex),
    'aria-valuenow': cursorIndex ?? lastIndex,
    'aria-valuetext': pointedText,
  } as const
  // Hides the cursor when the focus leaves. No pointer event would ever remove one that the arrow keys have placed
  const hideCursor = (): void => {
    if (!container.current?.matches(':hover')) plotRef.current?.setCursor(hiddenCursor)
  }

  return (
    <div data-plot>
      {pointed === undefined ? (
        <div ref={container} class={styles.canvas} role="img" aria-label={label} />
      ) : (
        <div
          ref={container}
          class={styles.canvas}
          {...slider}
          aria-label={label}
          onKeyDown={moveCursor}
          onBlur={hideCursor}
        />
      )}
      {tooltipPointer !== null && Tooltip !== null && (
        <Tooltip pointer={tooltipPointer} {...{ data, soloLine, names, lineStyles, unit, marks }} />
      )}
    </div>
  )
}

const axisPxMin = 36
const axisPaddingPx = 12
const characterPx = 6.6

/** @param unit is called for each drawing, because the unit may become known later. */
function axesOf(unit: () => string): uPlot.Axis[] {
  return [
    timeAxis(),
    {
      ...plainAxis(),
      space: 40,
      size: (_plot, texts) => {
        const longestText = largest((texts ?? []).map((text) => text.length))
        return Math.max(axisPxMin, axisPaddingPx + characterPx * longestText)
      },
      incrs: () => stepsWithUnit(unit()) ?? decimalSteps,
      values: (_plot, ticks) => ticksWithUnit(ticks, unit()),
    },
  ]
}

type SeriesSettings = Readonly<{
  lineStyles: PlotProps['lineStyles']
  isStacked: boolean
  soloLine: number | null
  hasShades: boolean
}>

/** Appended to a `#rrggbb` colour, gives it an opacity of 8%. */
const faintAlpha = '14'

function seriesOf(
  [, ...valueColumns]: Columns,
  { lineStyles, isStacked, soloLine, hasShades }: SeriesSettings,
): uPlot.Series[] {
  const surface = colorNamed('raised')
  const showsOneLine = soloLine !== null || valueColumns.length === 1
  // A fill would change the colours of the shades
  const isFilled = showsOneLine && !hasShades

  const lines = valueColumns.map((_, i): uPlot.Series => {
    const { color, isDashed = false, isStrong = false } = lineStyles?.[i] ?? { color: colorOf(i) }
    return {
      stroke: color,
      width: isStrong ? 2 * lineWidth : lineWidth,
      ...(isDashed && { dash: [5, 4] }),
      ...(isFilled && { fill: color + faintAlpha }),
      ...(isStacked && { fill: `color-mix(in srgb, ${color} 40%, ${surface})` }),
      spanGaps: false,
      show: soloLine === null || soloLine === i,
      points: { show: (self, series) => hasOnlyIsolatedPoints(self.data[series]!) },
    }
  })
  const seriesOfTimeAxis = {}
  return [seriesOfTimeAxis, ...lines]
}

function pointAt(plot: uPlot, timeIndex: number): void {
  const [times] = plot.data
  plot.setCursor({ left: plot.valToPos(times[timeIndex]!, 'x'), top: plot.over.clientHeight / 2 })
}

function pointerOf({ cursor: { idx, left = -1, top = -1 }, series, over }: uPlot): Pointer | null {
  if (typeof idx !== 'number' || left < 0) return null

  // uPlot marks the nearest series with its private field `_focus`
  const [, ...lines] = series
  const line = lines.findIndex((options) => (options as { _focus?: boolean })._focus === true)
  return { area: over, leftPx: left, topPx: Math.max(0, top), timeIndex: idx, line: line < 0 ? null : line }
}

/** Whether all points have gaps around them, so that no line would be visible. */
function hasOnlyIsolatedPoints(column: ArrayLike<number | null | undefined>): boolean {
  let hasPoint = false
  for (let i = 0; i < column.length; i++) {
    if (typeof column[i] !== 'number') continue
    if (typeof column[i + 1] === 'number') return false
    hasPoint = true
  }
  return hasPoint
}

/** What the value axis must include. `min` and `max` are null if there are no values. */
type AxisContent = Readonly<{ min: number | null; max: number | null; threshold: number | null; includesZero: boolean }>

/** The space above and below the lines, as a share of their range. */
const marginShare = 0.08

function rangeOf(content: AxisContent, lowest: number | null): [number, number] {
  const [low, high] = rangeWithMargin(content)
  return lowest === null || lowest >= high ? [low, high] : [lowest, high]
}

/** The range of the value axis: the values and the threshold, with a margin. */
function rangeWithMargin({ min, max, threshold, includesZero }: AxisContent): [number, number] {
  const values = [min, max, threshold].filter((value) => value !== null && Number.isFinite(value)) as number[]
  if (values.length === 0) return [0, 1]

  const low = smallest(includesZero ? [...values, 0] : values)
  const high = largest(values)
  // A flat line has no range of its own. A threshold at zero needs some room below it
  if (low === 0 && high === 0) return [threshold === null ? 0 : -0.1, 1]
  if (low === high) return low > 0 ? [0, high * 1.2] : [low * 1.2, 0]

  const margin = (high - low) * marginShare
  // The threshold's tag, and a line at the threshold, must stay clear of the time axis
  if (threshold !== null && threshold - low < margin) return [low - 1.5 * margin, high + margin]
  // The axis has no negative part if no value is negative
  return [low >= 0 ? Math.max(0, low - margin) : low - margin, high + margin]
}

/** Adds to each value those of the previous lines. */
function stacked([times, ...valueColumns]: Columns, soloLine: number | null): Columns {
  const sums = new Float64Array(times.length)
  const columns = valueColumns.map((column, series) =>
    Array.from(column, (value, i) => {
      if (soloLine !== null && soloLine !== series) return null
      if (typeof value !== 'number') return null
      sums[i]! += value
      return sums[i]!
    }),
  )
  return [times, ...columns]
}

const shadeOpacity = 0.13
const shadeWidthMin = 2
const stripWidthPxMin = 3
const stripHeightPx = 4

function drawShades(plot: uPlot, shades: readonly Shade[], colorByKind: Readonly<Record<Shade['kind'], string>>): void {
  const { ctx, bbox } = plot
  ctx.save()
  for (const { fromMs, toMs, kind } of shades) {
    const left = Math.max(bbox.left, plot.valToPos(fromMs / 1000, 'x', inCanvasPixels))
    const right = Math.min(bbox.left + bbox.width, plot.valToPos(toMs / 1000, 'x', inCanvasPixels))
    if (right <= left) continue

    ctx.fillStyle = colorByKind[kind]
    ctx.globalAlpha = shadeOpacity
    ctx.fillRect(left, bbox.top, Math.max(shadeWidthMin, right - left), bbox.height)

    // The shade of a short period is hard to see, so a firing period (`bad`) also gets a solid strip at the top
    ctx.globalAlpha = 1
    const stripWidth = Math.max(stripWidthPxMin * devicePixelRatio, right - left)
    if (kind === 'bad') ctx.fillRect(left, bbox.top, stripWidth, stripHeightPx * devicePixelRatio)
  }
  ctx.restore()
}

function drawThreshold(plot: uPlot, threshold: number, unit: string, color: string): void {
  const { ctx, bbox } = plot
  const y = plot.valToPos(threshold, 'y', inCanvasPixels)
  ctx.save()
  ctx.strokeStyle = color
  ctx.fillStyle = color
  ctx.lineWidth = devicePixelRatio
  ctx.setLineDash([6 * devicePixelRatio, 4 * devicePixelRatio])
  ctx.beginPath()
  ctx.moveTo(bbox.left, y)
  ctx.lineTo(bbox.left + bbox.width, y)
  ctx.stroke()

  // The value stands on a filled tag, because lines may cross it
  const pixelRatio = devicePixelRatio
  const text = valueText(threshold, unit)
  ctx.font = axisFont.replace(/\d+/, (size) => String(Number(size) * pixelRatio))
  ctx.beginPath()
  const tagLeft = bbox.left + 4 * pixelRatio
  const tagHeight = 16 * pixelRatio
  const padding = 5 * pixelRatio
  const cornerRadius = 4 * pixelRatio
  ctx.roundRect(tagLeft, y - tagHeight / 2, ctx.measureText(text).width + 2 * padding, tagHeight, cornerRadius)
  ctx.fill()

  ctx.fillStyle = colorNamed('raised')
  ctx.textAlign = 'left'
  ctx.textBaseline = 'middle'
  ctx.fillText(text, tagLeft + padding, y + pixelRatio / 2)
  ctx.restore()
}
