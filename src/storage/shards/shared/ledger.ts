// The ledger lists the deletions that a replica has applied, in the order of its log. It is part of the manifest, and
// the only record of them in a data directory besides tombstones (docs/internals/repair.md#deletions).
//
// A `BatchDeletion` is a deletion as a log record carries it. Its optional `request` identifies it outside the log: by
// an id, a time range, and the external labels of the server that made it (`owner`). A request is inherited if it came
// with a backup or a joining node.
//
// The manifest is the file that says what a replica should contain. A loss is a time range in which it may lack
// samples. A foreign block has series of all shards, and in a hive each replica imports its own series from it.
import type { BatchDeletion, DeletionRequest } from '../../../../protocols/bus/batch-parts.ts'
import type { ForeignBlock } from '../../../../protocols/bus/repair-messages.ts'
import { Gaps } from './gaps.ts'
import type { LedgerEntry, StoredLoss } from './manifest-file.ts'
import { operations, type SeriesHolders } from './operations.ts'
import { labelsEqual } from '../../../core/model/labels.ts'
import { equals, type Matcher } from '../../../core/model/matcher.ts'

export type RequestedDeletion = DeletionRequest & Readonly<{ matchers: readonly Matcher[] }>

/** Times with which a deletion deletes nothing, also when an older release applies it. */
const emptyRange = { startMs: Number.MIN_SAFE_INTEGER, endMs: Number.MIN_SAFE_INTEGER, arrivedBeforeMs: -Infinity }

export function requestsOf(deletions: readonly BatchDeletion[]): RequestedDeletion[] {
  return deletions.flatMap(({ matchers, request }) =>
    request === undefined
      ? []
      : [{ ...request, matchers: matchers.map(({ name, kind, value }) => ({ name, kind, value })) }],
  )
}

/** A copy of a deletion for shards that may have missed it. Shards whose ledger has the request skip the copy. */
export function repeatOf(deletion: BatchDeletion): BatchDeletion {
  return { ...deletion, endMs: Math.min(deletion.endMs, deletion.request!.endMs), isRepeat: true }
}

/** Only adds a request to the ledger, without deleting samples. */
export function recordOnly({ matchers, ...request }: RequestedDeletion): BatchDeletion {
  return { ...emptyRange, matchers, request, isRepeat: true }
}

/**
 * A placeholder that a writer appends after old samples. Each shard replaces it by the deletions in its ledger that the
 * writer did not know, limited to the time range of those samples (see `resolved`).
 */
export function reapplying(reapplies: Required<BatchDeletion>['reapplies']): BatchDeletion {
  return { ...emptyRange, matchers: [equals('__name__', '')], reapplies }
}

/** Whether `a` is `b`, or a later request (one with a higher id) for the same series and at least the same times. */
function covers(a: RequestedDeletion, b: RequestedDeletion): boolean {
  if (a.id <= b.id || a.startMs > b.startMs || a.endMs < b.endMs) return a.id === b.id
  return JSON.stringify(a.matchers) === JSON.stringify(b.matchers)
}

/**
 * Whether `a` makes `b` redundant: it covers `b`, and also reaches the same blocks in a bucket. There a request applies
 * to the blocks of its owner, or with `ofAllServers` to those of all servers.
 */
export function implies(a: RequestedDeletion, b: RequestedDeletion): boolean {
  const isSameServer = (a.isInherited !== true && b.isInherited !== true) || labelsEqual(a.owner ?? [], b.owner ?? [])
  return a.id === b.id || (isSameServer && (a.ofAllServers || !b.ofAllServers) && covers(a, b))
}

/**
 * The deletions that a storage has not applied. Comparing ids is not enough: a ledger drops a deletion when a later one
 * covers it, even after a change of external labels.
 */
export function missingFrom<T extends RequestedDeletion>(
  ledger: readonly RequestedDeletion[],
  deletions: readonly T[],
): T[] {
  const ids = new Set(ledger.map(({ id }) => id))
  return deletions.filter((deletion) => !ids.has(deletion.id) && !ledger.some((one) => covers(one, deletion)))
}

