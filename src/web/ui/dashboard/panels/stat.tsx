// Shows one large number for each series, with a small graph below it.
//
// A "single" is one value to show: a reduced series, or a cell of a table. Each gets a cell of a grid, and all use the
// font size at which the longest text fits. As in Grafana, `colorMode` colours the value or the background, `graphMode`
// switches the small graph, and `textMode` chooses between value, name, both and none.
import { Link } from 'lucide'
import { largest } from '../../../../core/base/extremes.ts'
import { Icon } from '../../design/icon.tsx'
import { hasOwnName, rangesOf, shownValue, singlesOf } from '../fields.ts'
import { inkOn, ratios, visible } from '../colors.ts'
import { layOutCompactCells, fittingFontPx, heightOnPhone, nameWithin, textWidthPx, useSize } from './cells.ts'
import { dataLinksFor, Linked } from './data-links.tsx'
import styles from './panel-values.module.css'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'
import { reduced, type Cell } from '../reduce.ts'
import { withUnit } from '../units.ts'
import { widthInCharacters, ValueText } from './value-text.tsx'

/** From this size on, bold text needs less contrast, and so keeps a brighter colour. */
const largeTextPx = 20
/** The height of a line with the name, or with the change in percent. */
const captionHeightPx = 18
/** The least size in px of a cell that has a name above its value. */
const namedCell = { width: 72, height: 44 }
/** The preferred width of a cell, divided by its height. */
const cellAspect = 2.2
/** The least height of a cell whose content is a single line. */
const singleLineHeightPx = 24
/** The space on both sides of a value that has a coloured background. */
const filledPaddingPx = 8
/** The height that two lines of text need, relative to the font size. */
const twoLinesHeight = 2.3
const sparklineHeightPxMin = 48
/** The columns and the height of cells on phones. */
const phoneList = { columns: 1, height: singleLineHeightPx }
const phoneGrid = { columns: 3, height: 56 }

const valueLengthMax = 300
const nameLengthMax = 200
const tooltipLengthMax = 1000

export default function StatPanel({ panel, answer, linking, noteDrawn }: PanelProps) {
  const colors = usePageColors()
  const { ref, size } = useSize()
  const { singles, count } = singlesOf(panel, answer.frames)
  noteDrawn({ kind: 'singles', singles })
  const { orientation, colorMode = 'value', graphMode = 'area', textMode = 'auto', showsChange = false } = panel.options
  const isFilled = colorMode.startsWith('background')

  const needsName =
    singles.length > 1 ||
    panel.field.displayName !== undefined ||
    // In a panel without a title, a name that the dashboard gives to the only series takes the title's place
    (panel.title === '' && hasOwnName(singles[0]!.item, panel))
  const showsName = textMode === 'value_and_name' || (textMode === 'auto' && needsName)

  const rangeOf = rangesOf(answer.items)
  const stats = singles.map((single) => {
    const { value, item } = single
    const context = { range: rangeOf(item), index: item.index, theme: colors.theme, kind: item.field.kind }
    const { text, color } = shownValue(value, item.display, context)
    const content = textMode === 'name' ? single.shortName : text
    const largeText = textMode === 'none' ? '' : content
    return { ...single, text: largeText.slice(0, valueLengthMax), color: colorMode === 'none' ? '' : color }
  })

  /** The panel is too low for a name above the value, but wide enough for a name beside it. */
  const isFlat = size.height < namedCell.height && size.width > 2 * namedCell.width
  // In a list, each name stands beside its value
  const isList = showsName && (stats.length > 1 ? orientation === 'horizontal' : isFlat)
  const cellSizeMin = {
    // An infinite width forces a single column
    width: isList ? Infinity : namedCell.width,
    height: showsName && !isList ? namedCell.height : singleLineHeightPx,
  }
  const cell = layOutCompactCells(size, stats.length, cellAspect, cellSizeMin)

  const captionsPx = (showsName ? captionHeightPx : 0) + (showsChange ? captionHeightPx : 0)
  const paddingPx = isFilled ? filledPaddingPx : 0
  /** The part of a cell that is left for the value. */
  const valueArea = isList
    ? { ...cell, width: cell.width / 2 }
    : { width: cell.width - paddingPx, height: cell.height - captionsPx }
  const fontPx = fittingFontPx(valueArea, largest(stats.map(({ text }) => widthInCharacters(text))))
  const isTiny = cell.width < namedCell.width
  const showsSparklines = graphMode === 'area' && !isList && valueArea.height >= sparklineHeightPxMin

  const rows = Math.ceil(stats.length / cell.columns)
  const isMeasured = size.height > 0
  const isLastRowMostlyHidden = (rows - 0.5) * cell.height > size.height
  const isScrolled = isMeasured && rows > 1 && isLastRowMostlyHidden
  const style = {
    '--columns': String(cell.columns),
    '--cell': `${Math.floor(cell.height)}px`,
    '--stacked': heightOnPhone(stats.length, isList ? phoneList : phoneGrid),
  }

  return (
    <>
      <div ref={ref} class={styles.cells} style={style} tabIndex={stats.length > 1 ? 0 : undefined}>
        {stats.map(({ name, shortName, value, item, text, color }, i) => {
          const textColor = visible(color, colors.theme, fontPx >= largeTextPx ? ratios.largeText : ratios.text)
          const hasBackground = isFilled && color !== ''
          const isTooWide = textWidthPx(widthInCharacters(text), fontPx) > valueArea.width
          const isWrapped = isTooWide && valueArea.height > twoLinesHeight * fontPx
          const hasSparkline = showsSparklines && item.field.values.length > 2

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
                <span class={styles.name} title={name.slice(0, tooltipLengthMax)}>
                  {isTiny ? shortName.slice(0, nameLengthMax) : nameWithin(shortName, valueArea.width)}
                </span>
              )}
              <b style={{ fontSize: `${fontPx}px`, color: hasBackground ? '' : textColor }} title={text}>
                <Linked choice={dataLinksFor(item, value)} linking={linking} {...(text === '' && { label: name })}>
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
  if (values.length === 0 || !Number.isFinite(change)) return ''
  return `${change > 0 ? '+' : ''}${withUnit(change, 'percent')}`
}

/** The size of a sparkline's view box, which is stretched to fit its cell. */
const viewWidth = 100
const viewHeight = 30
const marginAbove = 2
const marginBelow = 5
const lineHeight = viewHeight - marginAbove - marginBelow

function Sparkline({ values, color }: { values: readonly Cell[]; color: string }) {
  const samples = values.flatMap((value, index) =>
    typeof value === 'number' && Number.isFinite(value) ? [{ index, value }] : [],
  )
  if (samples.length < 2) return null

  let low = Infinity
  let high = -Infinity
  for (const { value } of samples) {
    low = Math.min(low, value)
    high = Math.max(high, value)
  }

  const y = (value: number): number =>
    high === low ? viewHeight / 2 : viewHeight - marginBelow - ((value - low) / (high - low)) * lineHeight
  const x = (i: number): string => ((i / (values.length - 1)) * viewWidth).toFixed(1)
  const points = samples.map(({ index, value }) => `${x(index)},${y(value).toFixed(1)}`)
  const bottomLeft = `${x(samples[0]!.index)},${viewHeight}`
  const bottomRight = `${x(samples.at(-1)!.index)},${viewHeight}`

  return (
    <svg viewBox={`0 0 ${viewWidth} ${viewHeight}`} preserveAspectRatio="none" aria-hidden="true">
      <polygon points={`${bottomLeft} ${points.join(' ')} ${bottomRight}`} fill={color} opacity="0.14" />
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
