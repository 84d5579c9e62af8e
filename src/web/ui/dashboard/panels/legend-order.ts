// The order of a legend's entries: by their names, or by one of their figures.
//
// A figure is a statistic of a series, which a reducer such as `max` computes.
import { reducerTitle } from '../../../../../protocols/http/dashboards/reducers.ts'
import type { PanelOptions } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { figureOf, type Item } from '../fields.ts'

export const nameColumn = 'name'
/** `column` is a reducer, or `nameColumn`. */
export type LegendOrder = Readonly<{ column: string; isDescending: boolean }>

/** The order that the panel's options configure. Null if they name no column, or one that the legend does not have. */
export function legendOrderOf({ sortBy, legend }: PanelOptions): LegendOrder | null {
  if (sortBy === undefined) return null
  const column = [nameColumn, ...(legend?.calcs ?? [])].find(
    (candidate) => reducerTitle(candidate).toLowerCase() === sortBy.name.toLowerCase(),
  )
  return column === undefined ? null : { column, isDescending: sortBy.isDescending }
}

/** The indexes of the items in this order. Items without a figure come last in both directions. */
export function sortedIndexes(items: readonly Item[], order: LegendOrder | null): number[] {
  const indexes = [...items.keys()]
  if (order === null) return indexes

  const sign = order.isDescending ? -1 : 1
  if (order.column === nameColumn) {
    const collator = new Intl.Collator('en', { numeric: true })
    return indexes.sort((a, b) => sign * collator.compare(items[a]!.name, items[b]!.name))
  }

  const figures = items.map((item) => Number(figureOf(item, order.column) ?? NaN))
  const missingLast = (a: number, b: number): number => Number(Number.isNaN(a)) - Number(Number.isNaN(b))
  const compareFigures = (a: number, b: number): number => missingLast(a, b) || sign * (a - b)
  return indexes.sort((a, b) => compareFigures(figures[a]!, figures[b]!))
}
