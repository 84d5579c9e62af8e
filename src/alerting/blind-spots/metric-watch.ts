// Decides from the server's own metrics which of `metricFaults` hold. It reads them in memory, because a server in
// trouble may store no samples.
import type { MetricSample } from '../../core/base/metrics.ts'
import { labelValue } from '../../core/model/labels.ts'
import { metricFaults, type MetricFault } from './server-faults.ts'

/** Returns nothing for a metric of a feature that is not in use. */
type SamplesOf = (metric: string) => readonly MetricSample[]

export class MetricWatch {
  readonly #lookbackMs: number
  /** The last value of each counter, and when it last grew, by the name of its metric. */
  readonly #counters = new Map<string, { total: number; grewAtMs: number }>()

  constructor(lookbackMs: number) {
    this.#lookbackMs = lookbackMs
  }

  holding(samplesOf: SamplesOf, monotonicMs: number): MetricFault[] {
    const found: MetricFault[] = []
    for (const fault of metricFaults) if (this.#check(fault, samplesOf, monotonicMs)) found.push(fault)
    return found
  }

  #check({ metrics: [metric], selects, holds }: MetricFault, samplesOf: SamplesOf, monotonicMs: number): boolean {
    const valuesOf = (name: string): number[] =>
      samplesOf(name)
        .filter(({ labels }) => selects === undefined || selects[1].includes(labelValue(labels, selects[0])))
        .map(({ value }) => value)
    if (holds === 'if-positive') return valuesOf(metric).some((value) => value > 0)
    if (holds === 'if-zero') return valuesOf(metric).includes(0)

    const hasGrown = (name: string): boolean => {
      const counter = this.#counters.getOrInsert(name, { total: 0, grewAtMs: -Infinity })
      const total = valuesOf(name).reduce((sum, value) => sum + value, 0)
      if (total > counter.total) counter.grewAtMs = monotonicMs
      counter.total = total
      return monotonicMs - counter.grewAtMs < holds.grewWithin * this.#lookbackMs
    }
    // Both counters must be read in each check, so that a growth is not noticed late
    const isExcused = holds.unless !== undefined && hasGrown(holds.unless)
    return hasGrown(metric) && !isExcused
  }
}
