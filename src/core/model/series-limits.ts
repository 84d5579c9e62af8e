// Limits of the number of series, and the causes for which a new series is refused.
// src/storage/tsdb/head/series-limiter.ts applies them.
import { addTo } from '../base/multi-map.ts'
import { labelPairs, labelValue, quote, type Labels } from './labels.ts'

/** A limit for each value of the label `by`. 0 means no limit. */
export type LabelLimit = Readonly<{
  by: string
  seriesMax: number
  /** Values of the label that have a limit of their own. */
  except: readonly (readonly [value: string, seriesMax: number])[]
  /** False: the series are only counted. */
  isEnforced: boolean
}>

/** The limits that the user has set, for all shards together. 0 means no limit. */
export type SeriesLimits = Readonly<{ seriesMax: number; labels: readonly LabelLimit[] }>

export const noSeriesLimits: SeriesLimits = { seriesMax: 0, labels: [] }

/**
 * The limits as a log record carries them to its shard. `shards` is the number of shards that share them.
 * `headBytesMax` is the memory for the series of this one shard, or Infinity. With `completesHistograms`, the limits
 * admit further buckets of a classic histogram that they have admitted. Records carry it for the same reason as
 * `accounting`.
 */
export type ShardLimits = SeriesLimits &
  Readonly<{ shards: number; headBytesMax: number; accounting?: Accounting; completesHistograms?: boolean }>

/**
 * The version of the rules by which the memory of series is counted. Version 1 is the default, and the only one that
 * release 0.2 knows: ended series never free their room, and all native histograms cost the same. Records carry the
 * version, so that the same series are refused in a replay after an upgrade, and by all replicas during an upgrade.
 */
export type Accounting = 1 | 2

/** Pseudo label names for `LimitCause.by`, for the two limits that concern all series. */
export const byTotal = '__total__'
export const byMemory = '__memory__'

/**
 * Where most of a set of series come from: the most frequent metric, its share of the series from 0 to 1, and the
 * metric's label with the most values ('' for none).
 */
export type SeriesSource = Readonly<{ metric: string; share: number; label: string }>

/** The limit that has refused a series. With `byMemory`, the value is the series' job. */
export type LimitCause = Readonly<{ by: string; value: string; seriesMax: number; source: SeriesSource | null }>

/** The cause for a series that is known to be refused, when the limit that refused it is no longer known. */
export const forgottenCause: LimitCause = { by: '', value: '', seriesMax: 0, source: null }

/**
 * One shard's part of a limit. Hashing divides series unevenly, so it allows for four standard deviations more than the
 * mean.
 */
export function shardShare(seriesMax: number, shards: number): number {
  if (seriesMax === 0) return Infinity
  const mean = seriesMax / shards
  return shards === 1 ? seriesMax : Math.ceil(mean + 4 * Math.sqrt(mean))
}

/** Names the limit. Says nothing about other series, so that it can be shown to any sender. */
export function limitText({ by, value, seriesMax }: LimitCause): string {
  const limit = `is at its limit of ${seriesMax.toLocaleString('en-US')} series`
  if (by === forgottenCause.by) return 'a series limit is reached'
  if (by === byTotal) return `the storage ${limit}`
  if (by !== byMemory) return `${by}=${quote(value)} ${limit}`
  const job = value === '' ? '' : ` of job=${quote(value)}`
  return `the memory limit leaves no room for new series${job}`
}

export function sourceText({ metric, share, label }: SeriesSource): string {
  const labelText = label === '' ? '' : `, whose label ${label} has the most values`
  return `about ${Math.round(share * 100)} % of them are ${metric}${labelText}`
}

const refusalPrefix = 'new series are refused, because '

/** Names the limit and, if it is known, where the refused series come from. */
export function causeText(cause: LimitCause): string {
  const source = cause.source === null ? '' : `; ${sourceText(cause.source)}`
  return `${refusalPrefix}${limitText(cause)}${source}`
}

/**
 * Removes the source from a `causeText`, because it may describe the series of other tenants. The source stays if the
 * limit is by one of `ownLabels`. Other texts are unchanged.
 */
export function withoutSharedSource(text: string, ownLabels: readonly string[]): string {
  const isShared =
    text.startsWith(refusalPrefix) && !ownLabels.some((label) => text.startsWith(`${refusalPrefix}${label}=`))
  return isShared ? text.replace(/; about \d+ % of them are .*/s, '') : text
}

/** Finds the source of many series from a sample of them; null if the sample is empty. */
export function sourceOf(sample: readonly Labels[]): SeriesSource | null {
  const byMetric = Map.groupBy(sample, (labels) => labelValue(labels, '__name__'))
  const [mostFrequent] = [...byMetric].sort(([, a], [, b]) => b.length - a.length)
  if (mostFrequent === undefined) return null
  const [metric, series] = mostFrequent

  const valuesByName = new Map<string, Set<string>>()
  for (const labels of series) for (const [name, value] of labelPairs(labels)) addTo(valuesByName, name, value)

  // `le` ranks below every label with two values, because in a small sample, a histogram may have more buckets than
  // the label at fault has values
  const rank = ([name, { size }]: [string, Set<string>]): number => (name === 'le' ? 1.5 : size)
  const varyingLabels = [...valuesByName].filter(([, { size }]) => size > 1)
  const [mostVarying] = varyingLabels.sort((a, b) => rank(b) - rank(a))
  const [label = ''] = mostVarying ?? []
  return { metric, share: series.length / sample.length, label }
}

/**
 * Numbers the causes of refusals from 1, so that a typed array can hold them. Only the newest `causesMax` stay. With
 * more causes than that, each refusal may take a new number, so numbers wrap around before they outgrow 31 bits.
 */
export class CauseTable<T> {
  readonly #ids = new Map<string, number>()
  readonly #entries = new Map<number, T>()
  #lastId: number

  constructor(lastId = 0) {
    this.#lastId = lastId
  }

  /** The number of a limit. Creates its entry if it is new. */
  idOf(by: string, value: string, create: () => T): number {
    const key = `${by}\0${value}`
    const existingId = this.#ids.get(key)
    if (existingId !== undefined) return existingId
    if (this.#ids.size === causesMax) {
      const [oldestKey, id] = this.#ids.entries().next().value!
      this.#ids.delete(oldestKey)
      this.#entries.delete(id)
    }
    this.#lastId = (this.#lastId % idMax) + 1
    this.#ids.set(key, this.#lastId)
    this.#entries.set(this.#lastId, create())
    return this.#lastId
  }

  get(id: number): T | undefined {
    return this.#entries.get(id)
  }

  entries(): T[] {
    return [...this.#entries.values()]
  }
}

const causesMax = 100
const idMax = 2 ** 31 - 1
