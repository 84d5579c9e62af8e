// The ledger lists the deletions that a replica has applied, in the order of its log. It is part of the manifest, and
// the only record of them in a data directory besides tombstones (docs/internals/repair.md#deletions).
import type { BatchDeletion, DeletionRequest } from '../../../protocols/bus/batch-parts.ts'
import type { ForeignBlock } from '../../../protocols/bus/repair-messages.ts'
import { Gaps } from './gaps.ts'
import type { LedgerEntry, StoredLoss } from './manifest-file.ts'
import { operations, type SeriesHolders } from './operations.ts'
import { labelsEqual } from '../../model/labels.ts'
import { equals, type Matcher } from '../../model/matcher.ts'

export type RequestedDeletion = DeletionRequest & Readonly<{ matchers: readonly Matcher[] }>

/** The times of a deletion that deletes nothing, in any release. */
const never = { startMs: Number.MIN_SAFE_INTEGER, endMs: Number.MIN_SAFE_INTEGER, arrivedBeforeMs: -Infinity }

export function requestsOf(deletions: readonly BatchDeletion[]): RequestedDeletion[] {
  return deletions.flatMap(({ matchers, request }) =>
    request === undefined
      ? []
      : [{ ...request, matchers: matchers.map(({ name, kind, value }) => ({ name, kind, value })) }],
  )
}

/** For shards that may have missed a deletion. */
export function repeatOf(deletion: BatchDeletion): BatchDeletion {
  return { ...deletion, endMs: Math.min(deletion.endMs, deletion.request!.endMs), isRepeat: true }
}

/** Only adds a request to the ledger, without deleting samples. */
export function recordOnly({ matchers, ...request }: RequestedDeletion): BatchDeletion {
  return { ...never, matchers, request, isRepeat: true }
}

/** Follows old samples in the log, and applies those deletions to their times of which their writer did not know. */
export function reapplying(reapplies: Required<BatchDeletion>['reapplies']): BatchDeletion {
  return { ...never, matchers: [equals('__name__', '')], reapplies }
}

/** Whether `a` is `b`, or a later request for the same series and at least the same times. */
function covers(a: RequestedDeletion, b: RequestedDeletion): boolean {
  if (a.id <= b.id || a.startMs > b.startMs || a.endMs < b.endMs) return a.id === b.id
  return JSON.stringify(a.matchers) === JSON.stringify(b.matchers)
}

/** Whether `a` covers `b`, and also reaches the same blocks in a bucket. */
export function implies(a: RequestedDeletion, b: RequestedDeletion): boolean {
  const isSameServer = (a.isInherited !== true && b.isInherited !== true) || labelsEqual(a.owner ?? [], b.owner ?? [])
  return a.id === b.id || (isSameServer && (a.ofAllServers || !b.ofAllServers) && covers(a, b))
}

/**
 * The deletions that a storage has not applied. Its ledger drops one when a later one covers it, even after a change of
 * labels.
 */
export function missingFrom<T extends RequestedDeletion>(
  ledger: readonly RequestedDeletion[],
  deletions: readonly T[],
): T[] {
  const ids = new Set(ledger.map(({ id }) => id))
  return deletions.filter((deletion) => !ids.has(deletion.id) && !ledger.some((one) => covers(one, deletion)))
}

/** What a shard deletes for the record at `offset`. In a replay, the ledger also has later entries. */
export function resolved(
  deletions: readonly BatchDeletion[],
  offset: number,
  ledger: readonly LedgerEntry[],
): BatchDeletion[] {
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
      return startMs > endMs ? [] : [{ ...never, matchers, startMs, endMs }]
    })
  })
}

/** Drops the entries that a new one makes redundant, so that a request which is sent every hour takes one entry. */
export function withoutImplied(ledger: readonly LedgerEntry[], added: BatchDeletion): readonly LedgerEntry[] {
  const [request] = requestsOf([added])
  if (request === undefined || added.isRepeat === true) return ledger
  return ledger.filter(
    (entry) => (entry.imports?.length ?? 0) > 0 || !requestsOf([entry]).some((one) => implies(request, one)),
  )
}

/** Whether a foreign block was in the hive before a deletion. */
export function precedes(
  block: Pick<ForeignBlock, 'key' | 'arrivedMs'>,
  { imports = [], arrivedBeforeMs = -Infinity }: BatchDeletion,
): boolean {
  return imports.includes(block.key) || (block.arrivedMs ?? Infinity) < arrivedBeforeMs
}

/** The deletions that the samples which end a loss may have missed. */
export function deletionsFor(
  { id: key, arrivedMs, ledgerLength, deletions }: StoredLoss,
  ledger: readonly BatchDeletion[],
): BatchDeletion[] {
  // A replica that is catching up may hear of a foreign block before it applies earlier deletions
  const from = arrivedMs === undefined ? ledgerLength : Infinity
  return [...deletions, ...ledger.filter((deletion, i) => i >= from || precedes({ key, arrivedMs }, deletion))]
}

/** Each deletion is in the ledgers of all shards. */
export function distinct(deletions: readonly LedgerEntry[]): LedgerEntry[] {
  return [
    ...new Map(
      deletions.map((deletion) => [deletion.request?.id ?? JSON.stringify({ ...deletion, offset: 0 }), deletion]),
    ).values(),
  ]
}

/** The deletions in the ledger of any shard that can be read. */
export async function readLedgers(holders: Pick<SeriesHolders, 'requestAll'>): Promise<LedgerEntry[]> {
  const statuses = await holders.requestAll(
    operations.status,
    { withLedger: true },
    undefined,
    new Gaps({ startMs: -Infinity }),
  )
  return distinct(statuses.flatMap(({ ledger = [] }) => ledger))
}
