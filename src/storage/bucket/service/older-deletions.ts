// Adds the deletions of release 0.3 to the ledger, the storage's list of applied deletions. Otherwise they would count
// as missed, and be repeated. That release has no ledger: it lists them in history/deletions.json, and its nodes pass
// them on to the others. The file stays as it is.
import { deletionShape } from '../deletions.ts'
import { recordOnly } from '../../shards/shared/ledger.ts'
import type { BatchDeletion } from '../../../../protocols/bus/batch-parts.ts'
import type { Deletion } from '../../../../protocols/bus/history-messages.ts'
import type { HistoryState } from './state.ts'

/** The deletions that this process has already added to the ledger. */
const recorded = new WeakSet<Deletion>()

export function olderDeletions(state: HistoryState): Deletion[] {
  const entries = state.read<unknown[]>('deletions.json') ?? []
  // `deletionShape` validates an entry. The path would only name the entry in an error.
  const rootPath = ''
  return entries.map((entry) => deletionShape(entry, rootPath))
}

export async function recordOlderDeletions(
  state: HistoryState,
  append: (deletion: BatchDeletion) => Promise<unknown>,
): Promise<void> {
  for (const deletion of state.deletions) {
    // Only deletions that come from a ledger have `isInherited`
    const isFromLedger = deletion.isInherited !== undefined
    if (isFromLedger || recorded.has(deletion)) continue
    // `recordOnly` makes an entry that deletes no samples
    await append(recordOnly(deletion))
    recorded.add(deletion)
  }
}
