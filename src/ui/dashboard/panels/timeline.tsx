// Shows states over time, with a row for each series. Consecutive values that look the same become one field.
import { inkOn, type Theme } from '../colors.ts'
import { rangeOf, shownValue, type Item } from '../fields.ts'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'
import { clockText, timeText } from '../../text.ts'

const rowsMax = 60

type Span = { text: string; color: string; fromMs: number; toMs: number }

export default function TimelinePanel({ panel, answer, shown }: PanelProps) {
  const colors = usePageColors()
  const rows = answer.items.filter(({ field, display }) => field.kind !== 'time' && display.isHidden !== true)
  const lengthMs = shown.endMs - shown.startMs || 1
  const share = (ms: number): number => Math.max(0, Math.min(100, ((ms - shown.startMs) / lengthMs) * 100))
  const ticks = [0, 0.25, 0.5, 0.75, 1].map((part) => shown.startMs + part * lengthMs)
  return (
    <div class="timeline" tabIndex={0} role="group" aria-label={panel.title || 'States over time'}>
      {rows.slice(0, rowsMax).map((item, i) => (
        <div key={i} class="row-of">
          <span class="text" title={item.name.slice(0, 1000)}>
            {item.shortName.slice(0, 200)}
          </span>
          <span class="spans">
            {spansOf(item, panel.options.mergesValues !== false, colors.theme).map(({ text, color, fromMs, toMs }) => {
              const width = share(toMs) - share(fromMs)
              return (
                <i
                  key={fromMs}
                  title={`${clockText(fromMs)}: ${text.slice(0, 200)}`}
                  style={{ left: `${share(fromMs)}%`, width: `${width}%`, background: color || colors.main, color: inkOn(color) }}
                >
                  {width > 6 && panel.options.showValue !== 'never' ? text.slice(0, 60) : ''}
                </i>
              )
            })}
          </span>
        </div>
      ))}
      <div class="row-of quiet small">
        <span />
        <span class="ticks">
          {ticks.map((ms) => (
            <span key={ms}>{lengthMs / 4 < 60_000 ? timeText(ms).slice(11) : clockText(ms)}</span>
          ))}
        </span>
      </div>
      {rows.length > rowsMax && <p class="quiet small">{rows.length - rowsMax} more</p>}
    </div>
  )
}

function spansOf(item: Item, merges: boolean, theme: Theme): readonly Span[] {
  const { field, frame, display, index } = item
  const times = frame.fields.find(({ kind }) => kind === 'time')?.values ?? []
  const stepMs = Number(times[1] ?? 0) - Number(times[0] ?? 0)
  const range = rangeOf(display, [field])
  const spans: Span[] = []
  for (const [i, value] of field.values.entries()) {
    if (value === null) continue
    const ms = Number(times[i])
    const { text, color } = shownValue(value, display, range, index, theme, 1)
    const last = spans.at(-1)
    if (last !== undefined && merges && last.text === text && last.color === color && ms - last.toMs <= stepMs / 2) last.toMs = ms + stepMs
    else spans.push({ text, color, fromMs: ms, toMs: ms + (stepMs || 1) })
  }
  return spans
}
