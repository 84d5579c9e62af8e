// Shows states over time, with a row for each series. Consecutive values that look the same become one span.
import { useMemo, useState } from 'preact/hooks'
import { clamp } from '../../../../core/base/extremes.ts'
import { minuteMs } from '../../../../core/base/time/units.ts'
import { inkOn, type Theme } from '../colors.ts'
import { isTransparent, rangeOf, shownValue, type Item } from '../fields.ts'
import styles from './panel-timeline.module.css'
import { TooltipCard, type Pointer } from '../../graphs/tooltip-card.tsx'
import type { PanelProps } from './props.ts'
import { usePageColors } from '../theme-colors.ts'
import { clockText, timeText } from '../../text.ts'

const rowsMax = 60
const nameLengthMax = 200
const tooltipLengthMax = 1000

// Estimates that decide whether the text of a span fits into it
const spansShareOfPanel = 0.7
const characterPx = 7
const textPaddingPx = 8

type Span = { text: string; color: string; fromMs: number; toMs: number }

export default function TimelinePanel({ panel, answer, shown, widthPx }: PanelProps) {
  const colors = usePageColors()
  const items = answer.items.filter(({ field, display }) => field.kind !== 'time' && display.isHidden !== true)
  const mergesValues = panel.options.mergesValues !== false
  const rows = useMemo(
    () => items.slice(0, rowsMax).map((item) => ({ item, spans: spansOf(item, mergesValues, colors.theme) })),
    [answer, mergesValues, colors],
  )
  const [pointed, setPointed] = useState<Readonly<{ name: string; span: Span; pointer: Pointer }> | null>(null)

  const lengthMs = shown.endMs - shown.startMs || 1
  const percentOf = (ms: number): number => clamp(((ms - shown.startMs) / lengthMs) * 100, 0, 100)
  const ticks = [0, 0.25, 0.5, 0.75, 1].map((part) => shown.startMs + part * lengthMs)
  const ticksNeedSeconds = lengthMs / (ticks.length - 1) < minuteMs
  const tickText = (ms: number): string => (ticksNeedSeconds ? timeText(ms).slice('YYYY-MM-DD '.length) : clockText(ms))

  return (
    <div
      class={styles.timeline}
      style={{ '--rows': String(Math.max(1, rows.length)) }}
      tabIndex={0}
      role="group"
      aria-label={panel.title || 'States over time'}
    >
      {rows.map(({ item, spans }, i) => (
        <div key={i} class={styles.row} data-value>
          <span class={styles.name} title={item.name.slice(0, tooltipLengthMax)}>
            {item.shortName.slice(0, nameLengthMax)}
          </span>
          <span class={styles.spans} onPointerOut={() => setPointed(null)}>
            {spans.map((span) => {
              const { text, color, fromMs, toMs } = span
              const widthPercent = percentOf(toMs) - percentOf(fromMs)
              const spanPx = (widthPercent / 100) * widthPx * spansShareOfPanel
              const hasRoom = spanPx > characterPx * text.length + textPaddingPx
              return (
                <i
                  key={fromMs}
                  style={{
                    left: `${percentOf(fromMs)}%`,
                    width: `${widthPercent}%`,
                    background: color || colors.main,
                    color: color === 'transparent' ? colors.quiet : inkOn(color || colors.main),
                  }}
                  onPointerMove={({ clientX: x, clientY: y }) =>
                    setPointed({ name: item.shortName, span, pointer: { x, y } })
                  }
                >
                  {hasRoom && panel.options.showValue !== 'never' && text}
                </i>
              )
            })}
          </span>
        </div>
      ))}
      <div class={styles.ticks}>
        {ticks.map((ms) => (
          <span key={ms}>{tickText(ms)}</span>
        ))}
      </div>
      {items.length > rowsMax && <p class="quiet small">{items.length - rowsMax} more</p>}
      {pointed !== null && (
        <TooltipCard
          pointer={pointed.pointer}
          title={`${timeText(pointed.span.fromMs)} – ${clockText(pointed.span.toMs)}`}
          rows={[{ color: pointed.span.color || colors.main, name: pointed.name, value: pointed.span.text }]}
        />
      )}
    </div>
  )
}

/** Each value lasts one step. @param mergesValues whether adjacent values with the same text and colour are joined. */
function spansOf(item: Item, mergesValues: boolean, theme: Theme): readonly Span[] {
  const { field, frame, display, index } = item
  const times = frame.fields.find(({ kind }) => kind === 'time')?.values ?? []
  const stepMs = Number(times[1] ?? 0) - Number(times[0] ?? 0)
  const range = rangeOf(display, [field])

  const spans: Span[] = []
  for (const [i, value] of field.values.entries()) {
    if (value === null) continue
    const ms = Number(times[i])
    const { text, color: opaque } = shownValue(value, display, { range, index, theme })
    const color = isTransparent(value, display, range) ? 'transparent' : opaque

    const previous = spans.at(-1)
    const looksLikePrevious = previous?.text === text && previous.color === color
    const continuesPrevious = looksLikePrevious && ms - previous.toMs <= stepMs / 2
    if (mergesValues && continuesPrevious) previous.toMs = ms + stepMs
    else spans.push({ text, color, fromMs: ms, toMs: ms + (stepMs || 1) })
  }
  return spans
}
