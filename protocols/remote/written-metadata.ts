// The type, help and unit of the metrics that arrive by remote write and OTLP. Senders repeat them, so they are kept
// only in memory.
import { limits } from '../../src/core/base/limits.ts'
import { hashRange } from '../../src/core/model/label-bytes.ts'
import { labelsFrom, type Labels } from '../../src/core/model/labels.ts'
import type { Scope } from '../../src/core/model/scope.ts'
import type { TargetMetadata } from '../bus/status.ts'

type Entry = TargetMetadata['entries'][number]
/** `entries` is keyed by metric name, and ordered from the least to the most recently sent. */
type Tenant = { readonly labels: Labels; readonly entries: Map<string, Entry>; bytes: number }

/** The memory of an entry besides its texts. */
const entryOverheadBytes = 200
const rereadEveryMs = 60_000
/** `RecentMetrics` starts again when it has more names than this. */
const recentMax = 200_000
/** The share of the limit to which the metadata is reduced when it has exceeded the limit. */
const shrunkShare = 0.9
/** A large odd number, which spreads a small integer over 32 bits. */
const mixingFactor = 0x9e3779b1

export class WrittenMetadata {
  readonly #bytesMax: number
  /** By the text of their scopes. */
  readonly #tenants = new Map<string, Tenant>()
  #bytes = 0

  constructor(bytesMax: number = limits.writtenMetadataBytesMax) {
    this.#bytesMax = bytesMax
  }

  /** Replaces what this scope has sent of the metric before. */
  add(scope: Scope | null, entry: Entry): void {
    const { metric, type, help, unit } = entry
    const isEmpty = type === 'unknown' && help === '' && unit === ''
    if (metric === '' || isEmpty) return
    if (metric.length + help.length + unit.length > limits.writtenMetadataCharsMax) return

    const key = scope?.text ?? ''
    const tenant = this.#tenants.getOrInsertComputed(key, () => ({
      labels: scopeLabels(scope),
      entries: new Map(),
      bytes: 0,
    }))

    this.#remove(key, tenant, metric)
    tenant.entries.set(metric, entry)
    this.#addBytes(tenant, bytesOfEntry(key, entry))
    if (this.#bytes > this.#bytesMax) this.#shrink()
  }

  /** Each scope appears as a target with the scope's labels. @param metric '' for all. */
  list(metric: string): TargetMetadata[] {
    const targets: TargetMetadata[] = []
    for (const { labels, entries } of this.#tenants.values()) {
      if (metric === '' && entries.size > 0) targets.push({ target: labels, entries: [...entries.values()] })
      else if (entries.has(metric)) targets.push({ target: labels, entries: [entries.get(metric)!] })
    }
    return targets
  }

  /** Removes the oldest entries of tenants that use more than an equal share, so that none displaces the others. */
  #shrink(): void {
    const targetBytes = this.#bytesMax * shrunkShare
    const equalShareBytes = targetBytes / this.#tenants.size
    const largestFirst = [...this.#tenants].sort(([, a], [, b]) => b.bytes - a.bytes)
    for (const [key, tenant] of largestFirst) {
      for (const metric of tenant.entries.keys()) {
        if (this.#bytes <= targetBytes || tenant.bytes <= equalShareBytes) break
        this.#remove(key, tenant, metric)
      }
      if (tenant.entries.size === 0) this.#tenants.delete(key)
    }
  }

  #remove(key: string, tenant: Tenant, metric: string): void {
    const entry = tenant.entries.get(metric)
    if (entry !== undefined) this.#addBytes(tenant, -bytesOfEntry(key, entry))
    tenant.entries.delete(metric)
  }

  #addBytes(tenant: Tenant, bytes: number): void {
    tenant.bytes += bytes
    this.#bytes += bytes
  }
}

/**
 * The labels of the target as which a scope is listed. A regex matcher gives its pattern as the value. A pattern equals
 * no tenant's name, so no single tenant sees metadata that was written for several tenants.
 */
function scopeLabels(scope: Scope | null): Labels {
  // The matchers are reversed so that, of two for the same label, the first one wins
  const matchers = scope?.matchers.toReversed() ?? []
  return labelsFrom(new Map(matchers.map(({ name, value }) => [name, value])))
}

const bytesOfEntry = (scope: string, { metric, help, unit }: Entry): number =>
  entryOverheadBytes + scope.length + metric.length + help.length + unit.length

/**
 * Remote write 2.0 and OTLP repeat metadata in every request. This lets their decoders make strings of it only once a
 * minute.
 */
export class RecentMetrics {
  readonly #hashes = new Set<number>()
  #minute = 0

  begin(nowMs: number): void {
    const minute = Math.floor(nowMs / rereadEveryMs)
    if (minute !== this.#minute || this.#hashes.size > recentMax) this.#hashes.clear()
    this.#minute = minute
  }

  /**
   * Notes the metric name in view[start, end), and returns whether it is new in this minute.
   * @param partition a number for the sender's tenant, so that each tenant's names count separately.
   */
  add(partition: number, view: DataView, start: number, end: number): boolean {
    // The seed changes every minute, so that two names with the same hash do not hide each other for longer
    const seed = Math.imul(partition, mixingFactor) ^ this.#minute
    // The shift makes the hash a small integer, which V8 need not allocate
    const hash = hashRange(view, start, end, seed) >> 1
    const sizeBefore = this.#hashes.size
    this.#hashes.add(hash)
    return this.#hashes.size > sizeBefore
  }
}
