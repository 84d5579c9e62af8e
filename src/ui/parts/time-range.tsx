// Inputs for the time range of a panel: length, end and step. Everything that can be selected by dragging in a graph can also be typed.
import { nowMs } from '../server/clock.ts'
import { densities, resolutionText, typedResolution, type Resolution } from '../graphs/resolution.ts'
import { readDuration, readTime, timeText } from '../text.ts'
import { Button } from '../design/button.tsx'

const ranges = ['15m', '1h', '6h', '1d', '1w']

/** The format of times in Prometheus' addresses. */
export const inputTime = (ms: number): string => new Date(ms).toISOString().slice(0, 19).replace('T', ' ')

type Props = Readonly<{
  isRange: boolean
  range: string
  rangeMs: number
  /** Null: now. */
  endMs: number | null
  resolution: Resolution
  set: (values: Readonly<Record<string, string | null>>) => void
}>

export function TimeRange({ isRange, range, rangeMs, endMs, resolution, set }: Props) {
  const setEnd = (ms: number | null): void => set({ moment_input: null, end_input: ms === null ? null : inputTime(ms) })
  const shift = (by: number): void => {
    const ms = (endMs ?? nowMs()) + by * rangeMs
    setEnd(ms >= nowMs() - 1000 ? null : ms)
  }
  return (
    <>
      {isRange && (
        <>
          <input
            class="short"
            aria-label="Range"
            title="How long a time: 30m, 6h, 2d"
            value={range}
            list="ranges"
            aria-invalid={readDuration(range) === null}
            onChange={(event) => set({ range_input: event.currentTarget.value })}
          />
          <datalist id="ranges">
            {ranges.map((one) => (
              <option key={one} value={one} />
            ))}
          </datalist>
        </>
      )}
      <span class="joined">
        <Button aria-label="Earlier" onClick={() => shift(-0.5)}>
          ‹
        </Button>
        <input
          class="time"
          aria-label="Until"
          title="Until when: a day and a time, a time of today, or nothing for now"
          placeholder="now"
          value={endMs === null ? '' : Number.isNaN(endMs) ? 'no time' : timeText(endMs)}
          aria-invalid={Number.isNaN(endMs)}
          onChange={(event) => {
            const text = event.currentTarget.value.trim()
            const ms = text === '' || text === 'now' ? null : readTime(text)
            if (ms !== null || text === '' || text === 'now') return setEnd(ms)
            event.currentTarget.setAttribute('aria-invalid', 'true')
          }}
        />
        <Button aria-label="Later" disabled={endMs === null} onClick={() => shift(0.5)}>
          ›
        </Button>
        {endMs !== null && <Button onClick={() => setEnd(null)}>now</Button>}
      </span>
      {isRange && (
        <>
          <input
            class="short"
            aria-label="Step"
            title="Time between two points: 15s, 5m; or low, medium or high for fewer or more points"
            placeholder="auto"
            value={resolutionText(resolution)}
            list="steps"
            onChange={(event) => {
              const found = typedResolution(event.currentTarget.value)
              if (found === null) return event.currentTarget.setAttribute('aria-invalid', 'true')
              event.currentTarget.removeAttribute('aria-invalid')
              set(found)
            }}
          />
          <datalist id="steps">
            {Object.keys(densities).map((one) => (
              <option key={one} value={one} />
            ))}
          </datalist>
        </>
      )}
    </>
  )
}
