// Decides whether the data disk will soon be full: because little is left, or because it fills quickly.
import { hourMs, minuteMs } from '../../core/base/time/units.ts'

/** `reserveBytes` is the last part of the disk, which only new samples may use. */
export type DiskReading = Readonly<{ freeBytes: number; totalBytes: number; reserveBytes: number }>

/** The trend is measured over this time. */
const trendMs = hourMs
/** A merge of blocks takes space for a while, so the most free space within this time counts. */
const recentMs = 15 * minuteMs
const horizonMs = 6 * hourMs
/** An emptier disk is not reported for its trend, which a single large copy can set. */
const freeShareMax = 0.2
/** A disk that was reported must get better by this factor, so that one at the threshold notifies only once. */
const recoveryFactor = 1.5

export class DiskForecast {
  /** Oldest first. */
  #readings: Readonly<{ atMs: number; freeBytes: number }>[] = []
  #isFilling = false

  isFilling({ freeBytes, totalBytes, reserveBytes }: DiskReading, monotonicMs: number): boolean {
    this.#readings = this.#readings.filter(({ atMs }) => monotonicMs - atMs <= trendMs)
    this.#readings.push({ atMs: monotonicMs, freeBytes })

    const margin = this.#isFilling ? recoveryFactor : 1
    const isLow = freeBytes < reserveBytes * margin
    const fillsSoon = freeBytes < totalBytes * freeShareMax * margin && this.#msUntilFull() < horizonMs * margin
    this.#isFilling = isLow || fillsSoon
    return this.#isFilling
  }

  #msUntilFull(): number {
    const oldest = this.#readings[0]!
    const newest = this.#readings.at(-1)!
    const recent = this.#readings.filter(({ atMs }) => newest.atMs - atMs <= recentMs)
    const freeBytes = recent.reduce((most, reading) => Math.max(most, reading.freeBytes), 0)
    const usedBytes = oldest.freeBytes - freeBytes
    return usedBytes > 0 ? (freeBytes / usedBytes) * (recent[0]!.atMs - oldest.atMs) : Infinity
  }
}
