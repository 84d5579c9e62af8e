// Draws lines over time with uPlot. Can also show a threshold, and shade the periods in which an alert was active.
import { useEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { largest, smallest } from './extremes.ts'
import { axisFont, fitted, inChosenZone, plainAxis, tallPx, timeAxis, zoomBy } from './canvas.ts'
import { decimalSteps } from './decimal-steps.ts'
import { stepsWithUnit, ticksWithUnit, valueText } from './values.ts'
import type { Columns } from './columns.ts'
import { colorOf, type LineStyle } from './line-colors.ts'
import { emphasize, lineWidth } from './line-width.ts'
import { colorNamed, onThemeChange } from '../browser/theme.ts'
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
  /** The only line to show; null: all lines. */
  only?: number | null
  isStacked?: boolean
  /** Lower end of the axis; null: a little below the lowest value. */
  lowest?: number | null
  threshold?: number | null
  shades?: readonly Shade[]
  zoom?: (startMs: number, endMs: number) => void
  lineStyles?: readonly LineStyle[]
  /**
   * Called with the index of the time under the pointer; null if there is none. If it is given, the arrow keys also
   * move through the times.
   */
  pointed?: (at: number | null) => void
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

export function Plot({
  data,
  startMs,
  endMs,
  heightPx,
  only = null,
  isStacked = false,
  lowest = null,
  threshold = null,
  shades,
  zoom,
  lineStyles,
  pointed,
  named = null,
  pointedText = '',
  unit = '',
  names,
  label,
}: PlotProps) {
  /** The position of the tooltip, with its time and the nearest line; null while it is hidden. */
  const [near, setNear] = useState<Pointer | null>(null)
  const Tooltip = useLater(async () => (await import('./tooltip.tsx')).Tooltip)
  /** The current plot. */
  const shown = useRef<uPlot | null>(null)
  /** The index of the time at the cursor, for screen readers. */
  const [at, setAt] = useState<number | null>(null)
  const place = useRef<HTMLDivElement>(null)
  const [themeChanges, setThemeChanges] = useState(0)
  useEffect(() => onThemeChange(() => setThemeChanges((count) => count + 1)), [])
  /** Gives the plot's hooks the current props, without a new plot at each rendering. */
  const latest = useRef({ zoom, pointed, unit })
  latest.current = { zoom, pointed, unit }
  /** The pointer's position, which is restored when new data replaces the plot. */
  const pointer = useRef<Readonly<{ left: number; top: number }> | null>(null)
  /** The index of the time at the cursor. A ref, because several keys may be pressed before the next rendering. */
  const reached = useRef<number | null>(null)
  useEffect(() => {
    const box = place.current
    if (box === null) return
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
          focus: { prox: matchMedia('(pointer: coarse)').matches ? 48 : 16 },
          points: { size: 7 },
        },
        // A stacked area would shine through dimmed areas below it
        focus: { alpha: isStacked ? 0.98 : 0.3 },
        ...inChosenZone(),
        scales: {
          x: { min: startMs / 1000, max: endMs / 1000 },
          y: { range: (_plot, min, max) => rangeOf(min, max, threshold, isStacked, lowest) },
        },
        axes: axesOf(() => latest.current.unit),
        series: seriesOf(data, lineStyles, isStacked, only, shades !== undefined),
        hooks: {
          drawAxes: [
            (self) => drawShades(self, shades ?? [], { bad: colorNamed('bad'), waiting: colorNamed('waiting') }),
            // Stacked areas all reach down to zero, so each goes behind the previous ones
            ({ ctx }) => isStacked && (ctx.globalCompositeOperation = 'destination-over'),
          ],
          draw: [
            ({ ctx }) => (ctx.globalCompositeOperation = 'source-over'),
            (self) => threshold !== null && drawThreshold(self, threshold, latest.current.unit, colorNamed('bad')),
          ],
          setCursor: [
            (self) => {
              const { left = -1, top = -1 } = self.cursor
              pointer.current = left < 0 ? null : { left, top }
              // The tooltip would hide what is being selected
              setNear(self.select.width > 0 ? null : pointerOf(self))
              if (latest.current.pointed === undefined) return
              reached.current = self.cursor.idx ?? null
              setAt(reached.current)
              latest.current.pointed(self.cursor.idx ?? null)
            },
          ],
          setSeries: [(self, line, options) => 'focus' in options && !hasStrongLines && emphasize(self.series, line)],
          setSelect: zoomBy((fromMs, toMs) => latest.current.zoom?.(fromMs, toMs)),
        },
      },
      isStacked ? stacked(data, only) : data,
      box,
    )
    shown.current = plot
    if (pointer.current !== null) plot.setCursor(pointer.current)
    else if (reached.current !== null) pointAt(plot, reached.current)
    // Keeps the plot as wide as its box, and returns the function that destroys it
    return fitted(plot, box)
  }, [data, only, isStacked, lowest, threshold, shades, heightPx, themeChanges])
  // uPlot's series 0 is the time axis, so line `i` is its series `i + 1`
  useEffect(() => shown.current?.setSeries(named === null ? null : named + 1, { focus: true }), [named])
  // The unit becomes known later, so only the axis is redrawn
  useEffect(() => shown.current?.redraw(false, true), [unit])
  const last = data[0].length - 1
  const move = (event: KeyboardEvent): void => {
    const step = { ArrowLeft: -1, ArrowRight: 1, PageDown: -10, PageUp: 10, Home: -Infinity, End: Infinity }[event.key]
    if (step === undefined) return
    event.preventDefault()
    const next = Math.max(0, Math.min(last, (reached.current ?? last) + step))
    reached.current = next
    if (shown.current !== null) pointAt(shown.current, next)
  }
  const slider = {
    role: 'slider',
    tabIndex: 0,
    'aria-valuemin': 0,
    'aria-valuemax': Math.max(0, last),
    'aria-valuenow': at ?? last,
    'aria-valuetext': pointedText,
  } as const
  // Hides the cursor when the focus leaves. No pointer event would ever remove one that the arrow keys have placed
  const leave = (): void => void (place.current?.matches(':hover') || shown.current?.setCursor({ left: -10, top: -10 }))
  return (
    <div data-plot>
      {pointed === undefined ? (
        <div ref={place} class={styles.canvas} role="img" aria-label={label} />
      ) : (
        <div ref={place} class={styles.canvas} {...slider} aria-label={label} onKeyDown={move} onBlur={leave} />
      )}
      {near !== null && Tooltip !== null && <Tooltip pointer={near} {...{ data, only, names, lineStyles, unit }} />}
    </div>
  )
}

