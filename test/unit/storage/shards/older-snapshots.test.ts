// What becomes of a valid snapshot that an older version has renamed. test/sim/snapshot-recovery.test.ts has whole
// servers.
import { expect, it } from 'vitest'
import { crc32c } from '../../../../src/core/base/crc32c.ts'
import { replaceFile } from '../../../../src/core/ports/disk.ts'
import { recoverSnapshots } from '../../../../src/storage/data-directory/older-snapshots.ts'
import { emptyManifest, writeManifest } from '../../../../src/storage/shards/shared/manifest-file.ts'
import { olderProgress, removeOlderProgress } from '../../../../src/storage/shards/shared/older-manifests.ts'
import { shardDirectory } from '../../../../src/storage/shards/shared/shard-files.ts'
import { blockNames } from '../../../../src/storage/tsdb/block/directory.ts'
import { loggerInto } from '../../../support/observed.ts'
import { afterPowerCut } from '../../../support/storage/disk-checks.ts'
import { applyNext, recordOf, startParts, windowMs } from '../../../support/storage/worker-parts.ts'

const directory = shardDirectory('/data', 0)
const nameOf = (offset) => `snapshot-${String(offset).padStart(16, '0')}`
/** A log with the records from `first` to 3. That of another publisher was begun again. */
const logOf = (first, publisher = 1) => ({
  first: () => first,
  end: () => 3,
  async *read(_, from) {
    for (let offset = from; offset <= 3; offset++)
      yield { offset, publisher, sequence: offset, bytes: recordOf({ samples: [[0, publisher * offset]] }) }
  },
})

// The shard has snapshots at the offsets 2 and 3, of which the first is renamed by default
it.each([
  ['the newest in a hive', { renamed: [3] }, [2, 3], null, ['info']],
  ['both', { renamed: [2, 3], log: logOf(2) }, [2, 3], null, ['info']],
  ['the newest, with a new log', { renamed: [3], log: logOf(1, 9) }, [2], 'served', ['warn']],
  ['an older one, with a complete log', { log: logOf(1) }, [3], null, []],
  ['that of an agent', { forgetsChunks: true }, [3], null, []],
  ['one with all deletions', { deletedUntil: 3 }, [3], 'served', ['warn']],
  ['one with all deletions, and a trimmed log', { deletedUntil: 3, log: logOf(3) }, [3], 'served', ['warn']],
  ['one whose later deletions are in the log', { deletedUntil: 4, log: logOf(2) }, [3], 'served', ['warn']],
  ['one that lacks a deletion', { deletedUntil: 4 }, [3], 'aside', ['warn']],
  ['one with a deletion in a new log', { deletedUntil: 1, log: logOf(2, 9) }, [3], 'aside', ['warn']],
  ['one with a damaged manifest', { damaged: 'manifest' }, [3], 'aside', ['warn']],
  ['one with damaged progress of release 0.3', { progress: '{' }, [3], 'aside', ['warn']],
  ['one that really is damaged', { damaged: `damaged-${nameOf(2)}` }, ['renamed', 3], null, []],
  ['one on a full disk', { isFull: true }, ['renamed', 3], null, ['error']],
])(
  '%s',
  async (
    _,
    { renamed = [2], log = null, deletedUntil = 0, damaged, progress, isFull, forgetsChunks },
    files,
    block,
    levels,
  ) => {
    const { disk, clock, shard, snapshots } = startParts()
    for (const timeMs of [1, 2, 3]) {
      applyNext(shard, { names: timeMs === 1 ? ['a'] : [], samples: [[0, timeMs]] })
      if (timeMs > 1) snapshots.now(shard)
    }
    for (const name of renamed.map(nameOf)) disk.rename(`${directory}/${name}`, `${directory}/damaged-${name}`)
    writeManifest(disk, directory, { ...emptyManifest, deletedUntil })
    if (damaged) disk.damage(`${directory}/${damaged}`, 20, Uint8Array.of(7, 7, 7))
    if (progress) disk.write(`${directory}/deletions`, Buffer.from(progress))
    if (isFull) disk.setFree(0)

    const lines = []
    const options = {
      dataDirectory: '/data',
      samplesPerChunk: 4,
      chunkRangeMs: windowMs,
      blockSegmentBytesMax: 1 << 20,
      forgetsChunks,
    }
    await recoverSnapshots(options, [0], { disk, clock, log, logger: loggerInto(lines) })

    const crashed = afterPowerCut(disk)
    const names = crashed.list(directory).filter((name) => name.includes('snapshot'))
    expect(names.map((name) => (name.startsWith('damaged') ? 'renamed' : Number(name.at(-1))))).toEqual(files)
    expect(['/data', '/data/promhive/recovered'].map((path) => blockNames(crashed, path).length > 0)).toEqual([
      block === 'served',
      block === 'aside',
    ])
    expect([
      lines.map(({ level }) => level),
      lines.some(({ message }) => message.includes('move these blocks')),
    ]).toEqual([levels, block === 'aside'])
  },
)

it.each([null, 7])('the progress of deletions of release 0.3 is read as %s, and removed durably', (offset) => {
  const { disk } = startParts()
  disk.makeDirectory('/data/shard')
  disk.syncDirectory('/data')
  const stored = () => olderProgress(afterPowerCut(disk), '/data/shard', expect.unreachable)
  const progress = { offset, check: crc32c(Buffer.from(`deletions until ${offset}`)) }
  if (offset !== null) replaceFile(disk, '/data/shard/deletions', Buffer.from(JSON.stringify(progress)))
  expect(stored()).toBe(offset)
  const { operations } = disk
  removeOlderProgress(disk, '/data/shard')
  expect([stored(), disk.operations > operations]).toEqual([null, offset !== null])
})
