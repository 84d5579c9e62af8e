// Records when the server, or any node of its hive, was scraping. The times in between are downtimes: they do not count towards `for`, and
// they leave gaps in the samples (gap-effects.ts). A freeze and a step of the clock count as downtimes too.
//
// Nodes merge their periods by union, so a downtime of one node is none if another one has worked meanwhile.
import type { Period, UptimeEntry } from '../../protocols/bus/rule-records.ts'

/** `startMs` is −Infinity before the first start, and `endMs` is Infinity until scraping has begun. */
export type Downtime = Readonly<{ startMs: number; endMs: number }>
type Clock = Readonly<{ nowMs(): number; monotonicMs(): number }>

/** How often a working node stores its periods, and sends them to the others. */
export const uptimeEveryMs = 5_000
/** A longer time without a sign of work ends a period. */
const pauseMsMax = uptimeEveryMs + 2_000
const periodsMax = 16

export class Uptime {
  /** When samples last came by remote write or OTLP. */
  receivedMs = -Infinity
  readonly #clock: Clock
  #periods: Period[] = []
  /** The last sign of work; null before the first one in this process. */
  #last: Readonly<{ wallMs: number; monotonicMs: number }> | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Notes that this node is working now, or another one that has reported its work until `reportedMs`. */
  extend(reportedMs = Infinity): void {
    const now = { wallMs: this.#clock.nowMs(), monotonicMs: this.#clock.monotonicMs() }
    const { wallMs, monotonicMs } = this.#last ?? { wallMs: -Infinity, monotonicMs: -Infinity }
    const continues = Math.max(Math.abs(now.wallMs - wallMs), now.monotonicMs - monotonicMs) <= pauseMsMax
    this.#last = now
    // A period that reaches the present is from before the clock was set back
    if (!continues) this.#add([], now.wallMs - 1)
    const otherMs = reportedMs === Infinity ? Infinity : Math.max(Math.min(reportedMs, now.wallMs - 1), now.wallMs - pauseMsMax)
    this.#add([[Math.min(now.wallMs, continues ? wallMs : Infinity, otherMs), now.wallMs]], now.wallMs)
  }

  merge({ periods, receivedMs }: UptimeEntry): void {
    const nowMs = this.#clock.nowMs()
    this.#add(periods, nowMs)
    this.receivedMs = Math.min(nowMs, Math.max(this.receivedMs, receivedMs))
  }

  /** Notes that a program that kept no periods has worked until this time. Returns false if they go further back already. */
  noteEarlierWork(untilMs: number): boolean {
    const isEarlier = untilMs < (this.#periods.find(([startMs]) => startMs > 0)?.[0] ?? Infinity)
    if (isEarlier) this.#add([[0, untilMs]], this.#clock.nowMs())
    return isEarlier
  }

  entry(isWorking: boolean): UptimeEntry {
    return { kind: 'uptime', periods: this.#periods, receivedMs: this.receivedMs, isWorking }
  }

  downtimes(): Downtime[] {
    const starts = [...this.#periods.map(([startMs]) => startMs), ...(this.#last === null ? [Infinity] : [])]
    return starts.map((endMs, i) => ({ startMs: this.#periods[i - 1]?.[1] ?? -Infinity, endMs }))
  }

  /** How much of a time was downtime. */
  downMs(fromMs: number, toMs: number): number {
    return this.downtimes().reduce((sum, { startMs, endMs }) => sum + Math.max(0, Math.min(endMs, toMs) - Math.max(startMs, fromMs)), 0)
  }

  #add(more: readonly Period[], untilMs: number): void {
    const joined: [number, number][] = []
    for (const [startMs, endMs] of [...this.#periods, ...more].sort(([a], [b]) => a - b)) {
      const last = joined.at(-1)
      if (startMs > untilMs) break
      if (last !== undefined && startMs <= last[1]) last[1] = Math.max(last[1], Math.min(endMs, untilMs))
      else joined.push([startMs, Math.min(endMs, untilMs)])
    }
    while (joined.length > periodsMax) joined.splice(0, 2, [joined[0]![0], joined[1]![1]])
    this.#periods = joined
  }
}
