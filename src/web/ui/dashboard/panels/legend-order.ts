// The order of a legend's entries: by their names, or by one of their figures.
//
// A figure is a statistic of a series, which a reducer such as `max` computes. "The file" is the dashboard's JSON.
import { reducerTitle } from '../../../../../protocols/http/dashboards/reducers.ts'
import type { PanelOptions } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { figureOf, type Item } from '../fields.ts'

export const nameColumn = 'name'
/** `column` is a reducer, or `nameColumn`. */
export type LegendOrder = Readonly<{ column: string; isDescending: boolean }>

/** Null if the file names no column of the legend. It may still name one that was removed. */
export function legendOrderOf({ sortBy, legend }: PanelOptions): LegendOrder | null {
  if (sortBy === undefined) return null
  const column = [nameColumn, ...(legend?.calcs ?? [])].find(
    (one) => reducerTitle(one).toLowerCase() === sortBy.name.toLowerCase(),
  )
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

  const figures = items.map((item) => Number(figureOf(item, order.column) ?? NaN))
  const isMissing = (index: number): number => Number(Number.isNaN(figures[index]))
  return indexes.sort((a, b) => isMissing(a) - isMissing(b) || sign * (figures[a]! - figures[b]!))
}
