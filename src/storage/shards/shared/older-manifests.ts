// Compatibility of manifests with release 0.3. A manifest has the losses, the ledger, and `deletedUntil` (the first
// offset of the log whose deletions the blocks may lack).
//
// That release has no ledger, but a list of deletions for each loss, and one for imports. Release 0.11 requires the
// latter in the manifests that it copies during an upgrade, so an empty one stays in the file.
//
// Up to that release, `deletedUntil` was stored in a separate file, `deletions`, beside the manifest. Release 0.11
// still includes that file in the transfer of a replica.
import type { BatchDeletion } from '../../../../protocols/bus/batch-parts.ts'
import { count, object } from '../../../core/base/shape.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { readState, type StateFormat } from '../../../core/ports/state-file.ts'

type Deletions = readonly BatchDeletion[]
export type AnyManifest = Readonly<{ ledger?: Deletions; losses: readonly object[]; importDeletions: Deletions }>

/** The fields that every written manifest must have for release 0.11. */
export const olderFields = { importDeletions: [] }

/** Converts a manifest of any release: moves the deletions for imports to the ledger, and fills in missing fields. */
export function withLedger({ importDeletions, ...manifest }: AnyManifest): object {
  // The offsets of their records are unknown, so these deletions count as older than every record
  const convertedDeletions = importDeletions.map((deletion) => ({ ...deletion, offset: 0 }))
  const ledger = [...(manifest.ledger ?? []), ...convertedDeletions]
  return {
    deletedUntil: 0,
    ...manifest,
    ledger,
    losses: manifest.losses.map((loss) => ({ ledgerLength: ledger.length, ...loss })),
  }
}

const progressFormat: StateFormat<Readonly<{ offset: number }>> = {
  shape: object({ offset: count }),
  checked: ({ offset }) => `deletions until ${offset}`,
}

/** `deletedUntil` from the file `deletions`; null if that is missing or damaged. */
export function olderProgress(
  disk: Disk,
  directory: string,
  onDamaged: (path: string, problem: string) => void,
): number | null {
  const { value: progress, problem } = readState(disk, `${directory}/deletions`, progressFormat)
  if (problem === null) return progress?.offset ?? null
  onDamaged(`${directory}/deletions`, problem)
  return null
}

/** To be called once the manifest is durable. */
export function removeOlderProgress(disk: Disk, directory: string): void {
  if (!disk.exists(`${directory}/deletions`)) return
  disk.remove(`${directory}/deletions`)
  disk.syncDirectory(directory)
}
