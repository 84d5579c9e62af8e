// Draws the bars of a bar chart, side by side or stacked, with their values.
import type uPlot from 'uplot'
import { axisFont } from '../../graphs/canvas.ts'
import { ratios, visible } from '../colors.ts'
import { rangeOf, shownValue } from '../fields.ts'
import type { PageColors } from '../theme-colors.ts'
import type { Line } from './lines.ts'

/** In the pixels of the canvas. `base` and `end` are the heights at which it begins and ends. */
export type DrawnBar = Readonly<{ line: Line; group: number; left: number; width: number; base: number; end: number }>

/** The share of a group's width that its bars take. */
const groupShare = 0.75
const textPx = 14

const isStacked = ({ item }: Line): boolean => item.display.stacking !== 'none'

export function barsOf(plot: uPlot, lines: readonly Line[]): DrawnBar[] {
  const { top, height } = plot.bbox
  // Each axis has a stack of its own
  const slotOf = (line: Line): Line | string => (isStacked(line) ? line.scale : line)
  const slots = [...new Set(lines.map(slotOf))]
  const width = (groupShare * plot.bbox.width) / plot.data[0].length / slots.length
  return lines.flatMap((line) => {
    const yOf = (value: number): number => Math.max(top, Math.min(top + height, plot.valToPos(value, line.scale, true)))
    const offset = (slots.indexOf(slotOf(line)) - slots.length / 2) * width
    return line.column.flatMap((value, group) => {
      if (typeof value !== 'number') return []
      let below = lines[line.below]
      while (below !== undefined && typeof below.column[group] !== 'number') below = lines[below.below]
      const base = below?.column[group] ?? Math.max(0, plot.scales[line.scale]!.min!)
      return [{ line, group, left: plot.valToPos(group, 'x', true) + offset, width, base: yOf(base), end: yOf(value) }]
    })
  })
}

/** @param showValue `always`, `never`, or `auto` for the values that fit. */
export function drawBars({ ctx }: uPlot, bars: readonly DrawnBar[], colors: PageColors, showValue = 'auto'): void {
  const px = devicePixelRatio
  const range = rangeOf({}, [...new Set(bars.map(({ line }) => line.item.field))])
  const byGroup = Map.groupBy(bars, ({ group }) => group)
  ctx.save()
  ctx.font = axisFont.replace(/\d+/, (size) => String(Number(size) * px))
  ctx.textAlign = 'center'
  ctx.textBaseline = 'middle'
  for (const { line, group, left, width, base, end } of bars) {
    const { display, index } = line.item
    const own = { min: display.min ?? range.min, max: display.max ?? range.max }
    const { text, color } = shownValue(line.values[group] ?? null, display, own, index, colors.theme, 1)
    const gap = width > 6 * px ? px : 0
    ctx.fillStyle = visible(color, colors.theme, ratios.area) || line.color
    ctx.fillRect(left + gap, Math.min(base, end), Math.max(px, width - 2 * gap), Math.max(px, Math.abs(base - end)))
    if (showValue === 'never' || width < textPx * px) continue
    const textWidth = ctx.measureText(text).width
    const isInside = isStacked(line) && byGroup.get(group)!.length > 1
    if ((showValue !== 'always' && textWidth > width) || (isInside && Math.abs(base - end) < textPx * px)) continue
    const x = left + width / 2
    const y = isInside ? (base + end) / 2 : Math.min(base, end) - (textPx * px) / 2
    // No colour of text is legible on all bars
    ctx.fillStyle = '#0009'
    if (isInside) ctx.fillRect(x - textWidth / 2 - 3 * px, y - (textPx * px) / 2, textWidth + 6 * px, textPx * px)
    ctx.fillStyle = isInside ? '#fff' : colors.quiet
    ctx.fillText(text, x, y)
  }
  ctx.restore()
}
