// The row of machine-failures.long.test.ts that matters most.
import { expect, it } from 'vitest'
import { withSeparateNats } from '../support/machines/deployment.ts'
import { dies } from '../support/machines/events.ts'
import { sitesMissing, Table } from '../support/machines/table.ts'

const missing = sitesMissing()

it.skipIf(missing !== '')(
  `the survivor of two machines pages and resolves without NATS ${missing}`,
  { timeout: 900_000 },
  async () => {
    const shape = { name: '2 machines, 1 shard', machines: 2, deployment: withSeparateNats(['--cluster.shards=1']) }
    // Other tests share the cores, so the bound of 30 s is left to the long test. All must still arrive while the
    // machine is dead
    const event = { ...dies(1), laterMsMax: 120_000 }

    expect(await new Table().run(shape, [event])).toEqual([])
  },
)
