// Guesses from its name and samples whether a series is a counter, a clock or a gauge. That is needed where no type is
// declared: for series that have ended, many that arrive by remote write, and untyped counters such as `node_vmstat_*`.
//
// All functions take samples without staleness markers and other values that are not finite.
// The first `baselineLength` samples are the baseline: the time before the range whose changes are sought.
import type { SampleColumns } from '../../core/model/samples.ts'

/** Without a counter's name, a series must have risen this often in the baseline to be taken for a counter. */
const risesMin = 3
/** Such a series may also fall only once, to less than this share of its value, as a counter does at a reboot. */
const shareAfterResetMax = 0.01
/** Larger values may be Unix times: this is September 2001, in seconds. */
const timestampMin = 1e9
const timestampName = /timestamp|_m?time(_seconds|_ms)?$|_created$|_expir|_last_.*_seconds$/
/** How far the rate of a clock may be from one per second. This allows for clocks that show whole seconds. */
const clockRateTolerance = 0.1

const hasCounterName = (name: string): boolean => name.endsWith('_total') || name.endsWith('_bucket')

/** @param baselineLength the number of samples in the baseline. */
export function isCounter(name: string, samples: SampleColumns, baselineLength: number): boolean {
  if (hasCounterName(name)) return mayBeCounter(samples)
  // The size of memory or of a file is a gauge, even if it only grows
  if (name.endsWith('_bytes')) return false

  const { values, length } = samples
  let rises = 0
  let resets = 0
  for (let i = 1; i < length; i++) {
    if (values[i]! < values[i - 1]!) {
      const isReset = values[i]! >= 0 && values[i]! < values[i - 1]! * shareAfterResetMax
      resets++
      if (!isReset || resets > 1) return false
    }
    if (i < baselineLength && values[i]! > values[i - 1]!) rises++
  }
  return rises >= risesMin
}

/**
 * Whether a series that is declared as a counter is one. OpenMetrics declares a counter without its `_total`, which can
 * be the name of a gauge: Go programs have both `go_memstats_alloc_bytes` and `go_memstats_alloc_bytes_total`.
 */
export const fitsDeclaredCounter = (name: string, samples: SampleColumns): boolean =>
  hasCounterName(name) || mayBeCounter(samples)

/**
 * Whether a whole number was constant in the baseline, and has only risen since. It may count rare events, such as OOM
 * kills, of which one matters however many there were before.
 */
export function mayCountRareEvents(name: string, { values, length }: SampleColumns, baselineLength: number): boolean {
  if (name.endsWith('_bytes') || values[0]! < 0 || values[0]! > timestampMin) return false
  for (let i = 1; i < length; i++) {
    const rise = values[i]! - values[i - 1]!
    const risesInBaseline = rise > 0 && i < baselineLength
    if (!Number.isInteger(values[i]) || rise < 0 || risesInBaseline) return false
  }
  return values[length - 1]! > values[0]!
}

/** Whether each fall looks like a reset, which goes most of the way to zero. Some gauges have the name of a counter. */
export function mayBeCounter({ values, length }: SampleColumns): boolean {
  for (let i = 1; i < length; i++) {
    const fellByLessThanHalf = values[i]! < values[i - 1]! && values[i]! > values[i - 1]! / 2
    if (fellByLessThanHalf) return false
  }
  return true
}

/** Whether a series is a point in time, an uptime or a countdown. These change all the time, or at every restart. */
export function isClock(
  name: string,
  samples: SampleColumns,
  baselineLength: number,
  isDeclaredCounter: boolean,
): boolean {
  const { values, length } = samples
  const mayBeTimestamp = Math.max(values[0]!, values[length - 1]!) > timestampMin
  if (mayBeTimestamp && timestampName.test(name)) return true
  if (name.includes('uptime')) return true

  // Any other clock changes by one per second. Counters are excluded, because the time of an idle CPU does that too.
  // Both the baseline and the range must have this rate: if a lag starts or stops growing, that is a real change
  if (isDeclaredCounter || hasCounterName(name) || length < 2) return false
  return followsTime(samples, 0, baselineLength) && followsTime(samples, baselineLength, length)
}

/** Whether most of the samples [from, to) differ from the previous one by the time between them. True for none. */
function followsTime({ times, values }: SampleColumns, from: number, to: number): boolean {
  const first = Math.max(1, from)
  let clockLikeSamples = 0
  for (let i = first; i < to; i++) {
    const secondsPerSecond = (Math.abs(values[i]! - values[i - 1]!) * 1000) / (times[i]! - times[i - 1]!)
    if (Math.abs(secondsPerSecond - 1) < clockRateTolerance) clockLikeSamples++
  }
  return clockLikeSamples * 2 >= to - first
}
