// Draws bars with their names: for the newest values, for the rows of a table, or for a histogram of values.
//
// A "single" is one value to show: a reduced series, or a cell of a table. Its `item` is that series or column with its
// display settings.
import { clamp, largest } from '../../../../core/base/extremes.ts'
import { palettes, ratios, visible } from '../colors.ts'
import { hasOwnName, rangeOf, shownValue, singlesOf, type Item } from '../fields.ts'
import { dataLinksFor, Linked, type Linking } from './data-links.tsx'
import styles from './panel-bars.module.css'
import type { PanelProps } from './props.ts'
import type { Cell } from '../reduce.ts'
import { usePageColors } from '../theme-colors.ts'
import { withUnit } from '../units.ts'

type Bar = Readonly<{ name: string; shortName?: string; value: Cell; item: Item }>

/** The width that an upright bar needs for its name and value. */
const uprightPxMin = 56
const nameLengthMax = 200
const tooltipLengthMax = 1000

/** `count` includes the bars that were left out. `linking` opens the data links of a value. */
type BarsProps = Readonly<{ bars: readonly Bar[]; count: number; linking: Linking; isUpright?: boolean }>

export function Bars({ bars, count, linking, isUpright = false }: BarsProps) {
  const colors = usePageColors()
  const numbers = bars.flatMap(({ value }) => (typeof value === 'number' && Number.isFinite(value) ? [value] : []))
  const largestValue = Math.max(0, largest(numbers))
  return (
    <div class={isUpright ? styles.upright : styles.bars} tabIndex={0} role="group" aria-label="Values">
      {bars.map(({ name, shortName = name, value, item }, i) => {
        // The scale runs from 0 to the largest value, unless the dashboard configures its ends
        const { min = 0, max = largestValue || 1 } = item.display
        const { text, color } = shownValue(value, item.display, {
          range: { min, max },
          index: item.index,
          theme: colors.theme,
        })
        const share = typeof value === 'number' ? clamp((value - min) / (max - min || 1), 0, 1) : 0
        return (
          <div key={i} data-value>
            <span class={styles.name} title={name.slice(0, tooltipLengthMax)}>
              {shortName.slice(0, nameLengthMax)}
            </span>
            <span class={styles.track} title={name.slice(0, tooltipLengthMax)}>
              <i
                style={{
                  '--share': `${share * 100}%`,
                  background: visible(color, colors.theme, ratios.area) || colors.main,
                }}
              />
            </span>
            <b>
              <Linked choice={dataLinksFor(item, value, { name })} linking={linking}>
                {text}
              </Linked>
            </b>
          </div>
        )
      })}
      {count > bars.length && <p class="quiet small">{count - bars.length} more</p>}
    </div>
  )
}

export default function BarsPanel({ panel, answer, linking, widthPx, noteDrawn }: PanelProps) {
  const { singles, count } = singlesOf(panel, answer.frames)
  noteDrawn({ kind: 'singles', singles })
  const isUpright = panel.options.orientation === 'vertical' && singles.length * uprightPxMin <= widthPx

  // The only bar needs no name, unless the dashboard gives it one
  const isUnnamed = singles.length === 1 && panel.options.showsRows !== true && !hasOwnName(singles[0]!.item, panel)
  const hidesNames = isUnnamed || panel.options.namePlacement === 'hidden'
  const bars = hidesNames ? singles.map((single) => ({ ...single, shortName: '' })) : singles
  return <Bars linking={linking} bars={bars} count={count} isUpright={isUpright} />
}

const bucketCount = 20

/** Counts the values of all series in buckets of equal width. */
export function HistogramPanel({ panel, answer, noteDrawn }: PanelProps) {
  const colors = usePageColors()
  const items = answer.items.filter(({ field }) => field.kind === 'number')
  const values = items.flatMap(({ field }) =>
    field.values.filter((value): value is number => typeof value === 'number' && Number.isFinite(value)),
  )
  const [firstItem] = items
  if (firstItem === undefined || values.length === 0) return null

  const fields = items.map(({ field }) => field)
  const { min, max } = rangeOf({}, fields)

  const bucketWidth = (max - min) / bucketCount || 1
  const counts = new Array<number>(max === min ? 1 : bucketCount).fill(0)
  for (const value of values) {
    // The largest value belongs to the last bucket
    const bucket = Math.min(counts.length - 1, Math.floor((value - min) / bucketWidth))
    counts[bucket]!++
  }

  const { unit, decimals } = firstItem.display
  const boundText = (i: number): string => withUnit(Math.min(max, min + i * bucketWidth), unit, decimals)
  const bucketName = (i: number): string => `${boundText(i)} – ${boundText(i + 1)}`
  const countItem = { ...firstItem, display: {} }
  noteDrawn({ kind: 'singles', singles: counts.map((value, i) => ({ name: bucketName(i), value, item: countItem })) })

  // The axis is labelled at its start, middle and end
  const axisLabels = new Set([0, 0.5, 1].map((share) => boundText(share * counts.length)))
  const largestCount = largest(counts)
  const [barColor] = palettes[colors.theme]
  return (
    <div class={styles.histogram}>
      <div>
        {counts.map((count, i) => {
          const label = `${bucketName(i)}: ${count} values`
          return (
            <span key={i} role="img" aria-label={label} title={label} data-value>
              <i style={{ height: `${(count / largestCount) * 100}%`, background: barColor }} />
            </span>
          )
        })}
      </div>
      <p>
        {[...axisLabels].map((text) => (
          <span key={text}>{text}</span>
        ))}
      </p>
      {items.length > 1 && panel.options.combinesSeries !== true && (
        <p>not shown: a histogram for each of the {items.length} series</p>
      )}
    </div>
  )
}
