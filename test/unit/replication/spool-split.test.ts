// A split copies the parent's spooled records to the child, although the disk fails for a while.
import { expect, it } from 'vitest'
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { silentLogger as logger } from '../../../src/core/base/logger.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { SpoolSplit } from '../../../src/replication/splitting/spool-split.ts'

it.each([
  ['EMFILE', [1, 2, 3, 4]],
  ['EACCES', [1, 2, 3, 4]],
  ['EIO', [1, 4]],
])('after %s at the second record, the child gets the records %j', async (code, expected) => {
  const clock = simulatedClock(1.7e12, afterPromises)
  const bytes = new WriteBatchBuilder().encode(0, 0).slice()
  const copied = []
  const spool = {
    async *unapplied(_, after) {
      for (let offset = after + 1; offset <= 3; offset++) {
        if (offset === 2 && clock.monotonicMs() < 5_000) throw Object.assign(new Error(code), { code })
        yield { offset, sequence: offset, bytes }
      }
    },
    async appendCopy(_, { sequence }) {
      copied.push(sequence)
      return { kind: 'ok' }
    },
    show() {},
  }
  const split = new SpoolSplit({ spool, saveSeries: async () => {}, clock, logger })

  await Promise.all([split.copy(0, 1, [{ sequence: 4, bytes }]), clock.advance(10_000)])
  expect(copied).toEqual(expected)
  expect(await split.whenCopied(1)).toBe(true)
})
