// Release 0.3 has no ledger. It lists the deletions that the storage has applied in history/deletions.json, and its
// nodes pass them on to the others. They are added to the ledger, or they would count as missed and be repeated. The
// file stays as it is.
import { deletionShape } from '../deletions.ts'
import { recordOnly } from '../../shards/shared/ledger.ts'
import type { BatchDeletion } from '../../../../protocols/bus/batch-parts.ts'
import type { Deletion } from '../../../../protocols/bus/history-messages.ts'
import type { HistoryState } from './state.ts'

const recorded = new WeakSet<Deletion>()

export function olderDeletions(state: HistoryState): Deletion[] {
  return (state.read<unknown[]>('deletions.json') ?? []).map((deletion) => deletionShape(deletion, ''))
}

export async function recordOlderDeletions(
  state: HistoryState,
  append: (deletion: BatchDeletion) => Promise<unknown>,
): Promise<void> {
  for (const deletion of state.deletions) {
    if (deletion.isInherited !== undefined || recorded.has(deletion)) continue
    await append(recordOnly(deletion))
    recorded.add(deletion)
  }
}
