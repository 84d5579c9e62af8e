// Records when the server, or any node of its hive, was scraping. The times in between are downtimes: they do not count
// towards `for`, and a warm-up follows them, in which alerts cannot end (warm-up.ts). A freeze and a step of the clock
// count as downtimes too.
//
// After the clock was set back, a range of time is repeated. The storage already has samples for that range, so new
// scrapes are refused as duplicates, and rules read them from memory (src/storage/unstored/).
//
// Nodes merge their periods of uptime by union, so the hive has a downtime only while no node works.
import type { Period, UptimeEntry } from '../../../protocols/bus/rule-records.ts'

/** `startMs` is −Infinity before the first start, and `endMs` is Infinity until scraping has begun. */
export type Downtime = Readonly<{ startMs: number; endMs: number }>
type Clock = Readonly<{ nowMs(): number; monotonicMs(): number }>

/** How often a working node stores its periods, and sends them to nodes that need them. */
export const uptimeEveryMs = 5_000
/** A server that crashes may have run for this much longer than its file says. */
export const crashMarginMs = 2 * uptimeEveryMs
/** A longer time without a sign of work ends a period. */
const pauseMsMax = uptimeEveryMs + 2_000
const periodsMax = 16
/** A start on a full disk records uptime until its first scrape is refused, which takes no longer than this. */
const briefMsMax = 70_000
/** Periods that begin further in the future do not count as repeated: their samples are probably deleted by then. */
const aheadMsMax = 86_400_000

