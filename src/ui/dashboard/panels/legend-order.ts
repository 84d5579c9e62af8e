// The order of a legend's entries: by their names, or by one of their figures.
import type { PanelOptions } from '../../../../protocols/http/dashboards.ts'
import type { Item } from '../fields.ts'
import { reduced } from '../reduce.ts'

export const nameColumn = 'name'
/** `column` is a reducer, or `nameColumn`. */
export type LegendOrder = Readonly<{ column: string; isDescending: boolean }>

/** Files name a column by its heading in Grafana. Other headings differ from their reducer only in case and spaces. */
const reducersByHeading = new Map([
  ['Last *', 'lastNotNull'],
  ['First *', 'firstNotNull'],
  ['Total', 'sum'],
  ['Difference', 'diff'],
  ['Difference percent', 'diffperc'],
  ['Min (above zero)', 'logmin'],
  ['All Zeros', 'allIsZero'],
  ['All Nulls', 'allIsNull'],
])

/** Null if the file names no column of the legend. It may still name one that was removed. */
export function legendOrderOf({ sortBy, legend }: PanelOptions): LegendOrder | null {
  if (sortBy === undefined) return null
  const wanted = reducersByHeading.get(sortBy.name) ?? sortBy.name.replace(/^(\d+)\w\w %$/, 'p$1').replaceAll(' ', '')
  const column = [nameColumn, ...(legend?.calcs ?? [])].find((one) => one.toLowerCase() === wanted.toLowerCase())
  return column === undefined ? null : { column, isDescending: sortBy.isDescending }
}

/** The indexes of the items in this order. Those without a figure come last in both directions. */
export function sortedIndexes(items: readonly Item[], order: LegendOrder | null): number[] {
  const indexes = [...items.keys()]
  if (order === null) return indexes
  const sign = order.isDescending ? -1 : 1
  if (order.column === nameColumn) {
    const collator = new Intl.Collator('en', { numeric: true })
    return indexes.sort((a, b) => sign * collator.compare(items[a]!.name, items[b]!.name))
  }
  const figures = items.map(({ field }) => Number(reduced(field.values, order.column) ?? NaN))
  const isMissing = (index: number): number => Number(Number.isNaN(figures[index]))
  return indexes.sort((a, b) => isMissing(a) - isMissing(b) || sign * (figures[a]! - figures[b]!))
}
