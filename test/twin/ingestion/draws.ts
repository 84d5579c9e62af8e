// What all generators of a run share: its settings, its random numbers, and edge values.
import { seededRng, type Rng } from '../../../src/core/base/rng.ts'
import { isVersion3 } from '../reference.ts'
import { minute, tickMs, times } from './facts.ts'

export type Settings = Readonly<{
  seed: number
  jobs: number
  /** Number of sequences of each kind of request. */
  sequences: number
  isAgent: boolean
  /** Of the reference and the receiver. */
  isVersion3: boolean
  features: readonly string[]
  windowMinutes: number
  /** The version of remote write towards the receiver. */
  forwarding: 1 | 2
  otlp: Readonly<Record<string, unknown>>
}>

export class Draws {
  readonly settings: Settings
  /** No judged scrape is earlier. No drawn timestamp is among the scrapes, so their order does not depend on timing. */
  readonly baseMs: number
  readonly #rng: Rng

  constructor(settings: Settings, baseMs: number) {
    this.settings = settings
    this.baseMs = baseMs
    this.#rng = seededRng(settings.seed).fork()
  }

  below = (count: number): number => this.#rng.below(count)
  chance = (probability: number): boolean => this.#rng.chance(probability)
  pick = <T>(...all: T[]): T => all[this.below(all.length)]
  has = (feature: string): boolean => this.settings.features.includes(feature)
  /** Between one and `most` things. */
  some = <T>(most: number, make: (index: number) => T): T[] => times(1 + this.below(most), make)
  /** For ticks from −50 to 99, a time after the start of the servers: Prometheus forwards no older samples. */
  pastMs = (tick: number): number => this.baseMs + (tick - 100) * tickMs
  value = (): number =>
    this.chance(0.8) ? this.below(100) : this.pick(NaN, Infinity, -Infinity, -1.5, 1e308, 5e-324, 2 ** 53, 0.1)
  text = (): string => this.pick('x', 'y', 'a b', 'é😀', 'q"\\\n', ',=}#', 'long'.repeat(10))

  shuffled<T>(list: readonly T[]): T[] {
    const left = [...list]
    return list.map(() => left.splice(this.below(left.length), 1)[0])
  }

  /**
   * Older than the head accepts, around the epoch, or too far ahead. Prometheus 2.42 has no upper bound for remote
   * write.
   * @param tooOldMs an age that both programs refuse.
   */
  oddTimeMs(tooOldMs = 120 * minute): number {
    return this.pick(
      this.baseMs - tooOldMs,
      this.baseMs - 45 * minute,
      1,
      -1000,
      ...ifVersion3(this.baseMs + 60 * minute),
    )
  }

  /** A valid native histogram, which mostly grows with `level`. */
  buckets(level: number) {
    const counts = times(this.pick(3, 3, 3, 1, 6), (i) => level + i + 1)
    const zeroCount = this.pick(1, 1, 1, 0)
    const negative = this.chance(0.15) ? [2] : []
    const count = [...counts, ...negative].reduce((a, b) => a + b, zeroCount)
    return {
      schema: this.pick(3, 3, 3, 3, 0, 8, -4),
      offset: this.pick(0, 0, 0, -3, 5),
      counts,
      negative,
      zeroCount,
      count,
    }
  }
}

export const ifVersion3 = <T>(...all: T[]): T[] => (isVersion3 ? all : [])
export const deltasOf = (counts: readonly number[]): number[] => counts.map((count, i) => count - (counts[i - 1] ?? 0))

export function drawSettings(seed: number, given: Pick<Settings, 'jobs' | 'sequences' | 'isAgent'>): Settings {
  const { chance, pick } = new Draws({ seed: seed + 2 ** 32 }, 0)
  const optional = ifVersion3(
    'created-timestamp-zero-ingestion',
    'st-synthesis',
    'st-storage,xor2-encoding',
    'type-and-unit-labels',
    'metadata-wal-records',
    'otlp-native-delta-ingestion',
  )
  return {
    seed,
    ...given,
    isVersion3,
    features: [
      'exemplar-storage',
      ...[...optional, 'extra-scrape-metrics'].filter(() => chance(0.45)).flatMap((one) => one.split(',')),
    ],
    // With a window, Prometheus 2.42 and its agent put the markers of a reload between the samples
    windowMinutes: isVersion3 && !given.isAgent ? [0, 30, 180][seed % 3] : 0,
    forwarding: pick(1, ...ifVersion3(2)),
    otlp: {
      translation_strategy: pick(
        'UnderscoreEscapingWithSuffixes',
        'NoUTF8EscapingWithSuffixes',
        'UnderscoreEscapingWithoutSuffixes',
      ),
      promote_resource_attributes: pick([], ['host.name']),
      keep_identifying_resource_attributes: chance(0.5),
      convert_histograms_to_nhcb: chance(0.5),
      promote_scope_metadata: chance(0.5),
    },
  }
}
