// After a downtime, a result may lack a series only because its target has not been scraped again. So the alerts from
// before the downtime cannot end during a warm-up. New alerts begin as always.
//
//   samples  ● ● ● ● ●            ●    ●    ●    ●
//                    └─downtime─┘└─warm-up─┘
//
// A warm-up lasts two scrape intervals and a margin, whatever the rule's expression is. An expression tells neither
// which jobs it reads nor whether an outage is real, and a cautious guess would hide real outages for as long as the
// rule's range.
import { largest, smallest } from '../../core/base/extremes.ts'
import type { Downtime, Uptime } from './uptime.ts'

/** A downtime and the warm-up after it. `untilMs` is Infinity until scraping has resumed. */
export type WarmUp = Readonly<{ downtime: Downtime; lengthMs: number; untilMs: number }>
/** The global `scrape_interval`, and that of each job. */
export type ScrapeIntervals = Readonly<{ globalMs: number; ofJobsMs: readonly number[] }>

/** The longest scrape interval that a warm-up waits for. */
const intervalMsMax = 60_000
/** The margin after the two scrape intervals. It is the default timeout of a scrape. */
export const warmUpMarginMs = 10_000
/**
 * The last part of the margin, in which recording groups catch up; they poll every 5 s. The first part lets the second
 * scrape finish.
 */
export const catchUpMs = 7_000
export const warmUpMsMax = 2 * intervalMsMax + warmUpMarginMs
/** If samples came by remote write or OTLP this shortly before a downtime, their senders are expected back. */
const sendersExpectedMs = 600_000

/** The warm-up that a query at this time falls into, or of several the one that ends last; null if there is none. */
export function warmUpAt(
  timeMs: number,
  uptime: Pick<Uptime, 'downtimes' | 'repeated' | 'receivedMs'>,
  intervals: () => ScrapeIntervals,
): WarmUp | null {
  let latest: WarmUp | null = null
  // A time that is repeated because the clock was set back counts as a downtime once it is over, because rules then
  // return to the stored samples. Until then, their results say whether they are complete
  const repeated = uptime.repeated.filter(([, endMs]) => timeMs > endMs).map(([startMs, endMs]) => ({ startMs, endMs }))
  for (const downtime of [...uptime.downtimes(), ...repeated]) {
    const { startMs, endMs } = downtime
    // The time before the very first start (−Infinity) is followed by no warm-up
    if (startMs === -Infinity || timeMs <= startMs || timeMs >= endMs + warmUpMsMax) continue

    // The scrape intervals of senders are unknown, so they get the longest warm-up
    const expectsSenders = uptime.receivedMs > startMs - sendersExpectedMs
    const lengthMs = expectsSenders ? warmUpMsMax : 2 * usualIntervalMs(intervals()) + warmUpMarginMs
    const untilMs = endMs + lengthMs
    // It must end after the query's time, and after every warm-up found so far
    if (untilMs > (latest?.untilMs ?? timeMs)) latest = { downtime, lengthMs, untilMs }
  }
  return latest
}

/** The global interval, clamped to the range of the jobs' intervals. Jobs above `intervalMsMax` do not count. */
function usualIntervalMs({ globalMs, ofJobsMs }: ScrapeIntervals): number {
  const countedMs = ofJobsMs.filter((ms) => ms <= intervalMsMax)
  if (countedMs.length === 0) return Math.min(globalMs, intervalMsMax)
  return Math.min(Math.max(globalMs, smallest(countedMs)), largest(countedMs))
}
