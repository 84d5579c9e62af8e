// Draws the shares of a whole, with a list of values and percentages.
import { ratios, visible } from '../colors.ts'
import { shownValue, singlesOf } from '../fields.ts'
import { choiceOf, Linked } from './data-links.tsx'
import styles from './panel-pie.module.css'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'

/** In a narrower panel, a list beside the pie would have no room for names. */
const besidePxMin = 250

export default function PiePanel({ panel, answer, linking, widthPx }: PanelProps) {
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

  /** The share of the circle that the previous slices have taken. */
  let from = 0
  return (
    <div class={styles.pie} data-stacked={widthPx < besidePxMin || undefined}>
      <svg viewBox="-50 -50 100 100" aria-hidden="true">
        {slices.map(({ value, color, name, text }, i) => {
          const start = from
          from += value / total
          return (
            <path
              key={i}
              d={slice(start, from, panel.options.isDonut === true ? 31 : 0)}
              fill={color}
              data-whole={value === total || undefined}
            >
              <title>{`${name.slice(0, 200)}: ${text}`}</title>
            </path>
          )
        })}
      </svg>
      <ul tabIndex={0} aria-label="Shares">
        {slices.map(({ name, shortName, value, item, text, color }, i) => (
          <li key={i}>
            <i style={{ background: color }} />{' '}
            <span class={styles.name} title={name.slice(0, 1000)}>
              {shortName.slice(0, 200)}
            </span>{' '}
            <b>
              <Linked choice={choiceOf(item, value, { name })} linking={linking}>
                {text}
              </Linked>
            </b>{' '}
            <span class="quiet">{Math.round((value / total) * 1000) / 10}%</span>
          </li>
        ))}
        {count > singles.length && <li class={styles.more}>{count - singles.length} more</li>}
      </ul>
    </div>
  )
}

/** The SVG path between two shares of the circle, clockwise from the top. @param inner the radius of a donut's hole. */
function slice(from: number, to: number, inner: number): string {
  const at = (share: number, radius: number): string => {
    const angle = share * 2 * Math.PI
    return `${(radius * Math.sin(angle)).toFixed(2)} ${(-radius * Math.cos(angle)).toFixed(2)}`
  }
  const radius = 48
  // An arc cannot draw a full circle, because its ends would be the same point
  const end = to - from > 0.9999 ? from + 0.9999 : to
  const isLarge = end - from > 0.5 ? 1 : 0
  const outer = `${at(from, radius)} A ${radius} ${radius} 0 ${isLarge} 1 ${at(end, radius)}`
  return inner === 0
    ? `M 0 0 L ${outer} Z`
    : `M ${outer} L ${at(end, inner)} A ${inner} ${inner} 0 ${isLarge} 0 ${at(from, inner)} Z`
}
