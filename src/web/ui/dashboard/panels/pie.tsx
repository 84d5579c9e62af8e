// Draws the shares of a whole, with a list of values and percentages.
import { ratios, visible } from '../colors.ts'
import { shownValue, singlesOf } from '../fields.ts'
import { dataLinksFor, Linked } from './data-links.tsx'
import styles from './panel-pie.module.css'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'

/** In a narrower panel, a list beside the pie would have no room for names. */
const besidePxMin = 250
/** In the units of the SVG's view box. */
const pieRadius = 48
const donutHoleRadius = 31
/** An arc cannot draw a full circle, because its ends would be the same point. */
const almostFullCircle = 0.9999
const nameLengthMax = 200
const tooltipLengthMax = 1000

export default function PiePanel({ panel, answer, linking, widthPx, noteDrawn }: PanelProps) {
  const colors = usePageColors()
  // One value for each series or table row. `count` and `total` include those that are too many to show
  const { singles, count, total } = singlesOf(panel, answer.frames)
  const slices = singles.flatMap(({ name, shortName, value, item }, i) => {
    if (typeof value !== 'number' || !(value > 0)) return []
    const display = { colorMode: 'palette-classic', ...item.display }
    const { text, color } = shownValue(value, display, { range: { min: 0, max: 100 }, index: i, theme: colors.theme })
    return [{ name, shortName, value, item, text, color: visible(color, colors.theme, ratios.area) || colors.main }]
  })
  const { sliceOrder } = panel.options
  if (sliceOrder === 'asc') slices.sort((a, b) => a.value - b.value)
  if (sliceOrder === 'desc') slices.sort((a, b) => b.value - a.value)
  noteDrawn({ kind: 'singles', singles: slices })

  const holeRadius = panel.options.isDonut === true ? donutHoleRadius : 0
  /** The share of the circle that the previous slices have taken. */
  let drawnShare = 0
  return (
    <div class={styles.pie} data-stacked={widthPx < besidePxMin || undefined}>
      <svg viewBox="-50 -50 100 100" aria-hidden="true">
        {slices.map(({ value, color, name, text }, i) => {
          const start = drawnShare
          drawnShare += value / total
          return (
            <path
              key={i}
              d={slicePath(start, drawnShare, holeRadius)}
              fill={color}
              data-whole={value === total || undefined}
            >
              <title>{`${name.slice(0, nameLengthMax)}: ${text}`}</title>
            </path>
          )
        })}
      </svg>
      <ul tabIndex={0} aria-label="Shares">
        {slices.map(({ name, shortName, value, item, text, color }, i) => (
          <li key={i}>
            <i style={{ background: color }} />{' '}
            <span class={styles.name} title={name.slice(0, tooltipLengthMax)}>
              {shortName.slice(0, nameLengthMax)}
            </span>{' '}
            <b>
              <Linked choice={dataLinksFor(item, value, { name })} linking={linking}>
                {text}
              </Linked>
            </b>{' '}
            <span class="quiet">{roundedPercent(value / total)}%</span>
          </li>
        ))}
        {count > singles.length && <li class={styles.more}>{count - singles.length} more</li>}
      </ul>
    </div>
  )
}

/** With at most one decimal. */
const roundedPercent = (share: number): number => Math.round(share * 1000) / 10

/** The SVG path between two shares of the circle, clockwise from the top. */
function slicePath(from: number, to: number, holeRadius: number): string {
  const pointAt = (share: number, radius: number): string => {
    const angle = share * 2 * Math.PI
    return `${(radius * Math.sin(angle)).toFixed(2)} ${(-radius * Math.cos(angle)).toFixed(2)}`
  }

  const end = to - from > almostFullCircle ? from + almostFullCircle : to
  const largeArcFlag = end - from > 0.5 ? 1 : 0
  const outerArc = `A ${pieRadius} ${pieRadius} 0 ${largeArcFlag} 1 ${pointAt(end, pieRadius)}`
  if (holeRadius === 0) return `M 0 0 L ${pointAt(from, pieRadius)} ${outerArc} Z`

  const innerArc = `A ${holeRadius} ${holeRadius} 0 ${largeArcFlag} 0 ${pointAt(from, holeRadius)}`
  return `M ${pointAt(from, pieRadius)} ${outerArc} L ${pointAt(end, holeRadius)} ${innerArc} Z`
}
