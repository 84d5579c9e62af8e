// As storage-crash.test.ts, with samples that come out of order: even seeds take them.
import { crashPointsMin, livesAndCrashes } from '../support/storage/lives.ts'

const seeds = Array.from({ length: process.env['LONG'] === '1' ? 100 : 3 }, (_, i) => i * 2 + 2)

livesAndCrashes('keeps late samples that were acknowledged', seeds, {
  'crash points': crashPointsMin,
  deletions: 5,
  'log segments trimmed': 16,
  'blocks made': 33,
  'tombstones of blocks': 1,
  'blocks removed': 20,
  'vertical compactions': 6,
  'late samples': 15,
})
