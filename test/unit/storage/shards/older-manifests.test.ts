import { expect, it } from 'vitest'
import { deletionsFor } from '../../../../src/storage/shards/shared/ledger.ts'
import { olderFields, withLedger } from '../../../../src/storage/shards/shared/older-manifests.ts'

it('the losses in a manifest of release 0.3 keep exactly their deletions, and get later ones', () => {
  const collected = { startMs: 1 }
  const naming = { startMs: 2, imports: ['key'], offset: 0 }
  const later = { startMs: 3 }
  const read = withLedger({
    losses: [
      { id: 'block', deletions: [collected] },
      { id: 'key', deletions: [] },
    ],
    importDeletions: [naming],
  })
  const { losses, ledger } = withLedger({ ...read, ...olderFields, ledger: [...read.ledger, later] })
  expect(losses.map((loss) => deletionsFor(loss, ledger))).toEqual([
    [collected, later],
    [naming, later],
  ])
})
