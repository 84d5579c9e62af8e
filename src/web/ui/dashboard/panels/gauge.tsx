// Draws values as arcs on a scale. The rim shows the thresholds.
//
// A "single" is one value to show: a reduced series, or a cell of a table. A share is a position on the scale, from 0
// to 1.
import type { FieldData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { clamp, largest } from '../../../../core/base/extremes.ts'
import { ratios, visible } from '../colors.ts'
import { shownValue, singlesOf, type Range, type Single } from '../fields.ts'
import { layOutCompactCells, heightOnPhone, nameWithin, useSize } from './cells.ts'
import { dataLinksFor, Linked } from './data-links.tsx'
import styles from './panel-values.module.css'
import { widthInCharacters, ValueText } from './value-text.tsx'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'

/** The ends of the scale, clockwise from the top. */
const fromDegrees = -120
const toDegrees = 120
/** The radii of the arc for the value and of the rim, in the units of the SVG's view box. */
const valueRadius = 40
const rimRadius = 48

/** The width of a gauge, divided by its height. */
const gaugeAspect = 1.1
const cellSizeMin = { width: 72, height: 72 }
const phoneCells = { columns: 3, height: 88 }
/** The font size of a value follows from its length. Shorter values get the size for this length. */
const valueLengthMin = 5
const tooltipLengthMax = 1000

export default function GaugePanel({ panel, answer, linking, noteDrawn }: PanelProps) {
  const colors = usePageColors()
  const { ref, size } = useSize()
  const { singles, count } = singlesOf(panel, answer.frames)
  noteDrawn({ kind: 'singles', singles })
  const largestByUnit = scaleEndsOf(singles)

  const cell = layOutCompactCells(size, singles.length, gaugeAspect, cellSizeMin)
  const style = {
    '--columns': String(cell.columns),
    '--cell': `${Math.floor(cell.height)}px`,
    '--stacked': heightOnPhone(singles.length, phoneCells),
  }

  const { textMode = 'auto' } = panel.options
  const showsName = textMode === 'auto' ? singles.length > 1 || panel.title === '' : textMode.endsWith('name')
  /** The colour with enough contrast to the background, or `fallback` if it is not a valid colour. */
  const contrastingColor = (color: string, fallback: string): string =>
    visible(color, colors.theme, ratios.area) || fallback

  return (
    <>
      <div ref={ref} class={styles.cells} style={style} tabIndex={singles.length > 1 ? 0 : undefined}>
        {singles.map(({ name, shortName, value, item }, i) => {
          const isRatioWithoutMax = item.display.unit === 'percentunit' && item.display.max === undefined
          const display = isRatioWithoutMax ? { max: 1, min: 0, ...item.display } : item.display
          const scale = { min: display.min ?? 0, max: display.max ?? Math.max(100, largestByUnit.get(display.unit)!) }
          const { text, color } = shownValue(value, display, { range: scale, index: item.index, theme: colors.theme })
          const share = typeof value === 'number' && Number.isFinite(value) ? shareOfScale(value, scale) : 0
          const beginsWithWord = /^\D+ /.test(text)
          return (
            <div key={i} class={styles.gauge} data-value>
              <div
                class={styles.dial}
                style={{ '--length': String(Math.max(valueLengthMin, widthInCharacters(text))) }}
              >
                <svg viewBox="-50 -50 100 78" aria-hidden="true">
                  <path
                    d={arcPath({ from: 0, to: 1 }, valueRadius)}
                    stroke={colors.rule}
                    stroke-width="8"
                    stroke-linecap="round"
                  />
                  {share > 0 && (
                    <path
                      d={arcPath({ from: 0, to: share }, valueRadius)}
                      stroke={contrastingColor(color, colors.main)}
                      stroke-width="8"
                      stroke-linecap="round"
                    />
                  )}
                  {thresholdArcs(display, scale).map(({ from, to, color: thresholdColor }, step) => (
                    <path
                      key={step}
                      d={arcPath({ from, to }, rimRadius)}
                      stroke={contrastingColor(thresholdColor, colors.rule)}
                      stroke-width="1.5"
                    />
                  ))}
                </svg>
                <b title={text} data-words={beginsWithWord || undefined}>
                  <Linked choice={dataLinksFor(item, value)} linking={linking}>
                    <ValueText text={text} />
                  </Linked>
                </b>
              </div>
              {showsName && (
                <span class={styles.name} title={name.slice(0, tooltipLengthMax)}>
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
    const numbers = [value, ...item.field.values].filter((candidate): candidate is number => Number.isFinite(candidate))
    ends.set(item.display.unit, Math.max(ends.get(item.display.unit) ?? 0, largest(numbers)))
  }
  return ends
}

const shareOfScale = (value: number, { min, max }: Range): number => (value - min) / (max - min || 1)

/** A part of the scale, between two shares. */
type Arc = Readonly<{ from: number; to: number }>

/** The SVG path of an arc, clockwise. */
function arcPath({ from, to }: Arc, radius: number): string {
  const scaleDegrees = toDegrees - fromDegrees
  const pointAt = (share: number): string => {
    const angle = ((fromDegrees + share * scaleDegrees) * Math.PI) / 180
    return `${(radius * Math.sin(angle)).toFixed(2)} ${(-radius * Math.cos(angle)).toFixed(2)}`
  }

  const start = clamp(from, 0, 1)
  const end = clamp(to, 0, 1)
  const largeArcFlag = (end - start) * scaleDegrees > 180 ? 1 : 0
  return `M ${pointAt(start)} A ${radius} ${radius} 0 ${largeArcFlag} 1 ${pointAt(end)}`
}

/** The part of the scale that each threshold colours. The value null stands for the start of the scale. */
function thresholdArcs({ thresholds }: FieldData, range: Range): readonly (Arc & Readonly<{ color: string }>)[] {
  const steps = thresholds?.steps ?? []
  const share = (value: number | null): number => {
    if (value === null) return 0
    if (thresholds?.isPercentage === true) return value / 100
    return shareOfScale(value, range)
  }

  return steps
    .map(({ value, color }, i) => ({
      from: i === 0 ? 0 : Math.max(0, share(value)),
      to: i === steps.length - 1 ? 1 : Math.min(1, share(steps[i + 1]!.value)),
      color,
    }))
    .filter(({ from, to }) => to > from)
}
