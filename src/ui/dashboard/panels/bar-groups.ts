// The data of a bar chart: a group of bars for each row of a table, or for each time of the series.
import type { PanelData } from '../../../../protocols/http/dashboards.ts'
import { timeText } from '../../text.ts'
import { shownValue, type Item } from '../fields.ts'
import type { Field, Frame } from '../frames.ts'
import { reduced, type Cell } from '../reduce.ts'

/**
 * The items have a value for each name. Their frames have the numbers of the groups as seconds, so that `linesOf` can
 * stack them.
 */
export type BarGroups = Readonly<{
  names: readonly string[]
  items: readonly Item[]
  kind: 'times' | 'rows' | 'series'
}>

type Column = Readonly<{ item: Item; values: readonly Cell[] }>

export function barGroupsOf({ options }: Pick<PanelData, 'options'>, all: readonly Item[]): BarGroups {
  const tables = Array.from(Map.groupBy(all, ({ frame }) => frame).values(), (items) => {
    const first = (kind: Field['kind']) => items.find(({ field }) => field.kind === kind)
    const x =
      items.find(({ name, field }) => [name, field.name].includes(options.xField!)) ?? first('string') ?? first('time')
    return {
      x,
      numbers: items.filter((item) => item !== x && item.field.kind === 'number' && item.display.isHidden !== true),
    }
  })
  const groups = new Map<string, Cell>()
  const columns = tables.flatMap(({ x, numbers }) => {
    // Tables are joined by their names or times, but two rows of one table stay two groups
    const counts = new Map<Cell, number>()
    const keys = (x?.field.values ?? numbers[0]?.field.values.map((_, i) => i + 1) ?? []).map((cell) => {
      counts.set(cell, (counts.get(cell) ?? 0) + 1)
      const key = `${counts.get(cell)} ${cell}`
      groups.set(key, cell)
      return key
    })
    return numbers.map((item) => ({ item, byKey: new Map(keys.map((key, i) => [key, item.field.values[i]])) }))
  })
  const x = tables[0]?.x
  const isTime = tables.every((table) => table.x?.field.kind === 'time')
  // The time of an instant query says nothing about its bars
  if (options.hasBarPerSeries === true || ((isTime || x === undefined) && groups.size === 1))
    return groupPerSeries(
      columns.map(({ item }) => item),
      (options.hasBarPerSeries && options.calcs?.[0]) || 'lastNotNull',
    )
  const rows = [...groups].filter(([key]) => !isTime || columns.some(({ byKey }) => typeof byKey.get(key) === 'number'))
  if (isTime && tables.length > 1) rows.sort(([, a], [, b]) => Number(a) - Number(b))
  const cells = rows.map(([, cell]) => cell)
  const names =
    isTime && !/^(dateTime|time:)/.test(x?.display.unit ?? '')
      ? shortTimes(cells.map(Number))
      : cells.map((cell) => shownValue(cell, x?.display ?? {}, { min: 0, max: 1 }, 0, 'light', 1, x?.field.kind).text)
  const aligned = columns.map(({ item, byKey }) => ({ item, values: rows.map(([key]) => byKey.get(key) ?? null) }))
  return { names, items: itemsOf(aligned, options.stacking), kind: isTime ? 'times' : 'rows' }
}

/**
 * Each series has a value only in its own group. They are stacked, so that each bar gets the whole width of that group.
 */
function groupPerSeries(items: readonly Item[], reducer: string): BarGroups {
  const columns = items.map((item) => ({
    item,
    values: items.map((one) => (one === item ? reduced(item.field.values, reducer) : null)),
  }))
  return { names: items.map(({ shortName }) => shortName), items: itemsOf(columns, 'normal'), kind: 'series' }
}

function itemsOf(columns: readonly Column[], stacking = 'none'): Item[] {
  const time: Field = {
    name: 'Time',
    kind: 'time',
    values: columns[0]?.values.map((_, i) => i * 1000) ?? [],
    labels: {},
    legend: '',
  }
  return columns.map(({ item, values }) => {
    const field = { ...item.field, values }
    const frame: Frame = { ...item.frame, fields: [time, field] }
    return {
      ...item,
      field,
      frame,
      display: { colorMode: 'palette-classic', ...item.display, stacking, drawStyle: 'bars' },
    }
  })
}

/** Only the parts of the times that are needed to distinguish them. */
function shortTimes(times: readonly number[]): string[] {
  const texts = times.map((ms) => timeText(ms))
  const days = texts.map((text) => text.slice(0, 10))
  const dayCount = new Set(days).size
  if (dayCount === texts.length) return days
  const end = texts.every((text) => text.endsWith(':00')) ? 16 : 19
  return texts.map((text) => text.slice(dayCount === 1 ? 11 : 5, end))
}
