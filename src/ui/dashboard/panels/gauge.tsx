// Draws values as arcs on a scale. The rim shows the thresholds.
import type { FieldData } from '../../../../protocols/http/dashboards.ts'
import { largest } from '../../graphs/extremes.ts'
import { visible } from '../colors.ts'
import { shownValue, singlesOf, type Range } from '../fields.ts'
import { choiceOf, Linked } from './data-links.tsx'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'

const [fromDegrees, toDegrees] = [-120, 120]

export default function GaugePanel({ panel, answer, linking }: PanelProps) {
  const colors = usePageColors()
  const { singles, count } = singlesOf(panel, answer.frames)
  // Without a maximum, gauges of the same unit share one scale, so that their arcs can be compared
  const largestIn = (unit: string | undefined): number =>
    largest(
      singles.flatMap(({ value, item }) =>
        item.display.unit === unit && typeof value === 'number' && Number.isFinite(value) ? [value] : [],
      ),
    )
  return (
    <div class="stats gauges">
      {singles.map(({ name, shortName, value, item }, i) => {
        const display =
          item.display.max === undefined && item.display.unit === 'percentunit' ? { max: 1, min: 0, ...item.display } : item.display
        const all = { min: display.min ?? 0, max: display.max ?? Math.max(100, largestIn(display.unit)) }
        const { text, color } = shownValue(value, display, all, item.index, colors.theme)
        const share = typeof value === 'number' && Number.isFinite(value) ? (value - all.min) / (all.max - all.min || 1) : 0
        return (
          <div key={i} class="gauge" style={{ '--length': String(Math.max(4, text.length)) }}>
            <svg viewBox="-50 -50 100 80" aria-hidden="true">
              <path d={arc(0, 1, 40)} fill="none" stroke={colors.rule} stroke-width="12" />
              <path d={arc(0, share, 40)} fill="none" stroke={visible(color, colors.theme, 3) || colors.main} stroke-width="12" />
              {rim(display, all).map(({ from, to, color: own }, at) => (
                <path key={at} d={arc(from, to, 48.5)} fill="none" stroke={visible(own, colors.theme, 3) || colors.rule} stroke-width="2" />
              ))}
            </svg>
            <b style={color === '' ? {} : { color }}>
              <Linked choice={choiceOf(item, value)} linking={linking}>
                {text}
              </Linked>
            </b>
            {(singles.length > 1 || panel.title === '') && (
              <span class="name-of" title={name.slice(0, 1000)}>
                {shortName.slice(0, 200)}
              </span>
            )}
          </div>
        )
      })}
      {count > singles.length && <p class="quiet small">{count - singles.length} more</p>}
    </div>
  )
}

function arc(from: number, to: number, radius: number): string {
  const [start, end] = [from, to].map((share) => {
    const angle = ((fromDegrees + Math.max(0, Math.min(1, share)) * (toDegrees - fromDegrees)) * Math.PI) / 180
    return [(radius * Math.sin(angle)).toFixed(2), (-radius * Math.cos(angle)).toFixed(2)].join(' ')
  }) as [string, string]
  return `M ${start} A ${radius} ${radius} 0 ${(to - from) * (toDegrees - fromDegrees) > 180 ? 1 : 0} 1 ${end}`
}

function rim({ thresholds }: FieldData, range: Range): readonly Readonly<{ from: number; to: number; color: string }>[] {
  const steps = thresholds?.steps ?? []
  const share = (value: number | null): number =>
    value === null ? 0 : thresholds?.isPercentage === true ? value / 100 : (value - range.min) / (range.max - range.min || 1)
  return steps
    .map(({ value, color }, i) => ({
      from: i === 0 ? 0 : Math.max(0, share(value)),
      to: i === steps.length - 1 ? 1 : Math.min(1, share(steps[i + 1]!.value)),
      color,
    }))
    .filter(({ from, to }) => to > from)
}
