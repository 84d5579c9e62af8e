// Whether the disk takes the appender's records, judged by the outcomes of recent ones.
import { minuteMs } from '../../../core/base/time/units.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { RecordLog } from './appender-options.ts'

export type DiskFault = 'disk-full' | 'disk-error'

/** A nearly full disk takes some records and refuses others, so a success ends a fault only after this long. */
const faultMsMin = 15_000
/** A node that has stopped writing cannot tell whether the fault lasts. */
const faultMsMax = 5 * minuteMs

export class WriteHealth {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  #last: { readonly fault: DiskFault; readonly atMs: number; hasStoredSince: boolean } | null = null

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  noteFault(fault: DiskFault): void {
    this.#last = { fault, atMs: this.#clock.monotonicMs(), hasStoredSince: false }
  }

  /** Takes the outcome of a record. */
  note({ kind }: Awaited<ReturnType<RecordLog['append']>>): void {
    if (kind === 'full') this.noteFault('disk-full')
    else if (kind === 'unavailable' || kind === 'ambiguous') this.noteFault('disk-error')
    else if (kind !== 'tooBig' && this.#last !== null) this.#last.hasStoredSince = true
  }

  /** Null while records are stored. */
  get fault(): DiskFault | null {
    if (this.#last === null) return null
    const { fault, atMs, hasStoredSince } = this.#last
    return this.#clock.monotonicMs() - atMs < (hasStoredSince ? faultMsMin : faultMsMax) ? fault : null
  }
}
