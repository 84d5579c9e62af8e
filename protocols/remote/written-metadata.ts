// The type, help and unit of the metrics that arrive by remote write and OTLP. Senders repeat them, so they are kept
// only in memory. A scope is the matchers that restrict a request to a tenant; null for an unrestricted request.
import { limits } from '../../src/core/base/limits.ts'
import { hashRange } from '../../src/core/model/label-bytes.ts'
import { labelsFrom, type Labels } from '../../src/core/model/labels.ts'
import type { Scope } from '../../src/core/model/scope.ts'
import type { TargetMetadata } from '../bus/status.ts'

type Entry = TargetMetadata['entries'][number]
/** `entries` is keyed by metric name, and ordered from the least to the most recently sent. */
type Tenant = { readonly labels: Labels; readonly entries: Map<string, Entry>; bytes: number }

/** The memory of an entry besides its texts. */
const entryBytes = 200
const rereadEveryMs = 60_000
const recentMax = 200_000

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
    if (metric === '' || (type === 'unknown' && help === '' && unit === '')) return
    if (metric.length + help.length + unit.length > limits.writtenMetadataCharsMax) return
    const key = scope?.text ?? ''
    let tenant = this.#tenants.get(key)
    if (tenant === undefined) {
      // The labels of a scope with a regex matcher contain the pattern itself. That equals no tenant's name, so no
      // single tenant sees metadata that was written for several tenants.
      // The matchers are reversed so that, of two for the same label, the first one wins.
      const labels = labelsFrom(new Map(scope?.matchers.toReversed().map(({ name, value }) => [name, value])))
      this.#tenants.set(key, (tenant = { labels, entries: new Map(), bytes: 0 }))
    }
    this.#remove(key, tenant, metric)
    tenant.entries.set(metric, entry)
    this.#count(tenant, sizeOf(key, entry))
    if (this.#bytes > this.#bytesMax) this.#shrink()
  }

  /** Each scope appears as a target with the scope's labels. @param metric '' for all. */
  list(metric: string): TargetMetadata[] {
    return Array.from(this.#tenants.values(), ({ labels, entries }) => ({
      target: labels,
      entries: metric === '' ? [...entries.values()] : [entries.get(metric) ?? []].flat(),
    })).filter(({ entries }) => entries.length > 0)
  }

  /**
   * Shrinks to 90% of the limit. Removes the oldest entries of tenants that use more than an equal share, so that one
   * tenant cannot displace the others.
   */
  #shrink(): void {
    const wanted = this.#bytesMax * 0.9
    const share = wanted / this.#tenants.size
    for (const [key, tenant] of [...this.#tenants].sort(([, a], [, b]) => b.bytes - a.bytes)) {
      for (const metric of tenant.entries.keys()) {
        if (this.#bytes <= wanted || tenant.bytes <= share) break
        this.#remove(key, tenant, metric)
      }
      if (tenant.entries.size === 0) this.#tenants.delete(key)
    }
  }

  #remove(key: string, tenant: Tenant, metric: string): void {
    const entry = tenant.entries.get(metric)
    if (entry !== undefined) this.#count(tenant, -sizeOf(key, entry))
    tenant.entries.delete(metric)
  }

  #count(tenant: Tenant, bytes: number): void {
    tenant.bytes += bytes
    this.#bytes += bytes
  }
}

const sizeOf = (scope: string, { metric, help, unit }: Entry): number =>
  entryBytes + scope.length + metric.length + help.length + unit.length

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
   * Notes the name in view[start, end), and returns whether it is new. The seed changes, so a collision lasts only a
   * minute.
   * @param partition a number for the sender's tenant, so that each tenant's names count separately.
   */
  add(partition: number, view: DataView, start: number, end: number): boolean {
    // The name is new if the set grows. The shift makes the hash a small integer, which V8 need not allocate.
    const { size } = this.#hashes
    return (
      this.#hashes.add(hashRange(view, start, end, Math.imul(partition, 0x9e3779b1) ^ this.#minute) >> 1).size > size
    )
  }
}
