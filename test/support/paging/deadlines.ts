// The tolerances of the paging simulation. Without allowances, they are the delays of an undisturbed server.
import { downtime, eventKinds, resendDelayMs, type Allowance } from './events.ts'
import type { PagingPlan } from './plan.ts'
import type { AlertModel, Span } from './rules.ts'

/** For messages, queries and writes, which take milliseconds each. */
export const latencyMs = 1_000

/** The default of --rules.alert.for-outage-tolerance. */
const outageToleranceMs = 3_600_000

const overlapMs = (a: Span, b: Span) => Math.max(0, Math.min(a.toMs, b.toMs) - Math.max(a.fromMs, b.fromMs))

export class Deadlines {
  readonly #plan: PagingPlan
  readonly #model: Pick<AlertModel, 'roundMs' | 'rangeMs'>
  readonly #allowances: Allowance[]

  constructor(plan: PagingPlan, model: Pick<AlertModel, 'roundMs' | 'rangeMs'>) {
    this.#plan = plan
    this.#model = model
    const ofEvents = plan.events.flatMap((event) => eventKinds[event.kind].allowances(event, plan))
    this.#allowances = [...downtime({ fromMs: 0, toMs: 0 }, plan), ...ofEvents].sort((a, b) => a.fromMs - b.fromMs)
  }

  spans(...kinds: Allowance['kind'][]): Allowance[] {
    return this.#allowances.filter(({ kind }) => kinds.includes(kind))
  }

  /**
   * When results may be unknown or late: until one round after a move, and until two rounds and the range after a gap.
   */
  get #blind(): Span[] {
    const { roundMs, rangeMs } = this.#model
    return this.spans('gap', 'move').map(({ kind, fromMs, toMs }) => ({
      fromMs,
      toMs: toMs + (kind === 'gap' ? 2 * roundMs + rangeMs : roundMs),
    }))
  }

  /** When a change at `atMs` is in a result: after `lagMs`, or at the end of the blind spans that begin before then. */
  seenBy(atMs: number, lagMs: number): number {
    return this.#blind.reduce(
      (ms, { fromMs, toMs }) => (fromMs <= ms ? Math.max(ms, toMs + latencyMs) : ms),
      atMs + lagMs + latencyMs,
    )
  }

  /** Whether a result at this time may lack samples. */
  seesGap(atMs: number): boolean {
    const { roundMs, rangeMs } = this.#model
    return this.spans('gap').some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs + roundMs + rangeMs)
  }

  /**
   * When `needMs` have been counted from `atMs` on. Blind spans do not count, nor does the interval that each of them
   * cuts short.
   */
  countedBy(atMs: number, needMs: number): number {
    let ms = atMs
    let leftMs = needMs
    for (const { fromMs, toMs } of this.#blind) {
      if (toMs <= ms) continue
      if (ms + leftMs < fromMs) break
      leftMs -= Math.max(0, fromMs - ms - this.#plan.intervalMs)
      ms = toMs
    }
    return ms + leftMs
  }

  /** When the pager knows of a change at `atMs`: after one group interval in which notifications need not wait. */
  notifiedBy(atMs: number): number {
    const flushMs = this.#plan.groupIntervalMs + latencyMs
    return this.spans('mute').reduce(
      (ms, { fromMs, toMs }) => (fromMs <= ms ? Math.max(ms, toMs + flushMs) : ms),
      atMs + flushMs,
    )
  }

  /**
   * The most that a span can count towards `for`: its time with a running server, and one interval for each change of
   * slots.
   */
  countableMs(span: Span): number {
    const downMs = this.spans('down').reduce((sum, down) => sum + overlapMs(down, span), 0)
    const changes = this.spans('gap', 'move').filter(
      ({ fromMs, toMs }) => fromMs <= span.toMs && toMs >= span.fromMs,
    ).length
    return span.toMs - span.fromMs - downMs + changes * this.#plan.intervalMs
  }

  /**
   * Whether a host that fails at this time may not have been scraped since a gap or move began. As in Prometheus, its
   * series then get no staleness markers, and their last samples are from before the gap.
   */
  isUnscraped(atMs: number): boolean {
    const { intervalMs } = this.#plan
    return this.spans('gap', 'move').some(
      ({ fromMs, toMs }) => fromMs - intervalMs - latencyMs <= atMs && atMs <= toMs + intervalMs,
    )
  }

  /** Whether no server ran at any moment of the span. */
  isUnobserved({ fromMs, toMs }: Span): boolean {
    return this.spans('down').some((down) => down.fromMs <= fromMs && toMs <= down.toMs)
  }

  /** The downtimes after which `for` begins again, as in Prometheus. */
  get resets(): Span[] {
    return this.spans('down').filter(({ fromMs, toMs }) => toMs - fromMs > outageToleranceMs)
  }

  /**
   * When a separate Alertmanager may let an alert expire. The alert was last sent up to a resend delay and an interval
   * before a gap.
   */
  get expiries(): Span[] {
    if (!this.#plan.isSeparate) return []
    const validMs = 3 * resendDelayMs - this.#plan.intervalMs
    const silences = this.spans('down', 'crippled').map(({ fromMs, toMs }) => ({
      fromMs: fromMs + validMs,
      toMs: this.seenBy(toMs, 0),
    }))
    const skips = this.spans('skipped').map(({ fromMs }) => ({ fromMs, toMs: this.seenBy(fromMs, 0) }))
    return [...silences.filter(({ fromMs, toMs }) => fromMs < toMs), ...skips]
  }
}
