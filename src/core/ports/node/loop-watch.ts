// Detects work that blocks the event loop of the main thread, and for how long.
// Queries in URLs are not logged, because they may have secrets.
//
//   noteWork('request', '/api/v1/query') ── 2 ms ── noteWork('scrape', 'http://a:9100') ── 300 ms ── end of the turn
//                                                     └▶ counted under 'scrape', and logged with the target
//
// Code that begins work names it (src/core/base/thread/work.ts). The first name in a turn of the event loop
// schedules a call at the end of the turn, before the loop waits again, so that an idle process does not wake up for
// this. Each name costs one reading of the clock.
import type { Logger } from '../../base/logger.ts'
import type { MetricFamily } from '../../base/metrics.ts'
import { onWork } from '../../base/thread/work.ts'

/** Work is counted if it takes at least this long. */
const countedMsMin = 10
/** Work is logged if it takes at least this long. */
const loggedMsMin = 200
/**
 * If the thread used little CPU time, because it waited for a disk or the machine was busy,
 * work is logged only if it takes at least this long.
 */
const loggedWaitMsMin = 1_000
/** Work has used little CPU time if that time is less than its duration divided by this. */
const littleCpuDivisor = 3
/** The same kind of work is logged at most this often. */
const logEveryMs = 10_000
/**
 * The thread's CPU time is measured when a turn begins, unless the last measurement is newer than this. So work may be
 * charged up to this much CPU time in excess, but never more than its duration.
 */
const cpuEveryMs = 50

/** The totals for one kind of work, over the times that it held up the loop. `loggedAtMs` is its last log line. */
type Totals = { times: number; ms: number; cpuMs: number; longestMs: number; longestCpuMs: number; loggedAtMs: number }

/** The value of `#kind` until work is named in this turn. */
const noWork = ''

export class LoopWatch {
  readonly #logger: Logger
  readonly #nowMs: () => number
  readonly #cpuMs: () => number
  readonly #atEndOfTurn: (task: () => void) => void
  readonly #totalsByKind = new Map<string, Totals>()
  /** The kind of the work that has been running since `#sinceMs`. */
  #kind = noWork
  #detail = ''
  #sinceMs = 0
  /**
   * CPU time of the thread at the last measurement. Measuring it is the most expensive part of this class, but it
   * distinguishes long work from an overloaded machine.
   */
  #lastCpuMs = 0
  /** When that measurement was taken. */
  #cpuMeasuredAtMs = -Infinity

  constructor(
    logger: Logger,
    nowMs = () => performance.now(),
    cpuMs = threadCpuMs,
    atEndOfTurn: (task: () => void) => void = setImmediate,
  ) {
    this.#cpuMs = cpuMs
    this.#logger = logger
    this.#nowMs = nowMs
    this.#atEndOfTurn = atEndOfTurn
  }

  start(): void {
    onWork((kind, detail) => this.#beginWork(kind, detail))
  }

  stop(): void {
    onWork(null)
  }

  #beginWork(kind: string, detail: string): void {
    const nowMs = this.#nowMs()
    if (this.#kind === noWork) {
      this.#atEndOfTurn(this.#onEndOfTurn)
      if (nowMs - this.#cpuMeasuredAtMs >= cpuEveryMs) {
        this.#lastCpuMs = this.#cpuMs()
        this.#cpuMeasuredAtMs = nowMs
      }
    } else if (nowMs - this.#sinceMs >= countedMsMin) this.#recordWork(nowMs)
    this.#kind = kind
    this.#detail = detail
    this.#sinceMs = nowMs
  }

  readonly #onEndOfTurn = (): void => {
    const nowMs = this.#nowMs()
    if (nowMs - this.#sinceMs >= countedMsMin) this.#recordWork(nowMs)
    this.#kind = noWork
  }

  /** Adds the work that has just ended to the totals, and logs it if it took long. */
  #recordWork(nowMs: number): void {
    const ms = nowMs - this.#sinceMs
    const totals = this.#totalsByKind.getOrInsertComputed(this.#kind, () => ({
      times: 0,
      ms: 0,
      cpuMs: 0,
      longestMs: 0,
      longestCpuMs: 0,
      loggedAtMs: -Infinity,
    }))

    const cpuMs = this.#cpuMs()
    const usedCpuMs = Math.min(ms, cpuMs - this.#lastCpuMs)
    this.#lastCpuMs = cpuMs
    this.#cpuMeasuredAtMs = nowMs

    totals.times++
    totals.ms += ms
    totals.cpuMs += usedCpuMs
    totals.longestCpuMs = Math.max(totals.longestCpuMs, usedCpuMs)
    totals.longestMs = Math.max(totals.longestMs, ms)

    const hasMostlyWaited = usedCpuMs < ms / littleCpuDivisor
    if (ms < (hasMostlyWaited ? loggedWaitMsMin : loggedMsMin)) return
    if (nowMs - totals.loggedAtMs < logEveryMs) return
    totals.loggedAtMs = nowMs
    const [detailWithoutQuery] = this.#detail.split('?', 1)
    this.#logger.warn(
      { work: this.#kind, of: detailWithoutQuery, duration_ms: Math.round(ms), cpu_ms: Math.round(usedCpuMs) },
      'Main thread was held up',
    )
  }

  /** Metrics for all kinds of work that have blocked the event loop. */
  metrics(): MetricFamily[] {
    const family = (
      kind: 'counter' | 'gauge',
      name: string,
      help: string,
      value: (held: Totals) => number,
    ): MetricFamily => ({
      name,
      help,
      kind,
      samples: Array.from(this.#totalsByKind, ([work, totals]) => ({
        suffix: '',
        labels: ['work', work],
        value: value(totals),
      })),
    })
    const families = [
      family(
        'counter',
        'promhive_loop_held_total',
        'Times that work held up the main thread for 10 ms or more.',
        (totals) => totals.times,
      ),
      family(
        'counter',
        'promhive_loop_held_seconds_total',
        'Time for which work held up the main thread, in pieces of 10 ms or more.',
        (totals) => totals.ms / 1000,
      ),
      family(
        'counter',
        'promhive_loop_held_cpu_seconds_total',
        'CPU time of work that held up the main thread.',
        (totals) => totals.cpuMs / 1000,
      ),
      family(
        'gauge',
        'promhive_loop_held_longest_seconds',
        'Longest time for which one piece of work has held up the main thread since the start.',
        (totals) => totals.longestMs / 1000,
      ),
      family(
        'gauge',
        'promhive_loop_held_longest_cpu_seconds',
        'Most CPU time for which one piece of work has held up the main thread since the start.',
        (totals) => totals.longestCpuMs / 1000,
      ),
    ]
    return this.#totalsByKind.size === 0 ? [] : families
  }
}

function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}
