// Reports of a hive about months of generated history, beside a plain loop over the checks.
import { execFile } from 'node:child_process'
import { readdirSync, renameSync } from 'node:fs'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { generateHistory, writeBlocks } from '../support/availability/generated-history.ts'
import { expectedFigures, expectReport, getData, markMaintenance } from '../support/availability/plain-loop.ts'
import { realHive, waitMs } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'
import { restoreInPlace } from '../support/storage/backups.ts'

const retention = '--storage.tsdb.retention.time=2y'

it.skipIf(natsMissing)(
  'counts nothing twice, survives a dead node, and fails without a shard',
  async () => {
    const history = generateHistory(2)
    const expected = expectedFigures(history)
    const hive = await realHive(['--cluster.shards=4', '--cluster.replicas=2', retention])
    await hive.start('a')
    await Promise.all([hive.start('b'), hive.start('c')])
    await hive.settled()

    const { path, dataDirectory } = hive.homes.a
    writeBlocks(`${path}/blocks`, history)
    const blocks = new Set(readdirSync(`${path}/blocks`))
    for (const name of blocks) renameSync(`${path}/blocks/${name}`, `${dataDirectory}/${name}`)
    await until(
      'the blocks are imported',
      () => blocks.isDisjointFrom(new Set(readdirSync(dataDirectory))),
      waitMs,
      500,
    )
    await markMaintenance(hive.servers.a.url, history)
    const marks = history.targets.flatMap((target) => target.marks).length
    for (const { url } of Object.values(hive.servers)) {
      await until(
        'the marks have arrived',
        async () => (await getData(url, 'maintenance', {})).windows.length === marks,
      )
      await expectReport(url, expected)
    }

    const restored = new ServerHome({ config: '', flags: [retention] })
    await promisify(execFile)(node, [
      program,
      'cluster',
      'backup',
      restored.dataDirectory,
      `--url=${hive.servers.b.url}`,
    ])
    await restoreInPlace(restored.dataDirectory)
    const alone = await restored.start()
    onTestFinished(() => alone.stop('SIGKILL').then(() => restored.remove()))
    await expectReport(alone.url, expected)

    await hive.servers.a.stop('SIGKILL')
    for (const name of ['b', 'c']) await expectReport(hive.servers[name].url, expected)

    // Each node lacks a shard
    await hive.servers.b.stop('SIGKILL')
    await expect(expectReport(hive.servers.c.url, expected)).rejects.toThrow(/^500 cannot report availability: .*shard/)
  },
  600_000,
)
