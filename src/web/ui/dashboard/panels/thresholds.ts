// Draws the thresholds of a graph: as lines, as coloured areas between them, or both.
import type uPlot from 'uplot'
import { clamp } from '../../../../core/base/extremes.ts'
import { inCanvasPixels } from '../../graphs/canvas.ts'
import { ratios, visible } from '../colors.ts'
import type { PageColors } from '../theme-colors.ts'
import type { Line } from './lines.ts'

const areaOpacity = 0.12

/** Uses the settings and the axis of the first series that has thresholds switched on. */
export function drawThresholds(plot: uPlot, lines: readonly Line[], colors: PageColors): void {
  const line = lines.find(({ item }) => (item.display.thresholdsStyle ?? 'off') !== 'off')
  if (line === undefined) return

  const { thresholds, thresholdsStyle = '' } = line.item.display
  const { ctx, bbox } = plot
  const scale = plot.scales[line.scale]
  const min = scale?.min ?? 0
  const max = scale?.max ?? 0
  const yOf = (value: number): number => plot.valToPos(clamp(value, min, max), line.scale, inCanvasPixels)

  const toAxisValue = (value: number): number => (thresholds!.isPercentage ? min + (value / 100) * (max - min) : value)
  const steps = (thresholds?.steps ?? []).map(({ value, color }, i) => ({
    // The first step is the base, whatever its value
    from: value === null || i === 0 ? -Infinity : toAxisValue(value),
    // Adjusted to have enough contrast to the background; '' for a transparent step
    color: visible(color, colors.theme, ratios.line),
  }))

  ctx.save()
  ctx.lineWidth = devicePixelRatio
  ctx.setLineDash([6 * devicePixelRatio, 4 * devicePixelRatio])
  for (const [i, { from, color }] of steps.entries()) {
    const bottom = yOf(from)
    const top = yOf(steps[i + 1]?.from ?? Infinity)
    if (thresholdsStyle.includes('area') && color !== '') {
      ctx.globalAlpha = areaOpacity
      ctx.fillStyle = color
      ctx.fillRect(bbox.left, top, bbox.width, bottom - top)
    }

    const isOutsideAxis = from < min || from > max
    if (thresholdsStyle === 'area' || isOutsideAxis) continue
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
