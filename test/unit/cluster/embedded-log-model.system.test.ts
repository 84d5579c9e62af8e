// The write-ahead log against arrays, with records and batches on both sides of its thresholds, through trimming and
// restarts.
import { expect, it } from 'vitest'
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import { crc32 } from '../../../src/core/base/crc32.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { expectSameLines, modelSeed, pick } from '../../support/tsdb/series-model.ts'

// 8 KiB: copied or written from its own memory; 512 KiB: one read; 4,096 records and 8 MiB: one batch
const batches = [
  { count: 40, sizes: [0, 1, 7, 8, 9, 4096] },
  { count: 60, sizes: [8191, 8192, 8193, 8199, 8200, 3] },
  { count: 4097, sizes: [1, 16] },
  { count: 6, sizes: [(512 << 10) - 64, 512 << 10, 100] },
  { count: 3, sizes: [(4 << 20) + 1] },
]

it.each(['none', 'snappy', 'zstd'] as const)(
  'returns all records that were not trimmed, compression: %s',
  async (compression) => {
    const rng = seededRng(modelSeed)
    const disk = simulatedDisk(rng.fork())
    const noise = new Uint8Array(
      Uint32Array.from({ length: 1_100_000 }, (_, i) => (i % 4096 < 2048 ? rng.below(2 ** 32) : 0)).buffer,
    )
    const open = () => openEmbeddedLog({ disk, directory: '/wal', segmentBytes: 1 << 20, compression })
    const model: string[][] = [[], [], []]
    const firsts = [1, 1, 1]
    let log = await open()
    let sequence = 0
    for (const { count, sizes } of batches.slice(0, compression === 'none' ? 5 : 4).toSorted(() => rng.next() - 0.5)) {
      const appends = Array.from({ length: count }, async () => {
        const shard = rng.below(3)
        const from = rng.below(10_000)
        const record = noise.subarray(from, from + pick(rng, sizes))
        const offset = model[shard]!.push(`${++sequence} ${record.length} ${crc32(record)}`)
        const outcome = await log.append(shard, record, { publisher: 1, sequence })
        return outcome.kind === 'ok' && outcome.offset === offset
      })
      expect(await Promise.all(appends)).not.toContain(false)
      for (const isRestarted of [false, true]) {
        if (isRestarted) {
          disk.crash()
          log = await open()
          expect(log.damage).toEqual([])
        }
        for (const [shard, lines] of model.entries()) {
          const got: string[] = []
          for await (const { sequence: n, bytes } of log.read(shard, firsts[shard]!))
            got.push(`${n} ${bytes.length} ${crc32(bytes)}`)
          expectSameLines(got, lines.slice(firsts[shard]! - 1))
          await log.trim(shard, (firsts[shard]! += rng.below(got.length + 1)))
        }
      }
    }
    await log.close()
  },
)
