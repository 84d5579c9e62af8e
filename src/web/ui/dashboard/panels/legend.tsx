// The legend of a graph, with the figures that the file asks for. A click on a name shows only this line, and one on a
// heading sorts.
//
// A figure is a statistic of a series. Grafana's option `calcs` lists their reducers, such as `max`. "The file" is the
// dashboard's JSON.
import { ArrowDown, ArrowUp, Link } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import type { PanelOptions } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { choiceOf, Linked, type Linking } from './data-links.tsx'
import { legendOrderOf, nameColumn, sortedIndexes, type LegendOrder } from './legend-order.ts'
import type { Line } from './lines.ts'
import { reduced } from '../reduce.ts'
import { figureOf, valueText } from '../fields.ts'
import { Button } from '../../design/button.tsx'
import { Icon } from '../../design/icon.tsx'
import styles from './panel-legend.module.css'

/** The number of entries that are shown at first. Each click on "more" adds five times this number. */
const entriesStep = 40
const names: Readonly<Record<string, string>> = { lastNotNull: 'Last', firstNotNull: 'First', sum: 'Total' }
const nameOf = (calc: string): string => names[calc] ?? calc.charAt(0).toUpperCase() + calc.slice(1)

type LegendProps = Readonly<{
  lines: readonly Line[]
  options: PanelOptions
  /** The index of the only line that is shown; null if all are. */
  only: number | null
  choose: (index: number) => void
  /** Opens the data links of a series. */
  linking: Linking
  /** The width of the whole panel. */
  widthPx: number
}>

/** The most figures that are shown for each series. */
const figuresMax = 12
/** The approximate width of a table with short names. */
const tablePx = (calcs: readonly string[]): number => 80 + 64 * calcs.length

/**
 * Whether the legend is on the right of the graph. If its figures would take most of the panel there, it goes below.
 */
export function isBeside(options: PanelOptions['legend'], widthPx: number): boolean {
  return options?.placement === 'right' && tablePx(options.calcs) <= 0.55 * widthPx
}

const keyOf = ({ item: { frame, field, name } }: Line): string =>
  JSON.stringify([frame.ref, field.name, field.labels, name])

/** The index of the one line that is shown, or null for all, and what a click on a name does. */
export function useOnlyLine(lines: readonly Line[]): Pick<LegendProps, 'only' | 'choose'> {
  // The selection is a key, because the next result may have another series at the same index
  const [selected, setSelected] = useState<string | null>(null)
  const only = useMemo(() => {
    const index = selected === null ? -1 : lines.findIndex((line) => keyOf(line) === selected)
    return index < 0 ? null : index
  }, [lines, selected])
  return { only, choose: (index) => setSelected(only === index ? null : keyOf(lines[index]!)) }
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
      title={`Sort ${isDescending ? 'descending' : 'ascending'}`}
      onClick={() => sort({ column, isDescending })}
    >
      {isSorted && <Icon of={order.isDescending ? ArrowDown : ArrowUp} />}
      {nameOf(column)}
    </Button>
  )
}

export function Legend({ lines, options, only, choose, linking, widthPx }: LegendProps) {
  const [entryLimit, setEntryLimit] = useState(entriesStep)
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

  const all = indexes
    .map((index) => ({ line: lines[index]!, index }))
    .filter(({ line }) => line.item.display.isOutOfLegend !== true)
  const figures = calcs.slice(0, figuresMax)
  const isTable = figures.length > 0 && (mode === 'table' || placement === 'right') && tablePx(figures) <= widthPx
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
      {all.slice(0, entryLimit).map(({ line: { item, color }, index }) => (
        <p key={index} class={styles.entry} data-hidden={(only !== null && only !== index) || undefined}>
          <span>
            <Button
              kind="plain"
              class={styles.series}
              aria-pressed={only === index}
              title={item.name.slice(0, 1000)}
              onClick={() => choose(index)}
            >
              <i style={{ background: color }} data-dashed={item.display.isDashed || undefined} />
              <span>{item.shortName.slice(0, 300)}</span>
            </Button>
            {item.display.links !== undefined && (
              <Linked
                choice={choiceOf(item, reduced(item.field.values, 'lastNotNull'))}
                linking={linking}
                label={`Links of ${item.name.slice(0, 200)}`}
              >
                <Icon of={Link} />
              </Linked>
            )}
          </span>
          {figures.map((calc) => {
            // Percentage changes (`diffperc`) and counts are shown without the unit of their series
            const value = figureOf(item, calc)
            return (
              <b key={calc}>
                {!isTable && <span class="quiet">{nameOf(calc)} </span>}
                {value === null
                  ? '–'
                  : valueText(
                      value,
                      calc === 'diffperc' ? { unit: 'percent' } : /count/i.test(calc) ? {} : item.display,
                    )}
              </b>
            )
          })}
        </p>
      ))}
      {all.length > entryLimit && (
        <Button kind="link" onClick={() => setEntryLimit(entryLimit + 5 * entriesStep)}>
          {all.length - entryLimit} more
        </Button>
      )}
    </div>
  )
}
