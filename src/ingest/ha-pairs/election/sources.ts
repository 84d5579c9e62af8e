// Groups the open series of HA pairs by their source: one target, as one server sends it. Remote write does not say
// which labels identify a target, so the commonly used label names are taken. Both possible mistakes are tolerable. If
// one target is taken for several, its parts still prefer the same server. If several targets are taken for one, the
// storage lets each series fail over on its own.
import { ByteWriter } from '../../../core/base/bytes.ts'
import { growTo } from '../../../core/base/grow-column.ts'
import { limits } from '../../../core/base/limits.ts'
import type { Appender, SeriesHandle } from '../../../core/model/appender.ts'
import { decodeLabels, encodeLabels, hashBytes, labelBytes, labelEnd } from '../../../core/model/label-bytes.ts'
import { labelValue } from '../../../core/model/labels.ts'
import type { Scope } from '../../../core/model/scope.ts'
import { ReplicaLabels, taggedReplica, untagged } from '../../../core/model/senders/replica-tag.ts'
import { isStale } from '../../../core/model/staleness.ts'
import type { WriteColumns } from '../../../../protocols/remote/write-columns.ts'
import type { Claim, Probe, Timeline } from '../../../../protocols/bus/pair-claims.ts'
import { upRanks } from './target-election.ts'

/** `handles` is the number of open series that belong to the source. */
export type Source = Pick<Claim, 'tenant' | 'site' | 'target' | 'replica'> & { readonly key: string; handles: number }

/** Labels that identify a pair of servers. The hash of their values is the `site` of a source. */
const siteNames = [
  'cluster',
  'prometheus',
  'datacenter',
  'dc',
  'env',
  'environment',
  'region',
  'site',
  'vm_account_id',
  'vm_project_id',
]
const identifying = new ReplicaLabels([...siteNames, 'job', 'instance', 'metrics_path'])
const upName = labelBytes(['__name__', 'up'])

export class Sources {
  readonly #replicaLabels: readonly string[]
  readonly #byKey = new Map<string, Source>()
  readonly #byHandle: (Source | null)[] = []
  readonly #description = new ByteWriter(1024)
  /** By handle: the rank of the series, a hash of its labels. Only the ranks of `up` are below `upRanks`. */
  #ranks = new Uint32Array(0)

  constructor(replicaLabels: readonly string[]) {
    this.#replicaLabels = replicaLabels
  }

  /** Null for a series without a replica label. */
  of(handle: SeriesHandle): Source | null {
    return handle < this.#byHandle.length ? (this.#byHandle[handle] ?? null) : null
  }

