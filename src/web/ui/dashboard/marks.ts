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
const iconPx = 12

export function drawMarks(plot: uPlot, marks: readonly Mark[], colors: PageColors): void {
  const { ctx, bbox } = plot
  ctx.save()
  for (const { kind, fromMs, toMs, color = '', level = 'bad' } of marks) {
    const left = Math.max(bbox.left, plot.valToPos(fromMs / 1000, 'x', true))
    const right = Math.min(bbox.left + bbox.width, plot.valToPos(toMs / 1000, 'x', true))
    if (right < left) continue

    // A range is faint, because it lies behind the graph's lines
    ctx.globalAlpha = kind === 'firing' ? 1 : toMs > fromMs ? 0.12 : 0.8
    // `visible` adjusts a colour to the given contrast ratio against the theme's background
    ctx.fillStyle = {
      restart: colors.quiet,
      version: colors.main,
      firing: { bad: visible('red', colors.theme, 3), warning: visible('orange', colors.theme, 3), off: colors.quiet }[
        level
      ],
      file: visible(color, colors.theme, 3) || colors.main,
    }[kind]

    const width = Math.max((kind === 'firing' ? stripPx : 1) * devicePixelRatio, right - left)
    // The strip lies in the padding above the graph, where it covers no line
    if (kind === 'firing')
      ctx.fillRect(left, bbox.top - (stripPx + 2) * devicePixelRatio, width, stripPx * devicePixelRatio)
    else if (kind === 'file') ctx.fillRect(left, bbox.top, width, bbox.height)
    else drawEvent(plot, left, kind === 'restart' ? RotateCw : ArrowUp)
  }
  ctx.restore()
}

/** Draws a dashed vertical line below an icon. @param icon consists of paths only, on a grid of 24 by 24. */
function drawEvent({ ctx, bbox }: uPlot, x: number, icon: IconNode): void {
  const size = iconPx * devicePixelRatio
  const dash = 3 * devicePixelRatio
  for (let y = size; y < bbox.height - dash; y += 2 * dash)
    ctx.fillRect(Math.round(x), bbox.top + y, devicePixelRatio, dash)

  ctx.save()
  ctx.translate(x - size / 2, bbox.top - size / 6)
  ctx.scale(size / 24, size / 24)
  ctx.setLineDash([])
  Object.assign(ctx, { strokeStyle: ctx.fillStyle, lineWidth: 3, globalAlpha: 1 })
  for (const [, { d }] of icon) ctx.stroke(new Path2D(String(d)))
  ctx.restore()
}
