// Shows a table. Series without transformations become one table, with a row for each series: its labels and its newest
// value.
//
// A frame is a table of results, and a field is one of its columns. An item is a series or column together with its
// display settings.
import { ChevronDown, ChevronUp } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import { reducerTitle } from '../../../../../protocols/http/dashboards/reducers.ts'
import type { PanelData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { eachField } from '../transformations/columns.ts'
import { inkOn, ratios, visible, type Theme } from '../colors.ts'
import { itemsOf, rangesOf, shownValue, valueText, type Item, type Range, type ShownValue } from '../fields.ts'
import { nameOf, type Field, type Frame } from '../frames.ts'
import { choiceOf, Linked, type LinkChoice, type Linking } from './data-links.tsx'
import type { PanelProps } from './props.ts'
import { reduced, type Cell } from '../reduce.ts'
import { merged } from '../transformations/joins.ts'
import { labelsToFields } from '../transformations/reshaping.ts'
import { orderOf } from '../transformations/rows.ts'
import { usePageColors } from '../theme-colors.ts'
import { Button } from '../../design/button.tsx'
import { Choice } from '../../design/choices.tsx'
import { Icon } from '../../design/icon.tsx'
import tableStyles from '../../design/table.module.css'
import styles from './panel-table.module.css'
import { matches } from '../../text.ts'

/** The number of rows that are shown at first. Each click on "more" adds five times this number. */
const rowsStep = 100
/** Cells up to this length stay on one line. */
const unbrokenMax = 60

/** Merges the frames of series into one table. Other frames stay separate tables, among which the user chooses. */
function asTables({ transformations }: PanelData, frames: readonly Frame[]): readonly Frame[] {
  // `labelsToFields` leaves a table for each series. Grafana shows one at a time; here they are merged. Merging drops
  // titles and labels, so each column's shown name is first saved as its legend
  if (
    frames.length > 1 &&
    transformations.some(({ id, options }) => id === 'labelsToFields' && options['mode'] !== 'rows')
  )
    return merged(eachField(frames, (field, frame) => ({ ...field, legend: nameOf(field, frame) })))

  const isSeries = ({ fields }: Frame): boolean =>
    fields.length === 2 && fields[0]!.kind === 'time' && Object.keys(fields[1]!.labels).length > 0
  if (!frames.every(isSeries)) return frames

  const newest = frames.map((frame) => {
    // A series that has ended shows the time of its last sample
    const row = frame.fields[1]!.values.findLastIndex((value) => value !== null)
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
  const isCurrent = frames.every(({ fields }) => fields[1]!.values.at(-1) !== null)
  const isNeeded = ({ name, kind, values }: Field): boolean =>
    (kind === 'time' ? !isCurrent : name !== '__name__') || values.some((value) => value !== values[0])
  const valueLast = (a: Field, b: Field): number => Number(a.kind === 'number') - Number(b.kind === 'number')
  return merged(labelsToFields(newest, {})).map((table) => ({
    ...table,
    fields: table.fields.filter(isNeeded).sort(valueLast),
  }))
}

export default function TablePanel({ panel, answer, linking }: PanelProps) {
  const tables = useMemo(() => asTables(panel, answer.frames), [answer])
  const [chosen, choose] = useState(panel.options.tableIndex ?? 0)
  const table = tables[Math.min(chosen, tables.length - 1)]
  // `columns` includes hidden ones, to which links may refer. `items` are the visible ones
  const columns = useMemo(() => (table === undefined ? [] : itemsOf(panel, [table])), [table])
  const items = useMemo(() => columns.filter(({ display }) => display.isHidden !== true), [columns])

  const { sortBy, footer, hidesHeader = false } = panel.options
  const [sort, setSort] = useState(sortBy ?? { name: '', isDescending: false })
  const [rowLimit, setRowLimit] = useState(rowsStep)
  /** Texts that cells must contain, by the names of their columns. */
  const [filters, setFilters] = useState<ReadonlyMap<string, string>>(new Map())
  const colors = usePageColors()

  // Old table panels are sorted by a position, such as `#2`
  const sortColumn =
    items.find(({ name }) => name === sort.name) ??
    items.find(({ field }, i) => field.name === sort.name || `#${i}` === sort.name)
  const count = items[0]?.field.values.length ?? 0
  const sorted = useMemo(
    () =>
      sortColumn === undefined
        ? Array.from({ length: count }, (_, i) => i)
        : orderOf(sortColumn.field.values, sort.isDescending),
    [sortColumn, sort, count],
  )

  /** The minimum and maximum of each column, which scale its gauges and colours. */
  const ranges = useMemo(() => {
    const rangeOf = rangesOf(columns)
    return new Map(columns.map((item) => [item, rangeOf(item)]))
  }, [columns])
  const cellOf = (item: Item, value: Cell) =>
    shownValue(
      value,
      { ...item.display, noValue: item.display.noValue ?? '' },
      { range: ranges.get(item)!, index: item.index, theme: colors.theme, kind: item.field.kind },
    )

  /** The indexes of the rows that pass the filters, in sorted order. */
  const visibleRows = useMemo(() => {
    const filtered = items.filter(({ name }) => (filters.get(name) ?? '') !== '')
    return sorted.filter((row) =>
      filtered.every((item) => matches(filters.get(item.name)!, cellOf(item, item.field.values[row] ?? null).text)),
    )
  }, [sorted, filters, items])

  const linksOf = (row: number, item: Item): LinkChoice =>
    choiceOf(item, item.field.values[row], {
      cells: columns.map(({ field, name }) => ({
        name,
        originalName: field.name,
        text: String(field.values[row] ?? ''),
      })),
    })

  // If the last column is the only numeric one, it is pinned, so that it stays in view while the labels scroll sideways
  const endsWithOnlyNumber =
    items.length > 1 && items.findIndex(({ field }) => field.kind === 'number') === items.length - 1
  return (
    <>
      {tables.length > 1 && <TableChoice tables={tables} chosen={chosen} choose={choose} />}
      <div class={styles.frame} tabIndex={0} role="group" aria-label={panel.title || 'Table'}>
        <table class={tableStyles.table} data-pinned={endsWithOnlyNumber || undefined}>
          {!hidesHeader && (
            <thead>
              <tr>
                {items.map((item, i) => (
                  <th
                    key={i}
                    scope="col"
                    data-align={alignmentOf(item)}
                    {...(sortColumn === item && { 'aria-sort': sort.isDescending ? 'descending' : 'ascending' })}
                  >
                    <Button
                      kind="link"
                      onClick={() =>
                        setSort({
                          name: item.name,
                          isDescending: sortColumn === item ? !sort.isDescending : item.field.kind === 'number',
                        })
                      }
                    >
                      {item.name.slice(0, 200)}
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
                {items.map((item, i) => {
                  const value = item.field.values[row] ?? null
                  const links = item.display.links === undefined ? null : linksOf(row, item)
                  return (
                    <TableCell
                      key={i}
                      item={item}
                      value={value}
                      {...cellOf(item, value)}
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
          {(footer !== undefined || items.some(({ display }) => display.footer !== undefined)) && (
            <tfoot>
              <tr>
                {items.map((item, i) => (
                  <td key={i} data-align={alignmentOf(item)}>
                    {footerText(item, visibleRows, footer, i === 0)}
                  </td>
                ))}
              </tr>
            </tfoot>
          )}
        </table>
        {visibleRows.length > rowLimit && (
          <Button isSmall onClick={() => setRowLimit(rowLimit + 5 * rowsStep)}>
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
  isFirst: boolean,
): string {
  // In the original order, so that `first` and `last` do not depend on the sorting
  const values = rows.toSorted((a, b) => a - b).map((row) => field.values[row] ?? null)
  // A count does not have the unit of its column
  const textOf = (reducer: string): string =>
    /count/i.test(reducer)
      ? String(reduced(values, reducer))
      : valueText(reduced(values, reducer), { noValue: '', ...display }, field.kind)

  const columnReducers = display.footer?.filter(
    (reducer) => field.kind === 'number' || /count|first|last|values/i.test(reducer),
  )
  if (columnReducers !== undefined)
    return columnReducers.map((reducer) => `${reducerTitle(reducer)} ${textOf(reducer)}`).join(', ')

  if (footer?.reducer === 'countAll') return isFirst ? `Count ${rows.length}` : ''
  if (footer === undefined || field.kind !== 'number') return ''
  return footer.fields.length === 0 || footer.fields.includes(name) || footer.fields.includes(field.name)
    ? textOf(footer.reducer)
    : ''
}

type CellProps = ShownValue &
  Readonly<{ item: Item; value: Cell; range: Range; links: LinkChoice | null; linking: Linking; theme: Theme }>

function TableCell({ item, value, text, color, range: { min, max }, links, linking, theme }: CellProps) {
  const { cell = 'auto' } = item.display
  const isFilled = cell.startsWith('color-background') && color !== ''
  const style = isFilled
    ? { background: color, color: inkOn(color) }
    : cell === 'color-text' && color !== ''
      ? { color: visible(color, theme, ratios.text) }
      : {}
  return (
    <td data-align={alignmentOf(item)} data-long={text.length > unbrokenMax || undefined} style={style}>
      {cell.includes('gauge') && typeof value === 'number' && (
        <Gauge share={(value - min) / (max - min || 1)} color={visible(color, theme, ratios.area)} />
      )}
      {links === null || text === '' ? (
        text.slice(0, 500)
      ) : (
        <Linked choice={links} linking={linking}>
          {text.slice(0, 500)}
        </Linked>
      )}
    </td>
  )
}

const ColumnFilter = ({ name, text, set }: { name: string; text: string; set: (text: string) => void }) => (
  <input
    type="search"
    placeholder="Filter"
    aria-label={`Filter ${name.slice(0, 200)}`}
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
          return [String(i), named?.legend.slice(0, 100) ?? (ref || `Table ${i + 1}`)]
        })}
      />
    </div>
  )
}

const alignmentOf = ({ field, display }: Item): string =>
  display.align === 'right' || display.align === 'center' || display.align === 'left'
    ? display.align
    : field.kind === 'number'
      ? 'right'
      : ''

const Gauge = ({ share, color }: { share: number; color: string }) => (
  <span class={styles.track}>
    <i style={{ width: `${Math.max(0, Math.min(1, share)) * 100}%`, background: color || 'var(--main)' }} />
  </span>
)
