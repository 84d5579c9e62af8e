// What a panel shows, as CSV. Times are in the page's zone.
//
// Tables and single values have the texts of the screen. Where these round a number or hide it, a further column has
// the exact one. Graphs have exact numbers, unless the panel maps a value to a text.
import { csvText, type CsvCell } from '../../../../protocols/http/csv.ts'
import { dateText } from '../time/date-format.ts'
import { mappedText, valueText, type Item, type Single } from './fields.ts'
import { isTimeSeries, joined, type Field, type Frame } from './frames.ts'
import type { Cell } from './reduce.ts'

/** What a panel has drawn of its data. `rows` are the indexes of a table's rows, after its filters and in its order. */
export type Drawn = Readonly<
  | { kind: 'series'; items: readonly Item[] }
  | { kind: 'table'; columns: readonly Item[]; rows: readonly number[] }
  | { kind: 'singles'; singles: readonly Pick<Single, 'name' | 'value' | 'item'>[] }
>

type Column = Readonly<{ title: string; texts: readonly CsvCell[] }>

export function csvOf(drawn: Drawn): string {
  switch (drawn.kind) {
    case 'series':
      return seriesCsv(drawn.items.filter(({ display }) => display.isHidden !== true))
    case 'table': {
      const cellsOf = (item: Item) => drawn.rows.map((row) => ({ item, value: item.field.values[row] ?? null }))
      return formattedCsv(
        [],
        drawn.columns.map((item) => ({ title: item.name, cells: cellsOf(item) })),
      )
    }
    case 'singles': {
      const names = { title: 'Name', texts: drawn.singles.map(({ name }) => name) }
      return formattedCsv([names], [{ title: 'Value', cells: drawn.singles }])
    }
  }
}

type ValueCell = Pick<Single, 'value' | 'item'>
type ValueColumn = Readonly<{ title: string; cells: readonly ValueCell[] }>

const shownText = ({ value, item }: ValueCell): string =>
  valueText(value, { noValue: '', ...item.display }, item.field.kind)

function shownCell(cell: ValueCell): CsvCell {
  const { value, item } = cell
  const text = shownText(cell)
  const isUsersText = value === null || text === value || mappedText(value, item.display) !== null
  return isUsersText ? text : { quantity: text }
}

/** The `leading` columns, then the values as they are shown, and then the exact numbers where these differ. */
function formattedCsv(leading: readonly Column[], columns: readonly ValueColumn[]): string {
  const shown = columns.map(({ title, cells }) => ({ title, texts: cells.map(shownCell) }))
  const exact = columns.flatMap(({ title, cells }) => {
    const texts = cells.map(({ value, item }) => (item.field.kind === 'number' ? String(value ?? '') : ''))
    const differs = texts.some((text, row) => text !== '' && text !== shownText(cells[row]!))
    return differs ? [{ title: `${title} (exact)`, texts }] : []
  })
  return columnsCsv([...leading, ...shown, ...exact])
}

/** Time series share one column of times. Other frames follow each other, separated by an empty line. */
function seriesCsv(items: readonly Item[]): string {
  const itemsByFrame = Map.groupBy(items, ({ frame }) => frame)
  const frames = [...itemsByFrame.keys()]
  if (frames.length > 1 && frames.every(isTimeSeries)) return columnsCsv(joinedColumns(frames, items))

  const columnsOf = (ofFrame: readonly Item[]) => ofFrame.map((item) => exactColumn(item, item.field.values))
  return Array.from(itemsByFrame.values(), (ofFrame) => columnsCsv(columnsOf(ofFrame))).join('\r\n')
}

function joinedColumns(frames: readonly Frame[], items: readonly Item[]): Column[] {
  const itemsByField = new Map<Field, Item>(items.map((item) => [item.field, item]))
  // Aligns the series on common times. `columns[i]` has the values of `fields[i]`
  const { times, columns, fields } = joined(frames)
  const series = fields.flatMap(({ field }, i) => {
    const item = itemsByField.get(field)
    return item === undefined ? [] : [exactColumn(item, columns[i]!)]
  })
  return [{ title: 'Time', texts: times.map(timeText) }, ...series]
}

function exactColumn({ name, field, display }: Item, values: readonly (Cell | undefined)[]): Column {
  const textOf = (value: Cell = null): string => {
    if (field.kind === 'time' && typeof value === 'number') return timeText(value)
    return mappedText(value, display) ?? String(value ?? '')
  }
  return { title: name, texts: values.map(textOf) }
}

const timeText = (ms: number): string =>
  dateText(ms, ms % 1000 === 0 ? 'YYYY-MM-DD HH:mm:ss' : 'YYYY-MM-DD HH:mm:ss.SSS')

function columnsCsv(columns: readonly Column[]): string {
  const rows = (columns[0]?.texts ?? []).map((_, row) => columns.map(({ texts }) => texts[row] ?? ''))
  return csvText([columns.map(({ title }) => title), ...rows])
}