export class Uptime {
  /** When samples last came by remote write or OTLP. */
  receivedMs = -Infinity
  /** The ranges of time that are repeated because the clock was set back. */
  repeated: readonly Period[] = []
  readonly #clock: Clock
  /** The periods of uptime, sorted and without overlaps. */
  #periods: Period[] = []
  /** The last sign of work; null before the first one in this process. */
  #lastWork: Readonly<{ wallMs: number; monotonicMs: number }> | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Notes that this node or another one is working now: extends the current period, or begins one after a pause.
   * @param reportedMs until when the other node has reported its work; Infinity for this node's own work.
   */
  extend(reportedMs = Infinity): void {
    const now = { wallMs: this.#clock.nowMs(), monotonicMs: this.#clock.monotonicMs() }
    const { wallMs, monotonicMs } = this.#lastWork ?? { wallMs: -Infinity, monotonicMs: -Infinity }
    // A step of the wall clock in either direction counts as a pause too
    const pauseMs = Math.max(Math.abs(now.wallMs - wallMs), now.monotonicMs - monotonicMs)
    const continues = pauseMs <= pauseMsMax
    this.#lastWork = now

    // If the clock was set back, known periods now reach into the future. Those parts move to `repeated`
    if (!continues) {
      this.#noteRepeated(this.#periods)
      this.#periods = clippedAt(this.#periods, now.wallMs - 1)
    }

    // The added period starts at the last sign of work or at the other node's report, if these are recent
    const isReportRecent = Math.abs(now.wallMs - reportedMs) <= pauseMsMax
    const reportStartMs = isReportRecent ? Math.min(reportedMs, now.wallMs - 1) : Infinity
    const lastWorkMs = continues ? wallMs : Infinity
    const period: Period = [Math.min(now.wallMs, lastWorkMs, reportStartMs), now.wallMs]
    this.#add([period])
  }

  /** Takes an entry that this node has stored. */
  load(entry: UptimeEntry): void {
    this.repeated = union(this.repeated, entry.repeated)
    this.#noteRepeated(entry.periods)
    this.merge(entry)
  }

  /**
   * Takes an entry of another node. Its repeated times are left out, because one node's clock must not keep the other
   * nodes from resolving alerts.
   */
  merge({ periods, receivedMs }: UptimeEntry): void {
    const nowMs = this.#clock.nowMs()
    this.#add(clippedAt(periods, nowMs))
    this.receivedMs = Math.min(nowMs, Math.max(this.receivedMs, receivedMs))
  }

  /**
   * Notes that a program that recorded no uptime, such as Prometheus, has worked until this time. Returns the downtime
   * that this has shortened, if any.
   */
  noteEarlierWork(untilMs: number): Downtime | undefined {
    const downtime = this.downtimes().find(({ startMs, endMs }) => startMs < untilMs && untilMs < endMs)
    if (downtime === undefined) return undefined
    // The downtime before the first start begins at −Infinity, so the period starts no earlier than the epoch
    const period: Period = [Math.max(0, downtime.startMs), untilMs]
    this.#add(clippedAt([period], this.#clock.nowMs()))
    return downtime
  }

  /** When this node or another one has last worked; null if that is unknown. */
  get lastWorkMs(): number | null {
    return this.#periods.at(-1)?.[1] ?? null
  }

  /** The state that this node stores, and sends to other nodes. It leaves out the uptime after `untilMs`. */
  entry(isWorking: boolean, untilMs = Infinity): UptimeEntry {
    const periods = clippedAt(this.#periods, untilMs)
    return { kind: 'uptime', periods, repeated: this.repeated, receivedMs: this.receivedMs, isWorking }
  }

  /** The gap before each period, and an open-ended one if this process has seen no work yet. */
  downtimes(): Downtime[] {
    const downtimes: Downtime[] = []
    let previousEndMs = -Infinity
    for (const [startMs, endMs] of this.#periods) {
      downtimes.push({ startMs: previousEndMs, endMs: startMs })
      previousEndMs = endMs
    }
    if (this.#lastWork === null) downtimes.push({ startMs: previousEndMs, endMs: Infinity })
    return downtimes
  }

  /** The total downtime within a range. */
  downMs(fromMs: number, toMs: number): number {
    const overlapMs = ({ startMs, endMs }: Downtime): number =>
      Math.max(0, Math.min(endMs, toMs) - Math.max(startMs, fromMs))
    return this.downtimes().reduce((sum, downtime) => sum + overlapMs(downtime), 0)
  }

  /** Adds the parts of these periods that lie in the future to `repeated`. */
  #noteRepeated(periods: readonly Period[]): void {
    const nowMs = this.#clock.nowMs()
    const futurePeriods = periods.filter(([, endMs]) => endMs > nowMs + pauseMsMax)
    if (futurePeriods.length === 0) return

    const futureParts = futurePeriods
      .map(([startMs, endMs]): Period => [Math.max(startMs, nowMs), endMs])
      .filter(([startMs]) => startMs < nowMs + aheadMsMax)
    // The present is always added, so that a warm-up follows: until the next scrape, the samples that queries see are
    // older than the state of the alerts
    const present: Period = [nowMs, nowMs]
    this.repeated = union(this.repeated, [present, ...futureParts]).slice(-periodsMax)
  }

  #add(added: readonly Period[]): void {
    const periods = union(this.#periods, added)
    while (periods.length > periodsMax) periods.splice(0, 2, inPlaceOfOldestTwo(periods))
    this.#periods = periods
  }
}

/**
 * Forgets the oldest downtime by joining the periods around it. But if only brief periods have followed the first one,
 * its end may be when samples were last stored, so the second period is forgotten instead.
 */
function inPlaceOfOldestTwo(periods: readonly Period[]): Period {
  const isBrief = ([startMs, endMs]: Period): boolean => endMs - startMs <= briefMsMax
  const first = periods[0]!
  if (!isBrief(first) && periods.slice(1, -1).every(isBrief)) return first

  const [startMs] = first
  const [, endMs] = periods[1]!
  return [startMs, endMs]
}

function clippedAt(periods: readonly Period[], timeMs: number): Period[] {
  return periods.filter(([startMs]) => startMs <= timeMs).map(([startMs, endMs]) => [startMs, Math.min(endMs, timeMs)])
}

function union(periods: readonly Period[], others: readonly Period[]): Period[] {
  const byStart = [...periods, ...others].sort(([aStartMs], [bStartMs]) => aStartMs - bStartMs)
  const joined: { startMs: number; endMs: number }[] = []
  for (const [startMs, endMs] of byStart) {
    const last = joined.at(-1)
    if (last !== undefined && startMs <= last.endMs) last.endMs = Math.max(last.endMs, endMs)
    else joined.push({ startMs, endMs })
  }
  return joined.map(({ startMs, endMs }) => [startMs, endMs])
}
