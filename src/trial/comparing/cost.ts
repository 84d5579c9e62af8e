// Measures CPU and memory of both servers, over the periods in which they scrape the same targets and the trial reads no samples.
import type { TrialReport } from '../../../protocols/http/trial.ts'

export type ProcessUsage = Readonly<{ cpuSeconds: number; memoryBytes: number }>
export type CostReading = Readonly<{ atMs: number; ours: ProcessUsage; theirs: ProcessUsage; samplesRead: number }>

const measuredMsMin = 60_000

export class CostComparison {
  #last: CostReading | null = null
  #sums = { ms: 0, ours: 0, theirs: 0 }

  /** @param reading null while the servers do different work. */
  note(reading: CostReading | null): void {
    const last = this.#last
    this.#last = reading
    if (last === null || reading?.samplesRead !== last.samplesRead) return
    const theirs = reading.theirs.cpuSeconds - last.theirs.cpuSeconds
    // Prometheus has restarted, or does not show its CPU time
    if (!(theirs >= 0)) return
    this.#sums.ms += reading.atMs - last.atMs
    this.#sums.ours += reading.ours.cpuSeconds - last.ours.cpuSeconds
    this.#sums.theirs += theirs
  }

  result(): TrialReport['cost'] {
    const [last, sums] = [this.#last, this.#sums]
    const none = (note: string): TrialReport['cost'] => ({ figures: null, note })
    if (last === null) return none('Not measured, because the two do not scrape the same targets and run the same rules.')
    if (Number.isNaN(last.theirs.cpuSeconds + last.theirs.memoryBytes))
      return none('Not measured, because /metrics of Prometheus lacks its CPU and memory.')
    if (sums.ms < measuredMsMin)
      return none('Not measured yet: that takes a minute in which no page or comparison reads samples from Prometheus.')
    const usageOf = (side: 'ours' | 'theirs') => ({ cores: (1000 * sums[side]) / sums.ms, memoryBytes: last[side].memoryBytes })
    return {
      figures: { ours: usageOf('ours'), theirs: usageOf('theirs') },
      note:
        `CPU over ${Math.round(sums.ms / 60_000)} min, and resident memory now. Prometheus also serves its users and outputs, and holds ` +
        'up to three hours of samples. Promhive also runs this comparison, and holds the earlier samples that its rules need.',
    }
  }
}
