// Shared code for plots that uPlot draws: the time axis, zooming by dragging, resizing with the page, and drawing the
// cells of heat maps.
import uPlot from 'uplot'
import { chosenZone, timeText } from '../text.ts'
import { announceDrag } from './dragged-range.ts'
import { colorNamed } from '../browser/theme.ts'
import 'uplot/dist/uPlot.min.css'
import './graph-cursor.module.css'

export const axisFont = '11px "Geist Variable", system-ui, sans-serif'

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
export const tallPx = (): number => Math.round(Math.max(220, Math.min(420, innerHeight * 0.42, innerWidth * 0.7)))

/** Shows times in the chosen zone. */
export function inChosenZone(): Pick<uPlot.Options, 'tzDate'> {
  const zone = chosenZone()
  return zone === null ? {} : { tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), zone) }
}

export const timeTicks = (_plot: uPlot, times: number[], _axis: number, _space: number, step: number): string[] =>
  times.map((time, i) => timeTick(time, step, i === 0))

/** Formats a time with 24 hours. The day is shown below the first time, and where a day begins. */
function timeTick(time: number, stepSeconds: number, isFirst: boolean): string {
  const [day, clock] = timeText(time * 1000).split(' ') as [string, string]
  if (stepSeconds >= 86_400) return day
  // For steps below a second, the decimals without trailing zeros, such as `.25`
  const fraction =
    stepSeconds < 1
      ? time
          .toFixed(3)
          .slice(-4)
          .replace(/0{1,2}$/, '')
      : ''
  const short = stepSeconds < 60 ? clock + fraction : clock.slice(0, 5)
  return isFirst || clock === '00:00:00' ? `${short}\n${day}` : short
}

/** uPlot's `setSelect` hooks, which zoom to the dragged range. A selection below 8 px counts as a click. */
export const zoomBy = (zoom: (startMs: number, endMs: number) => void) => [
  (plot: uPlot): void => {
    const { left, width } = plot.select
    if (width < 8) return
    const startMs = plot.posToVal(left, 'x') * 1000
    const endMs = plot.posToVal(left + width, 'x') * 1000
    zoom(startMs, endMs)
    // Lets the page offer to show what changed in this range
    announceDrag(startMs, endMs)
  },
]

/** Resizes a plot whenever `box` changes its size. @returns a function that stops this, and destroys the plot. */
export function fitted(plot: uPlot, box: HTMLElement, heightOf = (): number => plot.height): () => void {
  const watch = new ResizeObserver(() => {
    const width = box.clientWidth
    const height = heightOf()
    if (width !== plot.width || Math.abs(height - plot.height) > 1) plot.setSize({ width, height })
  })
  watch.observe(box)
  // Unlike text on the page, text on a canvas is not drawn again when its typeface arrives
  const redraw = (): void => plot.redraw(false, true)
  document.fonts.addEventListener('loadingdone', redraw)
  return () => {
    document.fonts.removeEventListener('loadingdone', redraw)
    watch.disconnect()
    plot.destroy()
  }
}

/** The sides of a cell in seconds and in units of the other axis. `share` is relative to the fullest cell. */
type Cell = Readonly<{ from: number; to: number; low: number; high: number; share: number }>

/** @param color one colour, which is more opaque in fuller cells, or a colour for each share. */
export function drawCells(plot: uPlot, color: string | ((share: number) => string), cells: readonly Cell[]): void {
  const { ctx, bbox } = plot
  // Rounds to whole pixels, because cells that share a pixel would have a visible seam
  const pixel = (value: number, axis: 'x' | 'y'): number => Math.round(plot.valToPos(value, axis, true))
  ctx.save()
  ctx.beginPath()
  ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height)
  ctx.clip()
  for (const { from, to, low, high, share } of cells) {
    ctx.fillStyle = typeof color === 'string' ? color : color(share)
    // A square root makes small counts visible next to large ones
    if (typeof color === 'string') ctx.globalAlpha = 0.08 + 0.92 * Math.sqrt(share)
    const left = pixel(from, 'x')
    const top = pixel(high, 'y')
    ctx.fillRect(left, top, Math.max(1, pixel(to, 'x') - left), Math.max(1, pixel(low, 'y') - top))
  }
  ctx.restore()
}
