// Shows one large number for each series, with a small graph below it.
//
// A "single" is one value to show: a reduced series, or a cell of a table. Each gets a cell of a grid, and all use the
// font size at which the longest text fits. As in Grafana, `colorMode` colours the value or the background, `graphMode`
// switches the small graph, and `textMode` chooses between value, name, both and none.
import { Link } from 'lucide'
import { Icon } from '../../design/icon.tsx'
import { largest } from '../../graphs/extremes.ts'
import { hasOwnName, rangesOf, shownValue, singlesOf } from '../fields.ts'
import { inkOn, ratios, visible } from '../colors.ts'
import { compactCellsOf, fontSizeOf, nameWithin, stackedHeight, textWidthPx, useSize } from './cells.ts'
import { choiceOf, Linked } from './data-links.tsx'
import styles from './panel-values.module.css'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'
import { reduced, type Cell } from '../reduce.ts'
import { withUnit } from '../units.ts'
import { lengthOf, ValueText } from './value-text.tsx'

/** From this size on, bold text needs less contrast, and so keeps a brighter colour. */
const largeTextPx = 20
/** The height of a line with the name, or with the change in percent. */
const captionHeightPx = 18
/** The least size in px of a cell that has a name above its value. */
const namedCell = { width: 72, height: 44 }
/** The preferred width of a cell, divided by its height. */
const cellAspect = 2.2

export default function StatPanel({ panel, answer, linking }: PanelProps) {
  const colors = usePageColors()
  const { place, size } = useSize()
  const { singles, count } = singlesOf(panel, answer.frames)
  const { orientation, colorMode = 'value', graphMode = 'area', textMode = 'auto', showsChange = false } = panel.options
  const isFilled = colorMode.startsWith('background')

  const needsName =
    singles.length > 1 ||
    panel.field.displayName !== undefined ||
    (panel.title === '' && hasOwnName(singles[0]!.item, panel))
  const showsName = textMode === 'value_and_name' || (textMode === 'auto' && needsName)

  const rangeOf = rangesOf(answer.items)
  const stats = singles.map((single) => {
    const { value, item } = single
    const context = { range: rangeOf(item), index: item.index, theme: colors.theme, kind: item.field.kind }
    const { text, color } = shownValue(value, item.display, context)
    const content = textMode === 'name' ? single.shortName : text
    const largeText = textMode === 'none' ? '' : content
    return { ...single, text: largeText.slice(0, 300), color: colorMode === 'none' ? '' : color }
  })

  /** The panel is too low for a name above the value, but wide enough for a name beside it. */
  const isFlat = size.height < namedCell.height && size.width > 2 * namedCell.width
  // In a list, each name stands beside its value
  const isList = showsName && (stats.length > 1 ? orientation === 'horizontal' : isFlat)
  // The last argument is a cell's minimum size. An infinite width forces a single column
  const cell = compactCellsOf(size, stats.length, cellAspect, {
    width: isList ? Infinity : namedCell.width,
    height: showsName && !isList ? namedCell.height : 24,
  })
  /** The part of a cell that is left for the value. */
  const room = isList
    ? { ...cell, width: cell.width / 2 }
    : {
        width: cell.width - (isFilled ? 8 : 0),
        height: cell.height - (Number(showsName) + Number(showsChange)) * captionHeightPx,
      }
  const fontPx = fontSizeOf(room, largest(stats.map(({ text }) => lengthOf(text))))
  const isTiny = cell.width < namedCell.width

  const rows = Math.ceil(stats.length / cell.columns)
  // More than half of the last row is out of view
  const isScrolled = size.height > 0 && stats.length > cell.columns && (rows - 0.5) * cell.height > size.height
  const style = {
    '--columns': String(cell.columns),
    '--cell': `${Math.floor(cell.height)}px`,
    // The height on phones, from the number of columns and the height of a cell there
    '--stacked': stackedHeight(stats.length, isList ? 1 : 3, isList ? 24 : 56),
  }

  return (
    <>
      <div ref={place} class={styles.cells} style={style} tabIndex={stats.length > 1 ? 0 : undefined}>
        {stats.map(({ name, shortName, value, item, text, color }, i) => {
          const textColor = visible(color, colors.theme, fontPx >= largeTextPx ? ratios.largeText : ratios.text)
          const hasBackground = isFilled && color !== ''
          // A text that is too wide wraps if two lines fit
          const isWrapped = textWidthPx(lengthOf(text), fontPx) > room.width && room.height > 2.3 * fontPx
          const hasSparkline = graphMode === 'area' && !isList && room.height >= 48 && item.field.values.length > 2

          return (
            <div
              key={i}
              class={styles.stat}
              style={hasBackground ? { background: color, color: inkOn(color) } : {}}
              data-value
              data-filled={hasBackground || undefined}
              data-tiny={isTiny || undefined}
              data-wrapped={isWrapped || undefined}
              data-list={isList || undefined}
            >
              {showsName && (
                <span class={styles.name} title={name.slice(0, 1000)}>
                  {isTiny ? shortName.slice(0, 200) : nameWithin(shortName, room.width)}
                </span>
              )}
              <b style={{ fontSize: `${fontPx}px`, color: hasBackground ? '' : textColor }} title={text}>
                <Linked choice={choiceOf(item, value)} linking={linking} {...(text === '' && { label: name })}>
                  {text === '' && item.display.links !== undefined ? <Icon of={Link} /> : <ValueText text={text} />}
                </Linked>
              </b>
              {showsChange && <small>{changeText(item.field.values)}</small>}
              {hasSparkline && (
                <Sparkline
                  values={item.field.values}
                  color={hasBackground ? 'white' : visible(color || 'blue', colors.theme, ratios.area)}
                />
              )}
            </div>
          )
        })}
      </div>
      {isScrolled && <p class={styles.more}>Scroll for all {stats.length} values</p>}
      {count > singles.length && <p class={styles.more}>{count - singles.length} more</p>}
    </>
  )
}

/** The change from the first to the last value, such as `+5%`; '' if it cannot be calculated. */
function changeText(values: readonly Cell[]): string {
  const change = Number(reduced(values, 'diffperc'))
  return values.length > 0 && Number.isFinite(change) ? `${change > 0 ? '+' : ''}${withUnit(change, 'percent')}` : ''
}

/** The size of a sparkline's view box, which is stretched to fit its cell. */
const width = 100
const height = 30

function Sparkline({ values, color }: { values: readonly Cell[]; color: string }) {
  const numbers = values.flatMap((value, i) =>
    typeof value === 'number' && Number.isFinite(value) ? [[i, value] as const] : [],
  )
  if (numbers.length < 2) return null

  let low = Infinity
  let high = -Infinity
  for (const [, value] of numbers) {
    low = Math.min(low, value)
    high = Math.max(high, value)
  }

  // Leaves a margin of 5 units below the line, and 2 above
  const y = (value: number): number =>
    high === low ? height / 2 : height - 5 - ((value - low) / (high - low)) * (height - 7)
  const x = (i: number): string => ((i / (values.length - 1)) * width).toFixed(1)
  const points = numbers.map(([i, value]) => `${x(i)},${y(value).toFixed(1)}`)

  return (
    <svg viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" aria-hidden="true">
      <polygon
        points={`${x(numbers[0]![0])},${height} ${points.join(' ')} ${x(numbers.at(-1)![0])},${height}`}
        fill={color}
        opacity="0.14"
      />
      <polyline
        points={points.join(' ')}
        fill="none"
        stroke={color}
        stroke-width="1.5"
        stroke-linejoin="round"
        vector-effect="non-scaling-stroke"
      />
    </svg>
  )
}
