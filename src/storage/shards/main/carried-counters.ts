// Keeps the counters of storage workers continuous when the workers are replaced, so that a change of their number does
// not distort rates.
import type { MetricFamily, MetricSample } from '../../../core/base/metrics.ts'

const sampleKey = ({ name }: MetricFamily, { suffix, labels }: MetricSample): string =>
  `${name}${suffix} ${labels.join(' ')}`
const isCumulative = ({ kind }: MetricFamily): boolean => kind === 'counter' || kind === 'histogram'

export class CarriedCounters {
  /** By metric sample: what must be added to the value of the current workers. */
  readonly #offsets = new Map<string, number>()

  /**
   * Notes a replacement of the workers. The first values of the new workers are subtracted, because they do not start
   * at zero: a worker counts the series that it loads as created.
   */
  note(lastOfOld: readonly MetricFamily[], firstOfNew: readonly MetricFamily[]): void {
    this.#addToOffsets(lastOfOld, { sign: 1 })
    this.#addToOffsets(firstOfNew, { sign: -1 })
  }

  #addToOffsets(families: readonly MetricFamily[], { sign }: Readonly<{ sign: 1 | -1 }>): void {
    for (const family of families.filter(isCumulative))
      for (const sample of family.samples) {
        const key = sampleKey(family, sample)
        this.#offsets.set(key, (this.#offsets.get(key) ?? 0) + sign * sample.value)
      }
  }

  /** Returns the metrics of the current workers, with the counts of earlier workers added. */
  continued(families: MetricFamily[]): MetricFamily[] {
    if (this.#offsets.size === 0) return families
    return families.map((family) => {
      if (!isCumulative(family)) return family
      // If a worker has crashed since, its restarted counter plus a negative offset may be below zero
      const valueOf = (sample: MetricSample): number =>
        Math.max(0, sample.value + (this.#offsets.get(sampleKey(family, sample)) ?? 0))
      return { ...family, samples: family.samples.map((sample) => ({ ...sample, value: valueOf(sample) })) }
    })
  }
}
