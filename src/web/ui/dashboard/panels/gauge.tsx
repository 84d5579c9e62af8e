// Draws values as arcs on a scale. The rim shows the thresholds.
//
// A "single" is one value to show: a reduced series, or a cell of a table. A share is a position on the scale, from 0
// to 1.
import type { FieldData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { largest } from '../../graphs/extremes.ts'
import { ratios, visible } from '../colors.ts'
import { shownValue, singlesOf, type Range, type Single } from '../fields.ts'
import { compactCellsOf, nameWithin, stackedHeight, useSize } from './cells.ts'
import { choiceOf, Linked } from './data-links.tsx'
import styles from './panel-values.module.css'
import { lengthOf, ValueText } from './value-text.tsx'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'

/** The ends of the scale, clockwise from the top. */
const fromDegrees = -120
const toDegrees = 120

export default function GaugePanel({ panel, answer, linking }: PanelProps) {
  const colors = usePageColors()
  const { place, size } = useSize()
  const { singles, count } = singlesOf(panel, answer.frames)
  const largestByUnit = scaleEndsOf(singles)

  // A gauge is 1.1 times as wide as it is high
  const cell = compactCellsOf(size, singles.length, 1.1, { width: 72, height: 72 })
  // `--stacked` is the height on phones, which have 3 columns of cells that are 88 px high
  const style = {
    '--columns': String(cell.columns),
    '--cell': `${Math.floor(cell.height)}px`,
    '--stacked': stackedHeight(singles.length, 3, 88),
  }

  const { textMode = 'auto' } = panel.options
  const showsName = textMode === 'auto' ? singles.length > 1 || panel.title === '' : textMode.endsWith('name')
  /** The colour with enough contrast to the background, or `otherwise` if it is not a valid colour. */
  const painted = (color: string, otherwise: string): string => visible(color, colors.theme, ratios.area) || otherwise

  return (
    <>
      <div ref={place} class={styles.cells} style={style} tabIndex={singles.length > 1 ? 0 : undefined}>
        {singles.map(({ name, shortName, value, item }, i) => {
          const display =
            item.display.max === undefined && item.display.unit === 'percentunit'
              ? { max: 1, min: 0, ...item.display }
              : item.display
          const scale = { min: display.min ?? 0, max: display.max ?? Math.max(100, largestByUnit.get(display.unit)!) }
          const { text, color } = shownValue(value, display, { range: scale, index: item.index, theme: colors.theme })
          const share =
            typeof value === 'number' && Number.isFinite(value) ? (value - scale.min) / (scale.max - scale.min || 1) : 0
          return (
            <div key={i} class={styles.gauge} data-value>
              <div class={styles.dial} style={{ '--length': String(Math.max(5, lengthOf(text))) }}>
                <svg viewBox="-50 -50 100 78" aria-hidden="true">
                  <path d={arc(0, 1, 40)} stroke={colors.rule} stroke-width="8" stroke-linecap="round" />
                  {share > 0 && (
                    <path
                      d={arc(0, share, 40)}
                      stroke={painted(color, colors.main)}
                      stroke-width="8"
                      stroke-linecap="round"
                    />
                  )}
                  {rim(display, scale).map(({ from, to, color: own }, at) => (
                    <path key={at} d={arc(from, to, 48)} stroke={painted(own, colors.rule)} stroke-width="1.5" />
                  ))}
                </svg>
                <b title={text} data-words={/^\D+ /.test(text) || undefined}>
                  <Linked choice={choiceOf(item, value)} linking={linking}>
                    <ValueText text={text} />
                  </Linked>
                </b>
              </div>
              {showsName && (
                <span class={styles.name} title={name.slice(0, 1000)}>
                  {nameWithin(shortName, cell.width)}
                </span>
              )}
            </div>
          )
        })}
      </div>
      {count > singles.length && <p class={styles.more}>{count - singles.length} more</p>}
    </>
  )
}

/**
 * Without a maximum, gauges of the same unit share one scale, so that their arcs can be compared. It ends at the peak
 * of the time range: with the present value, a single gauge would always be full.
 */
function scaleEndsOf(singles: readonly Single[]): ReadonlyMap<string | undefined, number> {
  const ends = new Map<string | undefined, number>()
  for (const { value, item } of singles) {
    const numbers = [value, ...item.field.values].filter((one): one is number => Number.isFinite(one))
    ends.set(item.display.unit, Math.max(ends.get(item.display.unit) ?? 0, largest(numbers)))
  }
  return ends
}

/** The SVG path between two shares of the scale. */
function arc(from: number, to: number, radius: number): string {
  const shares = [from, to].map((share) => Math.max(0, Math.min(1, share)))
  const [start, end] = shares.map((share) => {
    const angle = ((fromDegrees + share * (toDegrees - fromDegrees)) * Math.PI) / 180
    return [(radius * Math.sin(angle)).toFixed(2), (-radius * Math.cos(angle)).toFixed(2)].join(' ')
  }) as [string, string]
  return `M ${start} A ${radius} ${radius} 0 ${(shares[1]! - shares[0]!) * (toDegrees - fromDegrees) > 180 ? 1 : 0} 1 ${end}`
}

/** The part of the scale that each threshold colours. The value null stands for the start of the scale. */
function rim(
  { thresholds }: FieldData,
  range: Range,
): readonly Readonly<{ from: number; to: number; color: string }>[] {
  const steps = thresholds?.steps ?? []
  const share = (value: number | null): number => {
    if (value === null) return 0
    if (thresholds?.isPercentage === true) return value / 100
    return (value - range.min) / (range.max - range.min || 1)
  }

  return steps
    .map(({ value, color }, i) => ({
      from: i === 0 ? 0 : Math.max(0, share(value)),
      to: i === steps.length - 1 ? 1 : Math.min(1, share(steps[i + 1]!.value)),
      color,
    }))
    .filter(({ from, to }) => to > from)
}
