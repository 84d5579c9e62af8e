// Draws the bars of a bar chart, side by side or stacked, with their values.
//
// A line is a series, as in graphs. A group is the bars above one name of the axis, and has a slot for each stack and
// for each series that is not stacked.
//
// A line's `values` are the original numbers, and its `column` has the heights after stacking. `below` is the index of
// the line on which it is stacked. If there is none, it is -1, so `lines[below]` is undefined.
import type uPlot from 'uplot'
import { clamp } from '../../../../core/base/extremes.ts'
import { axisFont, inCanvasPixels } from '../../graphs/canvas.ts'
import { ratios, visible } from '../colors.ts'
import { rangeOf, shownValue } from '../fields.ts'
import type { PageColors } from '../theme-colors.ts'
import type { Line } from './lines.ts'

/** A bar in the pixels of the canvas. `base` and `end` are the y coordinates at which it begins and ends. */
export type DrawnBar = Readonly<{ line: Line; group: number; left: number; width: number; base: number; end: number }>

/** The share of a group's width that its bars take. */
const groupShare = 0.75
/** The height of a value's text. Bars that are narrower than this get none. */
const textPx = 14
/** Bars that are wider than this get a gap of one pixel on each side. */
const gaplessWidthPxMax = 6

const isStacked = ({ item }: Line): boolean => item.display.stacking !== 'none'

export function barsOf(plot: uPlot, lines: readonly Line[]): DrawnBar[] {
  const { top, height } = plot.bbox
  // Each axis has a stack of its own
  const slotOf = (line: Line): Line | string => (isStacked(line) ? line.scale : line)
  const slots = [...new Set(lines.map(slotOf))]
  const [groupPositions] = plot.data
  const width = (groupShare * plot.bbox.width) / groupPositions.length / slots.length

  return lines.flatMap((line) => {
    const yOf = (value: number): number => clamp(plot.valToPos(value, line.scale, inCanvasPixels), top, top + height)
    const offset = (slots.indexOf(slotOf(line)) - slots.length / 2) * width
    return line.column.flatMap((value, group) => {
      if (typeof value !== 'number') return []

      // A stacked bar begins on the nearest line below that has a value in this group
      let below = lines[line.below]
      while (below !== undefined && typeof below.column[group] !== 'number') below = lines[below.below]
      const base = below?.column[group] ?? Math.max(0, plot.scales[line.scale]!.min!)

      const left = plot.valToPos(group, 'x', inCanvasPixels) + offset
      return [{ line, group, left, width, base: yOf(base), end: yOf(value) }]
    })
  })
}

/** @param showValue `always`, `never`, or `auto` for the values that fit. */
export function drawBars({ ctx }: uPlot, bars: readonly DrawnBar[], colors: PageColors, showValue = 'auto'): void {
  const pixelRatio = devicePixelRatio
  const fields = [...new Set(bars.map(({ line }) => line.item.field))]
  const rangeOfAllBars = rangeOf({}, fields)
  const byGroup = Map.groupBy(bars, ({ group }) => group)

  ctx.save()
  ctx.font = axisFont.replace(/\d+/, (size) => String(Number(size) * pixelRatio))
  ctx.textAlign = 'center'
  ctx.textBaseline = 'middle'

  for (const bar of bars) {
    const { line, group, left, width, base, end } = bar
    const { display, index } = line.item
    const seriesRange = { min: display.min ?? rangeOfAllBars.min, max: display.max ?? rangeOfAllBars.max }
    const { text, color } = shownValue(line.values[group] ?? null, display, {
      range: seriesRange,
      index,
      theme: colors.theme,
    })

    const gap = width > gaplessWidthPxMax * pixelRatio ? pixelRatio : 0
    ctx.fillStyle = visible(color, colors.theme, ratios.area) || line.color
    // Each bar is at least one pixel wide and high
    const filledWidth = Math.max(pixelRatio, width - 2 * gap)
    const filledHeight = Math.max(pixelRatio, Math.abs(base - end))
    ctx.fillRect(left + gap, Math.min(base, end), filledWidth, filledHeight)

    if (showValue === 'never' || width < textPx * pixelRatio) continue
    const isInside = isStacked(line) && byGroup.get(group)!.length > 1
    drawValue(ctx, bar, {
      text,
      color: isInside ? '#fff' : colors.quiet,
      isInside,
      mayOverflow: showValue === 'always',
    })
  }
  ctx.restore()
}

type ValueLabel = Readonly<{ text: string; color: string; isInside: boolean; mayOverflow: boolean }>

/** Writes a value above or inside its bar, if there is room. */
function drawValue(ctx: CanvasRenderingContext2D, { left, width, base, end }: DrawnBar, label: ValueLabel): void {
  const { text, color, isInside, mayOverflow } = label
  const textWidth = ctx.measureText(text).width
  const textHeight = textPx * devicePixelRatio
  if (textWidth > width && !mayOverflow) return
  if (isInside && Math.abs(base - end) < textHeight) return

  const x = left + width / 2
  const y = isInside ? (base + end) / 2 : Math.min(base, end) - textHeight / 2
  if (isInside) {
    // No colour of text is legible on all bars, so the text gets a dark background
    const padding = 3 * devicePixelRatio
    ctx.fillStyle = '#0009'
    ctx.fillRect(x - textWidth / 2 - padding, y - textHeight / 2, textWidth + 2 * padding, textHeight)
  }

  ctx.fillStyle = color
  ctx.fillText(text, x, y)
}
