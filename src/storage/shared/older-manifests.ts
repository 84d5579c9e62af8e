// Release 0.3 has no ledger, but a list of deletions for each loss, and one for imports. It requires these lists in the manifests that it
// copies during an upgrade, so they stay in the file, and are empty unless it has filled them.
import type { BatchDeletion } from '../../../protocols/bus/batch-parts.ts'

type Deletions = readonly BatchDeletion[]
export type AnyManifest = Readonly<{ ledger?: Deletions; losses: readonly object[]; importDeletions: Deletions }>

export const olderFields = { importDeletions: [] }

export function withLedger({ importDeletions, ...manifest }: AnyManifest): object {
  const ledger = [...(manifest.ledger ?? []), ...importDeletions]
  return { ...manifest, ledger, losses: manifest.losses.map((loss) => ({ ledgerLength: ledger.length, ...loss })) }
}
