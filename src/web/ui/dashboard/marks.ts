// Draws events in graphs: restarts, new versions and annotations that were `posted` to the server as dashed lines with
// icons, firing alerts as a strip at the top, and the annotations that the dashboard's `file` defines as lines. An
// annotation of a period is shaded.
import { ArrowUp, Flag, RotateCw, type IconNode } from 'lucide'
import type uPlot from 'uplot'
import { visible } from './colors.ts'
import type { PageColors } from './theme-colors.ts'

/** `color` is set for annotations of the file, and `level` for alerts. */
export type Mark = Readonly<{
  kind: 'restart' | 'version' | 'firing' | 'file' | 'posted'
  fromMs: number
  toMs: number
  text: string
  color?: string
  level?: 'bad' | 'warning' | 'off'
}>

/** The height of the strip of a firing alert, and its least width. */
const stripPx = 4
/** The distance between that strip and the graph below it. */
const stripGapPx = 2
const iconPx = 12
/** The paths of an icon are on a square grid of this size. */
const iconGridSize = 24

/** The least contrast ratio of a mark's colour to the background. `visible` adjusts a colour until it has that. */
const contrastMin = 3

function colorOf({ kind, color = '', level = 'bad' }: Mark, colors: PageColors): string {
  if (kind === 'restart') return colors.quiet
  if (kind === 'version' || kind === 'posted') return colors.main
  if (kind === 'file') return visible(color, colors.theme, contrastMin) || colors.main
  if (level === 'off') return colors.quiet
  return visible(level === 'bad' ? 'red' : 'orange', colors.theme, contrastMin)
}

const lineOpacity = 0.8
const icons = { restart: RotateCw, version: ArrowUp, posted: Flag }

/** A range is faint, because it lies behind the graph's lines. */
function opacityOf({ kind, fromMs, toMs }: Mark): number {
  if (kind === 'firing') return 1
  const isRange = toMs > fromMs
  return isRange ? 0.12 : lineOpacity
}

export function drawMarks(plot: uPlot, marks: readonly Mark[], colors: PageColors): void {
  const { ctx, bbox } = plot
  const inCanvasPixels = true
  const xOf = (ms: number): number => plot.valToPos(ms / 1000, 'x', inCanvasPixels)

  ctx.save()
  for (const mark of marks) {
    const { kind, fromMs, toMs } = mark
    const left = Math.max(bbox.left, xOf(fromMs))
    const right = Math.min(bbox.left + bbox.width, xOf(toMs))
    if (right < left) continue

    ctx.globalAlpha = opacityOf(mark)
    ctx.fillStyle = colorOf(mark, colors)

    const width = Math.max((kind === 'firing' ? stripPx : 1) * devicePixelRatio, right - left)
    // The strip lies in the padding above the graph, where it covers no line
    if (kind === 'firing')
      ctx.fillRect(left, bbox.top - (stripPx + stripGapPx) * devicePixelRatio, width, stripPx * devicePixelRatio)
    else if (kind === 'file' || toMs > fromMs) ctx.fillRect(left, bbox.top, width, bbox.height)
    if (kind !== 'firing' && kind !== 'file') drawEvent(plot, left, icons[kind])
  }
  ctx.restore()
}

/** Draws a dashed vertical line below an icon. @param icon must consist of paths only. */
function drawEvent({ ctx, bbox }: uPlot, x: number, icon: IconNode): void {
  const size = iconPx * devicePixelRatio
  const dash = 3 * devicePixelRatio
  ctx.globalAlpha = lineOpacity
  for (let y = size; y < bbox.height - dash; y += 2 * dash)
    ctx.fillRect(Math.round(x), bbox.top + y, devicePixelRatio, dash)

  ctx.save()
  ctx.translate(x - size / 2, bbox.top - size / 6)
  ctx.scale(size / iconGridSize, size / iconGridSize)
  ctx.setLineDash([])
  Object.assign(ctx, { strokeStyle: ctx.fillStyle, lineWidth: 3, globalAlpha: 1 })
  for (const [, { d: pathData }] of icon) ctx.stroke(new Path2D(String(pathData)))
  ctx.restore()
}

const tooltipEventsMax = 5

/** The texts of events near this time: within a hundredth of the range. @param times in seconds. */
export function eventsAt(marks: readonly Mark[], times: ArrayLike<number>, timeIndex: number): readonly string[] {
  const rangeMs = (times[times.length - 1]! - times[0]!) * 1000
  // With few points, an event between two of them must be near one
  const aroundMs = Math.max(1, rangeMs / 100, rangeMs / Math.max(1, times.length - 1) / 2)
  const timeMs = times[timeIndex]! * 1000
  const nearbyMarks = marks.filter(({ fromMs, toMs }) => fromMs - aroundMs <= timeMs && timeMs <= toMs + aroundMs)
  return [...new Set(nearbyMarks.map(({ text }) => text))].slice(0, tooltipEventsMax)
}
