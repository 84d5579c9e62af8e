// Draws the thresholds of a graph: as lines, as coloured areas between them, or both.
import type uPlot from 'uplot'
import { visible } from '../colors.ts'
import type { PageColors } from '../theme-colors.ts'
import type { Line } from './lines.ts'

/**
 * Uses the settings and the axis of the first series that has thresholds switched on. `visible(color, theme, 3)` gives
 * a colour a contrast of 3:1 to the background, and is '' for a transparent one.
 */
export function drawThresholds(plot: uPlot, lines: readonly Line[], colors: PageColors): void {
  const line = lines.find(({ item }) => (item.display.thresholdsStyle ?? 'off') !== 'off')
  if (line === undefined) return
  const { thresholds, thresholdsStyle = '' } = line.item.display
  const { ctx, bbox } = plot
  const scale = plot.scales[line.scale]
  const min = scale?.min ?? 0
  const max = scale?.max ?? 0
  const yOf = (value: number): number => plot.valToPos(Math.max(min, Math.min(max, value)), line.scale, true)
  const steps = (thresholds?.steps ?? []).map(({ value, color }, i) => ({
    // The first step is the base, whatever its value
    from: value === null || i === 0 ? -Infinity : thresholds!.isPercentage ? min + (value / 100) * (max - min) : value,
    color: visible(color, colors.theme, 3),
  }))
  ctx.save()
  ctx.lineWidth = devicePixelRatio
  ctx.setLineDash([6 * devicePixelRatio, 4 * devicePixelRatio])
  for (const [i, { from, color }] of steps.entries()) {
    const bottom = yOf(from)
    const top = yOf(steps[i + 1]?.from ?? Infinity)
    if (thresholdsStyle.includes('area') && color !== '') {
      ctx.globalAlpha = 0.12
      ctx.fillStyle = color
      ctx.fillRect(bbox.left, top, bbox.width, bottom - top)
    }
    if (thresholdsStyle === 'area' || from < min || from > max) continue
    ctx.globalAlpha = 1
    // A transparent step has no colour, so its line gets the colour of the step below
    ctx.strokeStyle = color || steps[i - 1]?.color || colors.bad
    ctx.beginPath()
    ctx.moveTo(bbox.left, bottom)
    ctx.lineTo(bbox.left + bbox.width, bottom)
    ctx.stroke()
  }
  ctx.restore()
}
