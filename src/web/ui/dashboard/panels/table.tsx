// Shows a table. Series without transformations become one table, with a row for each series: its labels and its newest
// value.
import { ChevronDown, ChevronUp } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import { reducerTitle } from '../../../../../protocols/http/dashboards/reducers.ts'
import type { PanelData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { clamp } from '../../../../core/base/extremes.ts'
import { mapFields } from '../transformations/columns.ts'
import { inkOn, ratios, visible, type Theme } from '../colors.ts'
import { itemsOf, rangesOf, shownValue, valueText, type Item, type Range, type ShownValue } from '../fields.ts'
import { nameOf, type Field, type Frame } from '../frames.ts'
import { dataLinksFor, Linked, type LinkChoice, type Linking } from './data-links.tsx'
import type { PanelProps } from './props.ts'
import { reduced, type Cell } from '../reduce.ts'
import { merged } from '../transformations/joins.ts'
import { labelsToFields } from '../transformations/reshaping.ts'
import { sortedRowIndexes } from '../transformations/rows.ts'
import { usePageColors } from '../theme-colors.ts'
import { Button } from '../../design/button.tsx'
import { Choice } from '../../design/choices.tsx'
import { Icon } from '../../design/icon.tsx'
import tableStyles from '../../design/table.module.css'
import styles from './panel-table.module.css'
import { matches } from '../../text.ts'

const rowsShownAtFirst = 100
const rowsAddedPerClick = 500
/** Cells up to this length stay on one line. */
const unwrappedLengthMax = 60
const cellLengthMax = 500
const columnNameLengthMax = 200
const tableNameLengthMax = 100

/** The frame of a series has two fields: its times and its values. */
const valueField = ({ fields }: Frame): Field => fields[1]!

function isSeries(frame: Frame): boolean {
  const hasTimesAndValues = frame.fields.length === 2 && frame.fields[0]!.kind === 'time'
  return hasTimesAndValues && Object.keys(valueField(frame).labels).length > 0
}

/** Merges the frames of series into one table. Other frames stay separate tables, among which the user chooses. */
function asTables({ transformations }: PanelData, frames: readonly Frame[]): readonly Frame[] {
  // `labelsToFields` leaves a table for each series. Grafana shows one at a time; here they are merged. Merging drops
  // titles and labels, so each column's shown name is first saved as its legend
  const hasLabelColumns = transformations.some(
    ({ id, options }) => id === 'labelsToFields' && options['mode'] !== 'rows',
  )
  if (frames.length > 1 && hasLabelColumns)
    return merged(mapFields(frames, (field, frame) => ({ ...field, legend: nameOf(field, frame) })))

  if (!frames.every(isSeries)) return frames

  const newestSamples = frames.map((frame) => {
    // A series that has ended shows the time of its last sample
    const row = valueField(frame).values.findLastIndex((value) => value !== null)
    return {
      ...frame,
      fields: frame.fields.map((field) => ({
        ...field,
        name: field.kind === 'time' ? field.name : 'Value',
        values: [field.values.at(row) ?? null],
      })),
    }
  })

  // Leaves more room for values: drops the metric name if all rows share it, and likewise the time unless a series has
  // ended
  const hasEndedSeries = frames.some((frame) => valueField(frame).values.at(-1) === null)
  const isNeeded = ({ name, kind, values }: Field): boolean => {
    const mayBeDropped = kind === 'time' ? !hasEndedSeries : name === '__name__'
    return !mayBeDropped || values.some((value) => value !== values[0])
  }
  const valueLast = (a: Field, b: Field): number => Number(a.kind === 'number') - Number(b.kind === 'number')
  return merged(labelsToFields(newestSamples, {})).map((table) => ({
    ...table,
    fields: table.fields.filter(isNeeded).sort(valueLast),
  }))
}

export default function TablePanel({ panel, answer, linking, noteDrawn }: PanelProps) {
  const tables = useMemo(() => asTables(panel, answer.frames), [answer])
  const [chosen, choose] = useState(panel.options.tableIndex ?? 0)
  const table = tables[Math.min(chosen, tables.length - 1)]
  // Links may refer to hidden columns too
  const allColumns = useMemo(() => (table === undefined ? [] : itemsOf(panel, [table])), [table])
  const visibleColumns = useMemo(() => allColumns.filter(({ display }) => display.isHidden !== true), [allColumns])

  const { sortBy, footer, hidesHeader = false } = panel.options
  const [sort, setSort] = useState(sortBy ?? { name: '', isDescending: false })
  const [rowLimit, setRowLimit] = useState(rowsShownAtFirst)
  /** Texts that cells must contain, by the names of their columns. */
  const [filters, setFilters] = useState<ReadonlyMap<string, string>>(new Map())
  const colors = usePageColors()

  // Old table panels are sorted by a position, such as `#2`
  const sortColumn =
    visibleColumns.find(({ name }) => name === sort.name) ??
    visibleColumns.find(({ field }, i) => field.name === sort.name || `#${i}` === sort.name)
  const rowCount = visibleColumns[0]?.field.values.length ?? 0
  const sortedRows = useMemo(
    () =>
      sortColumn === undefined
        ? Array.from({ length: rowCount }, (_, i) => i)
        : sortedRowIndexes(sortColumn.field.values, sort.isDescending),
    [sortColumn, sort, rowCount],
  )

  /** The minimum and maximum of each column, which scale its gauges and colours. */
  const ranges = useMemo(() => {
    const rangeOf = rangesOf(allColumns)
    return new Map(allColumns.map((item) => [item, rangeOf(item)]))
  }, [allColumns])
  const formatCell = (item: Item, value: Cell) =>
    shownValue(
      value,
      { ...item.display, noValue: item.display.noValue ?? '' },
      { range: ranges.get(item)!, index: item.index, theme: colors.theme, kind: item.field.kind },
    )

  /** The indexes of the rows that pass the filters, in sorted order. */
  const visibleRows = useMemo(() => {
    const filteredColumns = visibleColumns.filter(({ name }) => (filters.get(name) ?? '') !== '')
    const passesFilter = (item: Item, row: number): boolean => {
      const { text } = formatCell(item, item.field.values[row] ?? null)
      return matches(filters.get(item.name)!, text)
    }
    return sortedRows.filter((row) => filteredColumns.every((item) => passesFilter(item, row)))
  }, [sortedRows, filters, visibleColumns])
  noteDrawn({ kind: 'table', columns: visibleColumns, rows: visibleRows })

  const cellLinks = (row: number, item: Item): LinkChoice =>
    dataLinksFor(item, item.field.values[row], {
      cells: allColumns.map(({ field, name }) => ({
        name,
        originalName: field.name,
        text: String(field.values[row] ?? ''),
      })),
    })

  /** A second click reverses the order. The first one sorts numbers in descending order, and texts in ascending. */
  const sortByColumn = (item: Item): void =>
    setSort({ name: item.name, isDescending: sortColumn === item ? !sort.isDescending : item.field.kind === 'number' })

  // If the last column is the only numeric one, it is pinned, so that it stays in view while the labels scroll sideways
  const endsWithOnlyNumber =
    visibleColumns.length > 1 &&
    visibleColumns.findIndex(({ field }) => field.kind === 'number') === visibleColumns.length - 1
  return (
    <>
      {tables.length > 1 && <TableChoice tables={tables} chosen={chosen} choose={choose} />}
      <div class={styles.frame} tabIndex={0} role="group" aria-label={panel.title || 'Table'}>
        <table class={tableStyles.table} data-pinned={endsWithOnlyNumber || undefined}>
          {!hidesHeader && (
            <thead>
              <tr>
                {visibleColumns.map((item, i) => (
                  <th
                    key={i}
                    scope="col"
                    data-align={alignmentOf(item)}
                    {...(sortColumn === item && { 'aria-sort': sort.isDescending ? 'descending' : 'ascending' })}
                  >
                    <Button kind="link" isRepeatable onClick={() => sortByColumn(item)}>
                      {item.name.slice(0, columnNameLengthMax)}
                      {sortColumn === item && <Icon of={sort.isDescending ? ChevronDown : ChevronUp} />}
                    </Button>
                    {item.display.isFilterable === true && (
                      <ColumnFilter
                        name={item.name}
                        text={filters.get(item.name) ?? ''}
                        set={(text) => setFilters(new Map(filters).set(item.name, text))}
                      />
                    )}
                  </th>
                ))}
              </tr>
            </thead>
          )}
          <tbody>
            {visibleRows.slice(0, rowLimit).map((row) => (
              <tr key={row}>
                {visibleColumns.map((item, i) => {
                  const value = item.field.values[row] ?? null
                  const links = item.display.links === undefined ? null : cellLinks(row, item)
                  return (
                    <TableCell
                      key={i}
                      item={item}
                      value={value}
                      {...formatCell(item, value)}
                      range={ranges.get(item)!}
                      links={links}
                      linking={linking}
                      theme={colors.theme}
                    />
                  )
                })}
              </tr>
            ))}
          </tbody>
          {(footer !== undefined || visibleColumns.some(({ display }) => display.footer !== undefined)) && (
            <tfoot>
              <tr>
                {visibleColumns.map((item, i) => (
                  <td key={i} data-align={alignmentOf(item)}>
                    {footerText(item, visibleRows, footer, { isFirstColumn: i === 0 })}
                  </td>
                ))}
              </tr>
            </tfoot>
          )}
        </table>
        {visibleRows.length > rowLimit && (
          <Button isRepeatable isSmall onClick={() => setRowLimit(rowLimit + rowsAddedPerClick)}>
            Show {visibleRows.length - rowLimit} more
          </Button>
        )}
      </div>
    </>
  )
}

/**
 * The statistics below a column, by reducers such as `sum`: the column's own (`display.footer`), or else that of the
 * whole table (`footer`), which applies to the numeric columns that it names, or to all if it names none.
 * @param rows the indexes of the rows that pass the filters.
 */
function footerText(
  { field, display, name }: Item,
  rows: readonly number[],
  footer: PanelData['options']['footer'],
  { isFirstColumn }: Readonly<{ isFirstColumn: boolean }>,
): string {
  // In the original order, so that `first` and `last` do not depend on the sorting
  const values = rows.toSorted((a, b) => a - b).map((row) => field.values[row] ?? null)
  // A count does not have the unit of its column
  const textOf = (reducer: string): string =>
    /count/i.test(reducer)
      ? String(reduced(values, reducer))
      : valueText(reduced(values, reducer), { noValue: '', ...display }, field.kind)

  // Columns of texts or times allow only the reducers that need no arithmetic
  const columnReducers = display.footer?.filter(
    (reducer) => field.kind === 'number' || /count|first|last|values/i.test(reducer),
  )
  if (columnReducers !== undefined)
    return columnReducers.map((reducer) => `${reducerTitle(reducer)} ${textOf(reducer)}`).join(', ')

  if (footer?.reducer === 'countAll') return isFirstColumn ? `Count ${rows.length}` : ''
  if (footer === undefined || field.kind !== 'number') return ''
  const isNamedByFooter = footer.fields.includes(name) || footer.fields.includes(field.name)
  return footer.fields.length === 0 || isNamedByFooter ? textOf(footer.reducer) : ''
}

type CellProps = ShownValue &
  Readonly<{ item: Item; value: Cell; range: Range; links: LinkChoice | null; linking: Linking; theme: Theme }>

/** @param cellType Grafana's name for the way in which a cell is drawn. */
function cellStyle(cellType: string, color: string, theme: Theme) {
  if (color === '') return {}
  if (cellType.startsWith('color-background')) return { background: color, color: inkOn(color) }
  return cellType === 'color-text' ? { color: visible(color, theme, ratios.text) } : {}
}

function TableCell({ item, value, text, color, range: { min, max }, links, linking, theme }: CellProps) {
  const { cell: cellType = 'auto' } = item.display
  const style = cellStyle(cellType, color, theme)
  const shortenedText = text.slice(0, cellLengthMax)
  return (
    <td data-align={alignmentOf(item)} data-long={text.length > unwrappedLengthMax || undefined} style={style}>
      {cellType.includes('gauge') && typeof value === 'number' && (
        <Gauge share={(value - min) / (max - min || 1)} color={visible(color, theme, ratios.area)} />
      )}
      {links === null || text === '' ? (
        shortenedText
      ) : (
        <Linked choice={links} linking={linking}>
          {shortenedText}
        </Linked>
      )}
    </td>
  )
}

const ColumnFilter = ({ name, text, set }: { name: string; text: string; set: (text: string) => void }) => (
  <input
    type="search"
    placeholder="Filter"
    aria-label={`Filter ${name.slice(0, columnNameLengthMax)}`}
    value={text}
    onInput={(event) => set(event.currentTarget.value)}
  />
)

function TableChoice({
  tables,
  chosen,
  choose,
}: {
  tables: readonly Frame[]
  chosen: number
  choose: (index: number) => void
}) {
  return (
    <div class={styles.choice}>
      <Choice
        aria-label="Table"
        value={String(chosen)}
        choose={(i) => choose(Number(i))}
        options={tables.map(({ ref, fields }, i) => {
          const named = fields.find(({ legend }) => legend !== '')
          return [String(i), named?.legend.slice(0, tableNameLengthMax) ?? (ref || `Table ${i + 1}`)]
        })}
      />
    </div>
  )
}

function alignmentOf({ field, display: { align } }: Item): string {
  if (align === 'right' || align === 'center' || align === 'left') return align
  return field.kind === 'number' ? 'right' : ''
}

const Gauge = ({ share, color }: { share: number; color: string }) => (
  <span class={styles.track}>
    <i style={{ width: `${clamp(share, 0, 1) * 100}%`, background: color || 'var(--main)' }} />
  </span>
)
