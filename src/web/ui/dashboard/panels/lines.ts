// Converts series to columns for uPlot: negated or stacked if wanted, each with the scale for its unit.
//
// In a column, null is a gap in the line. `undefined` is a time that only other queries have, across which the line
// continues.
import type uPlot from 'uplot'
import type { FieldData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { largest, smallest } from '../../../../core/base/extremes.ts'
import { durationTicks } from '../../graphs/ticks.ts'
import type { Theme } from '../colors.ts'
import { colorFor, rangeOf, type Item } from '../fields.ts'
import { joined } from '../frames.ts'
import { reduced, type Cell } from '../reduce.ts'
import { visible } from '../colors.ts'
import { withUnit } from '../units.ts'

/** In place of the index of a line. */
export const noLine = -1

export type Line = Readonly<{
  item: Item
  color: string
  /** The original values, for legend and pointer. */
  values: readonly (Cell | undefined)[]
  /** The values as they are drawn. */
  column: readonly (number | null | undefined)[]
  /** The key of its axis in `scales`. */
  scale: string
  /** Index of the line on which this one is stacked, or `noLine`. */
  below: number
}>
export type Lines = Readonly<{
  /** In seconds. */
  times: readonly number[]
  lines: readonly Line[]
  /** The settings of each axis, which are those of its first line. */
  scales: ReadonlyMap<string, FieldData>
}>

type Series = Pick<Line, 'item' | 'values'>

/** The key of a line's axis. Lines share an axis if they have the same unit, side and logarithmic base. */
const scaleOf = ({ unit = '', axis = '', logBase = 0 }: FieldData): string =>
  `${axis === 'right' ? 'right ' : ''}${unit} ${logBase}`

/** The least contrast ratio between a line and the background. */
const lineContrast = 3
/** uPlot's number for a logarithmic scale. */
const logarithmic = 3
/** The space above and below the lines, as a share of their range. */
const marginShare = 0.06
const axisDigitsMax = 6

export function linesOf(items: readonly Item[], theme: Theme): Lines {
  const itemByField = new Map(items.map((item) => [item.field, item]))
  // Aligns the items' tables of results (frames) on common times. `columns[i]` has the values of `fields[i]`
  const { times, columns, fields } = joined([...new Set(items.map(({ frame }) => frame))])
  const visibleSeries = fields.flatMap(({ field }, fieldIndex): Series[] => {
    const item = itemByField.get(field)
    if (item === undefined || item.display.isHidden === true) return []
    // A constant series is drawn as a horizontal line at its first value
    if (item.display.isConstant !== true) return [{ item, values: columns[fieldIndex]! }]
    return [{ item, values: new Array<Cell>(times.length).fill(reduced(field.values, 'firstNotNull')) }]
  })
  const totals = percentTotals(visibleSeries, times.length)

  const lines: Line[] = []
  const scales = new Map<string, FieldData>()
  /** For each stack: the sums so far, and the index of the line that was added last. */
  const stacks = new Map<string, { sums: Float64Array; topLine: number }>()
  for (const { item, values } of visibleSeries) {
    const { display } = item
    const scale = scaleOf(display)
    if (!scales.has(scale))
      scales.set(scale, display.stacking === 'percent' ? { ...display, unit: 'percent', min: 0, max: 100 } : display)

    // Mirrors the values or converts them to percentages, if wanted. Values that cannot be drawn become gaps
    const sign = display.isNegative === true ? -1 : 1
    const total = display.stacking === 'percent' ? totals.get(stackKeyOf(item, values)) : undefined
    const isLogarithmic = (display.logBase ?? 0) > 0
    let column = values.map((value, i) => {
      if (value === undefined) return undefined
      if (typeof value !== 'number' || !Number.isFinite(value)) return null
      if (isLogarithmic && value <= 0) return null
      if (total === undefined) return sign * value
      const onePercent = total[i]! / 100 || 1
      return (sign * value) / onePercent
    })

    let below = noLine
    if (display.stacking === 'normal' || display.stacking === 'percent') {
      const stack = stacks.get(stackKeyOf(item, values)) ?? { sums: new Float64Array(times.length), topLine: noLine }
      stacks.set(stackKeyOf(item, values), stack)
      below = stack.topLine
      stack.topLine = lines.length
      column = column.map((value, i) => {
        // At a gap in this line, the next one is stacked on the lines below
        if (typeof value !== 'number') return value
        stack.sums[i]! += value
        return stack.sums[i]!
      })
    }

    lines.push({ item, color: colorOf(item, theme), values, column, scale, below })
  }
  return { times: times.map((ms) => ms / 1000), lines, scales }
}

/** The key of a line's stack. Negative values are stacked downwards, separately from positive ones. */
function stackKeyOf({ display }: Item, values: Line['values']): string {
  const hasNegativeValues = values.some((value) => typeof value === 'number' && value < 0)
  const isMirrored = display.isNegative === true
  const isBelowZero = isMirrored ? !hasNegativeValues : hasNegativeValues
  return [scaleOf(display), display.stackGroup ?? 'A', display.drawStyle === 'bars', isBelowZero].join(' ')
}

/** For each stack of percentages, the sum of its values at each time. */
function percentTotals(visibleSeries: readonly Series[], length: number): ReadonlyMap<string, Float64Array> {
  const totals = new Map<string, Float64Array>()
  for (const { item, values } of visibleSeries) {
    if (item.display.stacking !== 'percent') continue
    const sums = totals.get(stackKeyOf(item, values)) ?? new Float64Array(length)
    totals.set(stackKeyOf(item, values), sums)
    for (const [i, value] of values.entries())
      if (typeof value === 'number' && Number.isFinite(value)) sums[i]! += value
  }
  return totals
}

/** A line has one colour: from the palette by default, and by its last value if the colour depends on values. */
function colorOf({ display, field, index }: Item, theme: Theme): string {
  const range = display.colorMode?.startsWith('continuous') === true ? rangeOf(display, [field]) : { min: 0, max: 100 }
  const lacksThresholds = display.colorMode === 'thresholds' && display.thresholds === undefined
  const colorMode = display.colorMode === undefined || lacksThresholds ? 'palette-classic' : display.colorMode

  const color = colorFor(reduced(field.values, 'lastNotNull'), { ...display, colorMode }, range, index, theme)
  return visible(color, theme, lineContrast) || '#888888'
}

export function scalesOfLines({ lines, scales }: Lines): uPlot.Scales {
  return Object.fromEntries(
    Array.from(scales, ([name, display]): [string, uPlot.Scale] => {
      const { logBase = 0 } = display
      if (logBase > 0) return [name, { distr: logarithmic, log: logBase === 2 ? 2 : 10 }]

      const linesOnScale = lines.filter(({ scale }) => scale === name)
      // Bars and stacks are compared by their heights, so their axis includes zero. That of plain lines need not: a
      // line from 66,600 to 67,000 would look flat
      const includesZero = linesOnScale.some(({ item, below }) => below !== noLine || item.display.drawStyle === 'bars')
      return [name, { range: (_, min, max) => axisRange(display, includesZero, min, max) }]
    }),
  )
}

/**
 * The range of an axis: with some space around the lines, beginning at zero if they are near it, and within the limits
 * that the panel configures.
 */
function axisRange(
  display: FieldData,
  includesZero: boolean,
  min: number | null,
  max: number | null,
): [number, number] {
  const finite = [min, max].filter((value): value is number => value !== null && Number.isFinite(value))
  const included = includesZero ? [...finite, 0] : finite
  let low = finite.length === 0 ? 0 : smallest(included)
  let high = finite.length === 0 ? 1 : largest(included)
  // `axisMin` and `axisMax` only widen the range, while `min` and `max` fix its ends
  if (display.axisMin !== undefined) low = Math.min(low, display.axisMin)
  if (display.axisMax !== undefined) high = Math.max(high, display.axisMax)
  if (low === high) [low, high] = rangeOfFlatLine(low)

  // Adds a margin, except at an end that is zero. The lower margin never makes a positive axis negative
  const margin = (high - low) * marginShare
  const lowWithMargin = low >= 0 ? Math.max(0, low - margin) : low - margin
  const highWithMargin = high === 0 ? 0 : high + margin

  low = display.min ?? lowWithMargin
  high = display.max ?? highWithMargin
  return low < high ? [low, high] : [low, low + 1]
}

function rangeOfFlatLine(value: number): [number, number] {
  if (value === 0) return [0, 1]
  return value > 0 ? [0, value * 1.2] : [value * 1.2, 0]
}

/** Labels of an axis, with as many digits as are needed to distinguish them. */
export function axisTexts(ticks: readonly (number | null)[], { unit, decimals }: FieldData): string[] {
  const texts = (digits?: number): string[] => ticks.map((tick) => (tick === null ? '' : withUnit(tick, unit, digits)))
  const areDistinct = (labels: readonly string[]): boolean => new Set(labels).size === labels.length
  const plain = durationTicks(ticks, unit) ?? texts()
  // A null is a tick that uPlot leaves unlabelled, as on a logarithmic axis
  if (areDistinct(plain) || ticks.includes(null)) return plain

  for (let digits = decimals ?? 1; digits <= axisDigitsMax; digits++) {
    const labels = texts(digits)
    if (areDistinct(labels)) return labels
  }
  return plain
}
