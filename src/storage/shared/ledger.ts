// The ledger is the list of all deletions that a replica has applied, in the order of its log. It is part of the manifest, and decides
// which deletions apply to samples that reach the replica outside the log (docs/internals/repair.md#deletions).
import type { BatchDeletion } from '../../../protocols/bus/batch-parts.ts'
import type { ForeignBlock } from '../../../protocols/bus/repair-messages.ts'
import { Gaps } from './gaps.ts'
import type { StoredLoss } from './manifest-file.ts'
import { operations, type SeriesHolders } from './operations.ts'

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
export function distinct(deletions: readonly BatchDeletion[]): BatchDeletion[] {
  return [...new Map(deletions.map((deletion) => [deletion.request?.id ?? JSON.stringify(deletion), deletion])).values()]
}

/** The deletions in the ledger of any shard that can be read. */
export async function readLedgers(holders: Pick<SeriesHolders, 'requestAll'>): Promise<BatchDeletion[]> {
  const statuses = await holders.requestAll(operations.status, { withLedger: true }, undefined, new Gaps({ startMs: -Infinity }))
  return distinct(statuses.flatMap(({ ledger = [] }) => ledger))
}
