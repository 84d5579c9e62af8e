// The legend of a graph. A click on a name shows only that line, and a click on a heading sorts the entries.
//
// A figure is a statistic that is shown beside a series. Grafana's option `calcs` lists their reducers, such as `max`.
import { ArrowDown, ArrowUp, Link } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import type { PanelOptions } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { dataLinksFor, Linked, type Linking } from './data-links.tsx'
import { legendOrderOf, nameColumn, sortedIndexes, type LegendOrder } from './legend-order.ts'
import type { Line } from './lines.ts'
import { reduced } from '../reduce.ts'
import { figureOf, valueText, type Item } from '../fields.ts'
import { Button } from '../../design/button.tsx'
import { Icon } from '../../design/icon.tsx'
import styles from './panel-legend.module.css'

const entriesShownAtFirst = 40
const entriesAddedPerClick = 200
const nameLengthMax = 300
const tooltipLengthMax = 1000
const linkLabelLengthMax = 200

const columnTitles: Readonly<Record<string, string>> = { lastNotNull: 'Last', firstNotNull: 'First', sum: 'Total' }
const columnTitle = (calc: string): string => columnTitles[calc] ?? calc.charAt(0).toUpperCase() + calc.slice(1)

type LegendProps = Readonly<{
  lines: readonly Line[]
  options: PanelOptions
  /** The index of the only line that is shown; null if all are. */
  soloIndex: number | null
  /** Shows this line alone, or all lines again if it is alone already. */
  toggleSolo: (index: number) => void
  /** Opens the data links of a series. */
  linking: Linking
  /** The width of the whole panel. */
  widthPx: number
}>

/** The most figures that are shown for each series. */
const figuresMax = 12
const nameColumnPx = 80
const figureColumnPx = 64
/** The approximate width of a table with short names. */
const tablePx = (calcs: readonly string[]): number => nameColumnPx + figureColumnPx * calcs.length
/** The largest share of the panel's width that a legend beside the graph may take. */
const besideShareMax = 0.55

/**
 * Whether the legend is on the right of the graph. If its figures would take most of the panel there, it goes below.
 */
export function isLegendBeside(options: PanelOptions['legend'], widthPx: number): boolean {
  return options?.placement === 'right' && tablePx(options.calcs) <= besideShareMax * widthPx
}

const keyOf = ({ item: { frame, field, name } }: Line): string =>
  JSON.stringify([frame.ref, field.name, field.labels, name])

/** Remembers which line the user has chosen to see alone. */
export function useSoloLine(lines: readonly Line[]): Pick<LegendProps, 'soloIndex' | 'toggleSolo'> {
  // The selection is a key, because the next result may have another series at the same index
  const [soloKey, setSoloKey] = useState<string | null>(null)
  const soloIndex = useMemo(() => {
    if (soloKey === null) return null
    const index = lines.findIndex((line) => keyOf(line) === soloKey)
    return index < 0 ? null : index
  }, [lines, soloKey])
  return { soloIndex, toggleSolo: (index) => setSoloKey(soloIndex === index ? null : keyOf(lines[index]!)) }
}

/** Percentage changes (`diffperc`) and counts are shown without the unit of their series. */
function figureText(item: Item, calc: string): string {
  const value = figureOf(item, calc)
  if (value === null) return '–'
  if (calc === 'diffperc') return valueText(value, { unit: 'percent' })
  return valueText(value, /count/i.test(calc) ? {} : item.display)
}

function Heading({
  column,
  order,
  sort,
}: Readonly<{ column: string; order: LegendOrder | null; sort: (order: LegendOrder) => void }>) {
  const isSorted = order?.column === column
  // The direction after a click: reversed, or at first descending for figures and ascending for names
  const isDescending = isSorted ? !order.isDescending : column !== nameColumn
  return (
    <Button
      kind="plain"
      isRepeatable
      title={`Sort ${isDescending ? 'descending' : 'ascending'}`}
      onClick={() => sort({ column, isDescending })}
    >
      {isSorted && <Icon of={order.isDescending ? ArrowDown : ArrowUp} />}
      {columnTitle(column)}
    </Button>
  )
}

export function Legend({ lines, options, soloIndex, toggleSolo, linking, widthPx }: LegendProps) {
  const [entryLimit, setEntryLimit] = useState(entriesShownAtFirst)
  const { isShown = true, calcs = [], mode = 'list', placement = 'bottom' } = options.legend ?? {}

  const [chosenOrder, setOrder] = useState<LegendOrder | null>(null)
  const order = chosenOrder ?? legendOrderOf(options)
  const indexes = useMemo(
    () =>
      sortedIndexes(
        lines.map(({ item }) => item),
        order,
      ),
    [lines, chosenOrder, options],
  )
  if (!isShown) return null

  const entries = indexes
    .map((index) => ({ line: lines[index]!, index }))
    .filter(({ line }) => line.item.display.isOutOfLegend !== true)
  const figures = calcs.slice(0, figuresMax)
  const wantsTable = mode === 'table' || placement === 'right'
  const isTable = wantsTable && figures.length > 0 && tablePx(figures) <= widthPx
  return (
    <div
      class={styles.legend}
      data-table={isTable || undefined}
      style={{ '--figures': String(figures.length) }}
      tabIndex={0}
      role="group"
      aria-label="Legend"
    >
      {isTable && (
        <p class={styles.head}>
          {[nameColumn, ...figures].map((column) => (
            <Heading key={column} column={column} order={order} sort={setOrder} />
          ))}
        </p>
      )}
      {entries.slice(0, entryLimit).map(({ line: { item, color }, index }) => (
        <p key={index} class={styles.entry} data-hidden={(soloIndex !== null && soloIndex !== index) || undefined}>
          <span>
            <Button
              kind="plain"
              class={styles.series}
              aria-pressed={soloIndex === index}
              title={item.name.slice(0, tooltipLengthMax)}
              onClick={() => toggleSolo(index)}
            >
              <i style={{ background: color }} data-dashed={item.display.isDashed || undefined} />
              <span>{item.shortName.slice(0, nameLengthMax)}</span>
            </Button>
            {item.display.links !== undefined && (
              <Linked
                choice={dataLinksFor(item, reduced(item.field.values, 'lastNotNull'))}
                linking={linking}
                label={`Links of ${item.name.slice(0, linkLabelLengthMax)}`}
              >
                <Icon of={Link} />
              </Linked>
            )}
          </span>
          {figures.map((calc) => (
            <b key={calc}>
              {!isTable && <span class="quiet">{columnTitle(calc)} </span>}
              {figureText(item, calc)}
            </b>
          ))}
        </p>
      ))}
      {entries.length > entryLimit && (
        <Button kind="link" onClick={() => setEntryLimit(entryLimit + entriesAddedPerClick)}>
          {entries.length - entryLimit} more
        </Button>
      )}
    </div>
  )
}
