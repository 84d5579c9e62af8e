// Shared code for plots that uPlot draws: the time axis, zooming by dragging, resizing with the page, and drawing the
// cells of heat maps.
import uPlot from 'uplot'
import { chosenZone, timeText } from '../text.ts'
import { announceDrag } from './dragged-range.ts'
import { colorNamed } from '../browser/theme.ts'
import 'uplot/dist/uPlot.min.css'
import './graph-cursor.module.css'

export const axisFont = '11px "Geist Variable", system-ui, sans-serif'

/** The last argument of uPlot's `valToPos`, for a position in the pixels of the canvas instead of those of CSS. */
export const inCanvasPixels = true
/** uPlot's position for a cursor that is not shown. */
export const hiddenCursor = { left: -10, top: -10 }

const tallPxMin = 220
const tallPxMax = 420
const minuteSeconds = 60
const daySeconds = 86_400
/** A narrower selection counts as a click. */
const dragPxMin = 8
/** The opacity of a heat map's cells, from the emptiest to the fullest. */
const opacityMin = 0.08
const opacityRange = 0.92

/** An axis in the present theme's colours, with a faint grid and without tick marks. */
export const plainAxis = (): uPlot.Axis => ({
  stroke: colorNamed('quiet'),
  grid: { stroke: colorNamed('rule'), width: 1 },
  ticks: { show: false },
  font: axisFont,
  gap: 8,
})

export const timeAxis = (): uPlot.Axis => ({ ...plainAxis(), space: 68, size: 40, lineGap: 1.3, values: timeTicks })

/** The height of a graph that is the main content of its page. */
export function tallPx(): number {
  const fittingPx = Math.min(innerHeight * 0.42, innerWidth * 0.7)
  return Math.round(Math.max(tallPxMin, Math.min(tallPxMax, fittingPx)))
}

/** Shows times in the chosen zone. */
export function inChosenZone(): Pick<uPlot.Options, 'tzDate'> {
  const zone = chosenZone()
  return zone === null ? {} : { tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), zone) }
}

/** The labels of a time axis, with the parameters that uPlot passes. Times and `step` are in seconds. */
export const timeTicks = (_plot: uPlot, times: number[], _axis: number, _space: number, step: number): string[] =>
  times.map((time, i) => timeTick(time, step, { isFirst: i === 0 }))

/** Formats a time with 24 hours. The day is shown below the first time, and where a day begins. */
function timeTick(time: number, stepSeconds: number, { isFirst }: Readonly<{ isFirst: boolean }>): string {
  const [day, clock] = timeText(time * 1000).split(' ') as [string, string]
  if (stepSeconds >= daySeconds) return day

  const fraction = stepSeconds < 1 ? fractionText(time) : ''
  const short = stepSeconds < minuteSeconds ? clock + fraction : clock.slice(0, 'hh:mm'.length)
  return isFirst || clock === '00:00:00' ? `${short}\n${day}` : short
}

/** The decimals of a time in seconds, without needless zeros: `.25`, or `.0`. */
function fractionText(seconds: number): string {
  const threeDecimals = seconds.toFixed(3).slice(-'.000'.length)
  return threeDecimals.replace(/0{1,2}$/, '')
}

/** uPlot's `setSelect` hooks, which zoom to the dragged range. */
export const zoomBy = (zoom: (startMs: number, endMs: number) => void) => [
  (plot: uPlot): void => {
    const { left, width } = plot.select
    if (width < dragPxMin) return
    const startMs = plot.posToVal(left, 'x') * 1000
    const endMs = plot.posToVal(left + width, 'x') * 1000
    zoom(startMs, endMs)
    // Lets the page offer to show what changed in this range
    announceDrag(startMs, endMs)
  },
]

/** Draws a plot again with newly measured axes, but keeps the paths of its lines. */
export function redrawAxes(plot: uPlot): void {
  const rebuildsPaths = false
  const recalculatesAxes = true
  plot.redraw(rebuildsPaths, recalculatesAxes)
}

/** Resizes a plot whenever `box` changes its size. @returns a function that stops this, and destroys the plot. */
export function fitted(plot: uPlot, box: HTMLElement, currentHeightPx = (): number => plot.height): () => void {
  const observer = new ResizeObserver(() => {
    const width = box.clientWidth
    const height = currentHeightPx()
    if (width !== plot.width || Math.abs(height - plot.height) > 1) plot.setSize({ width, height })
  })
  observer.observe(box)

  // Unlike text on the page, text on a canvas is not drawn again when its typeface arrives
  const redraw = (): void => redrawAxes(plot)
  document.fonts.addEventListener('loadingdone', redraw)
  return () => {
    document.fonts.removeEventListener('loadingdone', redraw)
    observer.disconnect()
    plot.destroy()
  }
}

/** The sides of a cell in seconds and in units of the other axis. `share` is relative to the fullest cell. */
type Cell = Readonly<{ from: number; to: number; low: number; high: number; share: number }>

/** @param color one colour, which is more opaque in fuller cells, or a colour for each share. */
export function drawCells(plot: uPlot, color: string | ((share: number) => string), cells: readonly Cell[]): void {
  const { ctx, bbox } = plot
  // Rounds to whole pixels, because cells that share a pixel would have a visible seam
  const pixel = (value: number, axis: 'x' | 'y'): number => Math.round(plot.valToPos(value, axis, inCanvasPixels))

  ctx.save()
  ctx.beginPath()
  ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height)
  ctx.clip()

  for (const { from, to, low, high, share } of cells) {
    ctx.fillStyle = typeof color === 'string' ? color : color(share)
    // A square root makes small counts visible next to large ones
    if (typeof color === 'string') ctx.globalAlpha = opacityMin + opacityRange * Math.sqrt(share)
    const left = pixel(from, 'x')
    const top = pixel(high, 'y')
    ctx.fillRect(left, top, Math.max(1, pixel(to, 'x') - left), Math.max(1, pixel(low, 'y') - top))
  }
  ctx.restore()
}