/** @param unit is called for each drawing, because the unit may become known later. */
function axesOf(unit: () => string): uPlot.Axis[] {
  return [
    timeAxis(),
    {
      ...plainAxis(),
      space: 40,
      size: (_plot, texts) => Math.max(36, 12 + 6.6 * largest((texts ?? []).map((text) => text.length))),
      incrs: () => stepsWithUnit(unit()) ?? decimalSteps,
      values: (_plot, ticks) => ticksWithUnit(ticks, unit()),
    },
  ]
}

function seriesOf(
  data: Columns,
  lineStyles: PlotProps['lineStyles'],
  isStacked: boolean,
  only: number | null,
  hasShades: boolean,
): uPlot.Series[] {
  const surface = colorNamed('raised')
  // A fill would change the colours of the shades
  const isFilled = !hasShades && (only !== null || data.length === 2)
  const lines = data.slice(1).map((_, i): uPlot.Series => {
    const { color, isDashed = false, isStrong = false } = lineStyles?.[i] ?? { color: colorOf(i) }
    return {
      stroke: color,
      width: isStrong ? 2 * lineWidth : lineWidth,
      ...(isDashed && { dash: [5, 4] }),
      ...(isFilled && { fill: `${color}14` }),
      ...(isStacked && { fill: `color-mix(in srgb, ${color} 40%, ${surface})` }),
      spanGaps: false,
      show: only === null || only === i,
      points: { show: (self, series) => isLonely(self.data[series]!) },
    }
  })
  return [{}, ...lines]
}

const pointAt = (plot: uPlot, index: number): void =>
  plot.setCursor({ left: plot.valToPos(plot.data[0][index]!, 'x'), top: plot.over.clientHeight / 2 })

