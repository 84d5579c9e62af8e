// Draws events in graphs: restarts and new versions as dashed lines with icons, firing alerts as a strip at the top,
// and the annotations that the dashboard's file defines (kind `file`) as lines or shaded ranges.
import { ArrowUp, RotateCw, type IconNode } from 'lucide'
import type uPlot from 'uplot'
import { visible } from './colors.ts'
import type { PageColors } from './theme-colors.ts'

/** `color` is set for annotations of the file, and `level` for alerts. */
export type Mark = Readonly<{
  kind: 'restart' | 'version' | 'firing' | 'file'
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
  if (kind === 'version') return colors.main
  if (kind === 'file') return visible(color, colors.theme, contrastMin) || colors.main
  if (level === 'off') return colors.quiet
  return visible(level === 'bad' ? 'red' : 'orange', colors.theme, contrastMin)
}

/** A range is faint, because it lies behind the graph's lines. */
function opacityOf({ kind, fromMs, toMs }: Mark): number {
  if (kind === 'firing') return 1
  const isRange = toMs > fromMs
  return isRange ? 0.12 : 0.8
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
    else if (kind === 'file') ctx.fillRect(left, bbox.top, width, bbox.height)
    else drawEvent(plot, left, kind === 'restart' ? RotateCw : ArrowUp)
  }
  ctx.restore()
}

/** Draws a dashed vertical line below an icon. @param icon must consist of paths only. */
function drawEvent({ ctx, bbox }: uPlot, x: number, icon: IconNode): void {
  const size = iconPx * devicePixelRatio
  const dash = 3 * devicePixelRatio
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