  /**
   * Assigns a newly opened series to its source. Without a scope, its tenant is ''.
   * @param sent the canonical labels as they were sent, with the replica labels.
   * @param tagged the same labels, with a replica tag in place of the replica labels.
   */
  add(handle: SeriesHandle, scope: Scope | null, sent: Uint8Array, tagged: Uint8Array): void {
    this.#add(handle, tagged, scope === null ? '' : this.#tenantOf(scope, sent), () => {
      const labels = decodeLabels(sent)
      return this.#replicaLabels
        .toSorted()
        .map((name) => labelValue(labels, name))
        .join('\n')
    })
  }

  /**
   * Serializes a series for `reopen`: its tenant and replica, encoded like one label, followed by `tagged`. The result
   * is valid until the next call.
   */
  describe(handle: SeriesHandle, tagged: Uint8Array): Uint8Array {
    const { tenant, replica } = this.#byHandle[handle]!
    this.#description.length = 0
    encodeLabels([tenant, replica], this.#description)
    this.#description.raw(tagged)
    return this.#description.written()
  }

  /** Opens and adds a series of an earlier run. */
  reopen(description: Uint8Array, appender: Appender): SeriesHandle {
    const end = labelEnd(description, 0)
    const [tenant, replica] = decodeLabels(description.subarray(0, end))
    const tagged = description.subarray(end)
    const handle = appender.openBytes(tagged)
    this.#add(handle, tagged, tenant!, () => replica!)
    return handle
  }

  #add(handle: SeriesHandle, tagged: Uint8Array, tenant: string, replicaOf: () => string): void {
    // The labels begin after the replica tag. `high` and `low` are two hashes of the identifying labels, with different
    // seeds. Together they give the target's number of 52 bits.
    const start = untagged(tagged, 0, tagged.length)
    let site = 0
    let high = 1
    let low = 2
    let isUp = false
    for (let at = start, end = at; at < tagged.length; at = end) {
      end = labelEnd(tagged, at)
      isUp ||= end - at === upName.length && upName.every((byte, i) => tagged[at + i] === byte)
      const index = identifying.indexAt(tagged, at)
      if (index < 0) continue
      if (index < siteNames.length) site = hashBytes(tagged, at, end, site)
      high = hashBytes(tagged, at, end, high)
      low = hashBytes(tagged, at, end, low)
    }
    const keyOf = (target: number): string => `${target} ${taggedReplica(tagged, 0)} ${tenant}`
    let target = (high >>> 12) * 2 ** 32 + (low >>> 0)
    // Above the limit, all further targets of a server share one source.
    if (this.#byKey.size >= 2 * limits.pairTargetsMax && !this.#byKey.has(keyOf(target))) target = 0
    const key = keyOf(target)
    let source = this.#byKey.get(key)
    if (source === undefined) {
      this.#byKey.set(key, (source = { key, tenant, site, target, replica: replicaOf(), handles: 0 }))
    }
    source.handles++
    while (this.#byHandle.length <= handle) this.#byHandle.push(null)
    this.#byHandle[handle] = source
    if (handle >= this.#ranks.length) this.#ranks = growTo(this.#ranks, 2 * (handle + 1))
    this.#ranks[handle] = (hashBytes(tagged, start, tagged.length) & (upRanks - 1)) + (isUp ? 0 : upRanks)
  }

  /**
   * Identifies the tenant of a series by the values of the labels that its scope restricts. The scope alone would not
   * do, because it may allow several tenants. Replica labels are left out, because `extra_label` may set them.
   */
  #tenantOf({ matchers }: Scope, sent: Uint8Array): string {
    const restricted = matchers.filter(({ name }) => !this.#replicaLabels.includes(name))
    const labels = restricted.map(({ name, kind, value }) => [
      name,
      kind === '=' ? value : labelValue(decodeLabels(sent), name),
    ])
    return [...new Set(labels.map((label) => JSON.stringify(label)))].sort().join()
  }

  remove(handle: SeriesHandle): void {
    const source = this.#byHandle[handle]!
    this.#byHandle[handle] = null
    if (--source.handles === 0) this.#byKey.delete(source.key)
  }

  /** Summarizes samples, which must all have a source, for the election. */
  claims({ length, handles, times, values, histograms, zeros }: WriteColumns, isOverdue: boolean): Map<Source, Claim> {
    const drafts = new Map<Source, ClaimDraft>()
    let draft: ClaimDraft | undefined
    const add = (handle: SeriesHandle, timeMs: number, value: number): void => {
      // A start zero is synthetic, so its time is not that of a scrape.
      if (zeros?.get(handle)?.has(timeMs)) return
      const source = this.#byHandle[handle]!
      if (draft?.source !== source) draft = drafts.get(source)
      if (draft === undefined) drafts.set(source, (draft = new ClaimDraft(source)))
      draft.add(this.#ranks[handle]!, timeMs, value)
    }
    for (let i = 0; i < length; i++) add(handles[i]!, times[i]!, values[i]!)
    for (const { handle, timeMs, histogram } of histograms) add(handle, timeMs, histogram.sum)
    return new Map(drafts.values().map((one) => [one.source, one.finish(isOverdue)]))
  }
}

/**
 * Builds a claim without samples, whose only purpose is to tell the election the last timeline of the source with this
 * key. The timeline must have at least one term.
 */
export function reminderOf(key: string, known: Timeline): Claim {
  // A key is `target replica tenant`, and the tenant may contain spaces.
  const [target, , ...tenant] = key.split(' ')
  const { replica, toMs } = known.terms.at(-1)!
  return {
    tenant: tenant.join(' '),
    site: 0,
    target: Number(target),
    replica,
    times: [toMs],
    sampleMs: null,
    probe: null,
    isOverdue: false,
    known,
  }
}

/** Collects a claim: the summary of one source's samples for the election. */
class ClaimDraft {
  readonly source: Source
  readonly #times = new Set<number>()
  #lastMs = NaN
  /** The time of the newest sample that is not a staleness marker. */
  #sampleMs = -Infinity
  /** The samples of the series with the lowest rank so far; null if there were only staleness markers. */
  #probe: Probe | null = null

  constructor(source: Source) {
    this.source = source
  }

  add(rank: number, timeMs: number, value: number): void {
    if (timeMs !== this.#lastMs) this.#times.add((this.#lastMs = timeMs))
    if (isStale(value)) return
    if (timeMs > this.#sampleMs) this.#sampleMs = timeMs
    if (this.#probe === null || rank < this.#probe.rank) this.#probe = { rank, times: [], values: [] }
    if (rank !== this.#probe.rank) return
    this.#probe.times.push(timeMs)
    this.#probe.values.push(value)
  }

  finish(isOverdue: boolean): Claim {
    const { tenant, site, target, replica } = this.source
    const times = [...this.#times].sort((a, b) => a - b)
    return {
      tenant,
      site,
      target,
      replica,
      times,
      sampleMs: this.#probe && this.#sampleMs,
      probe: this.#probe,
      isOverdue,
    }
  }
}