function pointerOf({ cursor: { idx, left = -1, top = -1 }, series, over }: uPlot): Pointer | null {
  // uPlot marks the nearest series with its private field `_focus`
  const line = series.findIndex((one, i) => i > 0 && (one as { _focus?: boolean })._focus === true) - 1
  return typeof idx !== 'number' || left < 0
    ? null
    : { area: over, leftPx: left, topPx: Math.max(0, top), at: idx, line: line < 0 ? null : line }
}

/** Whether all points have gaps around them, so that no line would be visible. */
function isLonely(column: ArrayLike<number | null | undefined>): boolean {
  let isAlone = false
  for (let i = 0; i < column.length; i++) {
    if (typeof column[i] !== 'number') continue
    if (typeof column[i + 1] === 'number') return false
    isAlone = true
  }
  return isAlone
}

function rangeOf(
  min: number | null,
  max: number | null,
  threshold: number | null,
  fromZero: boolean,
  lowest: number | null,
): [number, number] {
  const [low, high] = roomyRange(min, max, threshold, fromZero)
  return lowest === null || lowest >= high ? [low, high] : [lowest, high]
}

/** The range of the value axis: the values and the threshold, with a margin. */
function roomyRange(
  min: number | null,
  max: number | null,
  threshold: number | null,
  fromZero: boolean,
): [number, number] {
  const all = [min, max, threshold].filter((value) => value !== null && Number.isFinite(value)) as number[]
  if (all.length === 0) return [0, 1]
  const low = Math.min(smallest(all), smallest(fromZero ? [0] : []))
  const high = largest(all)
  if (low === high) return low === 0 ? [threshold === null ? 0 : -0.1, 1] : low > 0 ? [0, high * 1.2] : [low * 1.2, 0]
  const room = (high - low) * 0.08
  // The threshold's tag, and a line at the threshold, must stay clear of the time axis
  if (threshold !== null && threshold - low < room) return [low - 1.5 * room, high + room]
  // The axis has no negative part if no value is negative
  return [low >= 0 && low - room < 0 ? 0 : low - room, high + room]
}

function stacked(data: Columns, only: number | null): Columns {
  const sums = new Float64Array(data[0].length)
  const columns = data.slice(1).map((column, series) =>
    Array.from(column, (value, i) => {
      if (only !== null && only !== series) return null
      if (typeof value !== 'number') return null
      return (sums[i]! += value)
    }),
  )
  return [data[0], ...columns]
}

function drawShades(plot: uPlot, shades: readonly Shade[], colorsOf: Readonly<Record<Shade['kind'], string>>): void {
  const { ctx, bbox } = plot
  ctx.save()
  for (const { fromMs, toMs, kind } of shades) {
    const left = Math.max(bbox.left, plot.valToPos(fromMs / 1000, 'x', true))
    const right = Math.min(bbox.left + bbox.width, plot.valToPos(toMs / 1000, 'x', true))
    if (right <= left) continue
    ctx.fillStyle = colorsOf[kind]
    ctx.globalAlpha = 0.13
    ctx.fillRect(left, bbox.top, Math.max(2, right - left), bbox.height)
    // The shade of a short period is hard to see, so a firing period (`bad`) also gets a solid strip at the top
    ctx.globalAlpha = 1
    if (kind === 'bad') ctx.fillRect(left, bbox.top, Math.max(3 * devicePixelRatio, right - left), 4 * devicePixelRatio)
  }
  ctx.restore()
}

function drawThreshold(plot: uPlot, threshold: number, unit: string, color: string): void {
  const { ctx, bbox } = plot
  const y = plot.valToPos(threshold, 'y', true)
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
  const px = devicePixelRatio
  const text = valueText(threshold, unit)
  ctx.font = axisFont.replace(/\d+/, (size) => String(Number(size) * px))
  ctx.beginPath()
  ctx.roundRect(bbox.left + 4 * px, y - 8 * px, ctx.measureText(text).width + 10 * px, 16 * px, 4 * px)
  ctx.fill()
  ctx.fillStyle = colorNamed('raised')
  ctx.textAlign = 'left'
  ctx.textBaseline = 'middle'
  ctx.fillText(text, bbox.left + 9 * px, y + px / 2)
  ctx.restore()
}
