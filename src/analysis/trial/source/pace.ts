// Runs the comparisons of a trial (Promhive running beside a Prometheus) one at a time, and so slowly that they can go
// on for days.
//
// The limit is an average rate of samples read from Prometheus. After each comparison, a pause keeps to that rate.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { Serial } from '../../../core/base/serial.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { pause } from '../../../core/ports/pause.ts'
import type { PrometheusSamples } from './samples.ts'

export const samplesPerSecond = 25_000
/** This many samples may be read ahead of the rate, so that the first report does not wait. */
const burstSamples = 250_000_000

const durationMsOf = (samples: number): number => (1000 * samples) / samplesPerSecond

export class Pace {
  /** `count` is the number of samples read so far, and `max` is --max-samples. */
  readonly #samples: Pick<PrometheusSamples, 'count' | 'max'>
  readonly #clock: Clock
  readonly #signal: Cancellation
  readonly #serial = new Serial()
  /** When the comparisons so far would have ended at exactly the rate. */
  #scheduledMs = -Infinity

  constructor(samples: Pick<PrometheusSamples, 'count' | 'max'>, clock: Clock, signal: Cancellation) {
    this.#samples = samples
    this.#clock = clock
    this.#signal = signal
  }

  /** Whether half of --max-samples is used. Comparisons then stop, to leave the rest for the web pages and rules. */
  get isExhausted(): boolean {
    return this.#samples.count >= this.#samples.max / 2
  }

  /** Does nothing once the samples are exhausted, or the trial has ended. */
  run(compare: () => Promise<void>): Promise<void> {
    return this.#serial.run(async () => {
      if (this.isExhausted || this.#signal.aborted) return

      const startMs = this.#clock.monotonicMs()
      const countBefore = this.#samples.count
      await compare()
      const endMs = this.#clock.monotonicMs()

      this.#scheduledMs = Math.max(this.#scheduledMs, startMs) + durationMsOf(this.#samples.count - countBefore)
      // How far the reads are ahead of the rate, beyond the allowed burst
      const aheadMs = this.#scheduledMs - durationMsOf(burstSamples) - endMs
      // Pause at least as long as the comparison took, so that Prometheus is left alone for half of the time
      const tookMs = endMs - startMs
      await pause(this.#clock, Math.max(aheadMs, tookMs), this.#signal)
    })
  }
}
