// Measures the CPU and memory of Promhive (`ours`) and the Prometheus beside it (`theirs`) in a trial. Only periods
// count in which both scrape the same targets and the trial reads no samples from Prometheus.
import type { TrialReport } from '../../../../protocols/http/trial.ts'

export type ProcessUsage = Readonly<{ cpuSeconds: number; memoryBytes: number }>
/** `samplesRead` counts the samples that the trial has read from Prometheus so far. */
export type CostReading = Readonly<{ atMs: number; ours: ProcessUsage; theirs: ProcessUsage; samplesRead: number }>
/** The time between two readings, and the CPU seconds that Promhive (`ours`) and Prometheus (`theirs`) used in it. */
type Period = Readonly<{ ms: number; ours: number; theirs: number }>

const measuredMsMin = 60_000
/** Only recent periods count, because a new process spends its first minutes compiling. */
const measuredMsMax = 600_000

export class CostComparison {
  #last: CostReading | null = null
  readonly #periods: Period[] = []

  /** @param reading null while the servers do different work. */
  note(reading: CostReading | null): void {
    const last = this.#last
    this.#last = reading
    // Skip the period if one of its readings is missing, or if samples were read in it
    if (last === null || reading === null) return
    if (reading.samplesRead !== last.samplesRead) return

    const theirs = reading.theirs.cpuSeconds - last.theirs.cpuSeconds
    // Prometheus has restarted, or does not show its CPU time
    if (theirs < 0 || Number.isNaN(theirs)) return

    const ours = reading.ours.cpuSeconds - last.ours.cpuSeconds
    this.#periods.push({ ms: reading.atMs - last.atMs, ours, theirs })
    // Drop the oldest periods while the others still cover `measuredMsMax`
    while (this.#sum('ms') - this.#periods[0]!.ms >= measuredMsMax) this.#periods.shift()
  }

  #sum(key: keyof Period): number {
    return this.#periods.reduce((sum, period) => sum + period[key], 0)
  }

  result(): TrialReport['cost'] {
    const last = this.#last
    const ms = this.#sum('ms')
    const withoutFigures = (note: string): TrialReport['cost'] => ({ figures: null, note })
    if (last === null) return withoutFigures('Measured only while both scrape the same targets and run the same rules.')
    if (Number.isNaN(last.theirs.cpuSeconds) || Number.isNaN(last.theirs.memoryBytes))
      return withoutFigures('Not measured, because /metrics of Prometheus lacks its CPU and memory.')
    if (ms < measuredMsMin)
      return withoutFigures(
        'Not measured yet: that takes a minute in which no page or comparison reads samples from Prometheus.',
      )

    const usageOf = (side: 'ours' | 'theirs') => ({
      cores: (1000 * this.#sum(side)) / ms,
      memoryBytes: last[side].memoryBytes,
    })
    return {
      figures: { ours: usageOf('ours'), theirs: usageOf('theirs') },
      note:
        `CPU over ${Math.round(ms / 60_000)} min, and resident memory now. Prometheus also serves its users and outputs, and holds ` +
        'up to three hours of samples. A trial needs more than a server: it also compares, and holds earlier samples for its rules.',
    }
  }
}
