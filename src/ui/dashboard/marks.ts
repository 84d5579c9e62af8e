// Draws events in graphs: restarts and new versions as lines, firing alerts as a strip at the top, and annotations of the file.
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

const stripPx = 4

export function drawMarks(plot: uPlot, marks: readonly Mark[], colors: PageColors): void {
  const { ctx, bbox } = plot
  ctx.save()
  for (const { kind, fromMs, toMs, color = '', level = 'bad' } of marks) {
    const left = Math.max(bbox.left, plot.valToPos(fromMs / 1000, 'x', true))
    const right = Math.min(bbox.left + bbox.width, plot.valToPos(toMs / 1000, 'x', true))
    if (right < left) continue
    ctx.globalAlpha = kind === 'firing' ? 1 : toMs > fromMs ? 0.12 : 0.8
    ctx.fillStyle = {
      restart: visible('orange', colors.theme, 3),
      version: colors.main,
      firing: { bad: visible('red', colors.theme, 3), warning: visible('orange', colors.theme, 3), off: colors.quiet }[level],
      file: visible(color, colors.theme, 3) || colors.main,
    }[kind]
    const width = Math.max(devicePixelRatio, right - left)
    // The strip lies in the padding above the graph, where it covers no line
    if (kind === 'firing') ctx.fillRect(left, bbox.top - (stripPx + 2) * devicePixelRatio, width, stripPx * devicePixelRatio)
    else ctx.fillRect(left, bbox.top, width, bbox.height)
  }
  ctx.restore()
}
