// The times at which small graphs have their points.
import { useMemo } from 'preact/hooks'
import { nowMs, useClockOffset } from '../server/clock.ts'
import { rangeBetween, resolveRange, type TimeRange } from '../time/range.ts'

export type SampledRange = Readonly<{
  startMs: number
  endMs: number
  stepMs: number
  zoom: (startMs: number, endMs: number) => void
}>

const steps = 60

/**
 * Divides a range into `steps` equal steps. `zoom` passes a dragged range to `set`.
 * @param tick a relative range follows the clock only when this changes.
 */
export function useSampledRange(range: TimeRange, set: (range: TimeRange) => void, tick = 0): SampledRange {
  // `nowMs` follows the server's clock, so the range moves when the offset to that clock changes
  const clockOffset = useClockOffset()
  const times = useMemo(() => {
    const lastFullSecondMs = Math.floor(nowMs() / 1000) * 1000
    const { startMs, endMs } = resolveRange(range, lastFullSecondMs)
    const stepMs = Math.ceil((endMs - startMs) / steps)
    return { startMs: endMs - steps * stepMs, endMs, stepMs }
  }, [range.from, range.to, tick, clockOffset])
  return { ...times, zoom: (startMs, endMs) => set(rangeBetween(startMs, endMs)) }
}

/** As parameters of `query_range`. */
export const timesOfQuery = ({ startMs, endMs, stepMs }: Omit<SampledRange, 'zoom'>) => ({
  start: String(startMs / 1000),
  end: String(endMs / 1000),
  step: String(stepMs / 1000),
})
