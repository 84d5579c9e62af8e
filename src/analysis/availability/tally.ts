// Adds up the states of a target for each day, and finds its outages. It gets the spans slice by slice, and keeps none.
import { sumOfDurations, type Durations } from '../../../protocols/http/availability/reports.ts'
import { lengthMs, type HalfOpenRange } from '../../core/base/time/ranges.ts'
import { appendSpan, spansWithin, type Span } from './spans.ts'

export class Tally {
  /** The first moment at which the state is known. */
  dataStartMs: number | null = null
  /** These two leave out maintenance. */
  outageCount = 0
  longestOutage: HalfOpenRange | null = null
  readonly #days: readonly HalfOpenRange[]
  readonly #range: HalfOpenRange
  /** For each state, the time on each day. */
  readonly #times: Readonly<Record<Span['state'], Float64Array>>
  /** The day in which the last span has ended. */
  #day = 0
  /** It may go on in the next slice. */
  #lastOutage: HalfOpenRange | null = null

  /** @param days at least one, without gaps between them. */
  constructor(days: readonly HalfOpenRange[]) {
    this.#days = days
    this.#range = { startMs: days[0]!.startMs, endMs: days.at(-1)!.endMs }
    const column = (): Float64Array => new Float64Array(days.length)
    this.#times = { up: column(), down: column(), maintenance: column() }
  }

  /** @param spans later than all that were added before. */
  add(spans: readonly Span[]): void {
    for (const span of spansWithin(spans, this.#range)) {
      this.dataStartMs ??= span.startMs
      this.#addTime(span)
      if (span.state === 'down') this.#addOutage(span)
    }
  }

  #addTime({ startMs, endMs, state }: Span): void {
    for (let fromMs = startMs; fromMs < endMs;) {
      while (this.#days[this.#day]!.endMs <= fromMs) this.#day++
      const toMs = Math.min(endMs, this.#days[this.#day]!.endMs)
      this.#times[state][this.#day]! += toMs - fromMs
      fromMs = toMs
    }
  }

  #addOutage({ startMs, endMs }: Span): void {
    const continued = this.#lastOutage?.endMs === startMs ? this.#lastOutage : null
    if (continued === null) this.outageCount++
    const outage = { startMs: continued?.startMs ?? startMs, endMs }
    this.#lastOutage = outage
    if (this.longestOutage === null || lengthMs(outage) > lengthMs(this.longestOutage)) this.longestOutage = outage
  }

  durations(): Readonly<{ total: Durations; days: Durations[] }> {
    const { up, down, maintenance } = this.#times
    const days = this.#days.map((day, i) => ({
      upMs: up[i]!,
      downMs: down[i]!,
      maintenanceMs: maintenance[i]!,
      unknownMs: lengthMs(day) - up[i]! - down[i]! - maintenance[i]!,
    }))
    return { total: sumOfDurations(days), days }
  }
}

/** The newest times in which a target was down, including those in maintenance. */
export class NewestOutages {
  /** The oldest comes first. */
  readonly spans: Span[] = []
  readonly #countMax: number
  #dropped = 0

  constructor(countMax: number) {
    this.#countMax = countMax
  }

  get total(): number {
    return this.#dropped + this.spans.length
  }

  add(spans: readonly Span[]): void {
    for (const span of spans) if (span.state !== 'up') appendSpan(this.spans, span)
    this.#dropped += this.spans.splice(0, Math.max(0, this.spans.length - this.#countMax)).length
  }
}