/**
 * What a shard really deletes for the record at `offset`: drops repeats that it has already applied, and expands the
 * placeholders of `reapplying`.
 */
export function resolved(
  deletions: readonly BatchDeletion[],
  offset: number,
  ledger: readonly LedgerEntry[],
): BatchDeletion[] {
  // In a replay, the ledger also has later entries
  const earlier = ledger.filter((entry) => entry.offset < offset)
  const applied = requestsOf(earlier)

  return deletions.flatMap((deletion) => {
    const { isRepeat = false, reapplies } = deletion
    const [requested] = requestsOf([deletion])
    if (reapplies === undefined) return isRepeat && applied.some((one) => implies(one, requested!)) ? [] : [deletion]

    return earlier.flatMap(({ matchers, request, ...times }) => {
      if (request === undefined || reapplies.known.includes(request.id)) return []
      const startMs = Math.max(times.startMs, reapplies.startMs)
      const endMs = Math.min(times.endMs, request.endMs, reapplies.endMs)
      return startMs > endMs ? [] : [{ ...emptyRange, matchers, startMs, endMs }]
    })
  })
}

/** Drops the entries that a new one makes redundant, so that a request which is sent every hour takes one entry. */
export function withoutImplied(ledger: readonly LedgerEntry[], added: BatchDeletion): readonly LedgerEntry[] {
  const [request] = requestsOf([added])
  if (request === undefined || added.isRepeat === true) return ledger
  // A request for another bucket stays, because that bucket may not have it yet
  const isRedundant = (one: RequestedDeletion): boolean =>
    implies(request, one) && (!one.bucket || one.bucket === request.bucket)
  // An entry stays if it names foreign blocks (`imports`), because their imports must still apply it
  return ledger.filter((entry) => (entry.imports?.length ?? 0) > 0 || !requestsOf([entry]).some(isRedundant))
}

/** Whether a foreign block (one with series of all shards) was in the hive before a deletion, and so is affected. */
export function precedes(
  block: Pick<ForeignBlock, 'key' | 'arrivedMs'>,
  { imports = [], arrivedBeforeMs = -Infinity }: BatchDeletion,
): boolean {
  return imports.includes(block.key) || (block.arrivedMs ?? Infinity) < arrivedBeforeMs
}

/**
 * The deletions to apply to samples that repair a loss: those since the loss was found or, for the import of a foreign
 * block, those since the block arrived.
 */
export function deletionsFor(
  { id: key, arrivedMs, ledgerLength, deletions }: StoredLoss,
  ledger: readonly BatchDeletion[],
): BatchDeletion[] {
  // `ledgerLength` is the ledger's length when the loss was found. An import, which has `arrivedMs`, cannot go by that:
  // a replica that is catching up may hear of a foreign block before it applies earlier deletions
  const from = arrivedMs === undefined ? ledgerLength : Infinity
  return [...deletions, ...ledger.filter((deletion, i) => i >= from || precedes({ key, arrivedMs }, deletion))]
}

/** Removes duplicates, which arise because each deletion is in the ledgers of all shards. */
export function distinct(deletions: readonly LedgerEntry[]): LedgerEntry[] {
  return [
    ...new Map(
      deletions.map((deletion) => [deletion.request?.id ?? JSON.stringify({ ...deletion, offset: 0 }), deletion]),
    ).values(),
  ]
}

/** The deletions in the ledger of any shard that can be read. */
export async function readLedgers(holders: Pick<SeriesHolders, 'requestAll'>): Promise<LedgerEntry[]> {
  // With a `Gaps`, a shard that cannot be read is left out instead of failing the request
  const statuses = await holders.requestAll(
    operations.status,
    { withLedger: true },
    undefined,
    new Gaps({ startMs: -Infinity }),
  )
  return distinct(statuses.flatMap(({ ledger = [] }) => ledger))
}
