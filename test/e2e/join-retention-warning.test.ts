import { expect, it } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { ManagedHive } from '../support/hive/managed-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

it.skipIf(natsMissing !== '')(
  '--cluster.join removes samples only by a retention that was set, and warns first',
  { timeout: 120_000 },
  async () => {
    const hive = new ManagedHive()
    for (const days of [40, 1]) {
      const minTime = Date.now() - days * 86_400_000
      const rows = [{ labels: { __name__: 'orders' }, samples: [[minTime, 1]] }]
      writeBlock(nodeDisk(), hive.home('b').dataDirectory, rows, { minTime })
    }
    await hive.start('a', '--cluster.init')
    await expect(hive.start('b', hive.joinFlag('a'))).rejects.toThrow(/cannot join the hive: the default retention/)
    expect(blockNames(nodeDisk(), hive.home('b').dataDirectory)).toHaveLength(2)

    const { log } = await hive.start('b', hive.joinFlag('a'), '--storage.tsdb.retention.time=15d')
    expect(log.split('block has expired')[0]).toMatch(/WARN.*brings samples of its own.*retention is 15d/)
  },
)
