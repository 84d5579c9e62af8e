// Replicas move and shards split on nodes that have little disk space, or many blocks. No history may be lost.
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { hourMs, onDiskOf, realHive, waitMs } from '../support/hive/real-hive.ts'
import { canMount } from '../support/machines/namespace-rights.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'

const uncompacted = '--storage.tsdb.max-block-duration=2h'
const retention = (limit: string) => `storage: {tsdb: {retention: {${limit}}}}`

async function hiveWithHistory(names, flags, history, options = {}) {
  const hive = await realHive([uncompacted, ...flags], options)
  for (const name of names) await hive.start(name)
  await hive.settled()
  const samples = await hive.writeHistory(...history)
  /** Waits for a state, and then for retention to run. Fails as soon as a sample is missing. */
  const keepsHistoryUntil = async (isReached) => {
    for (let seen = 0; seen < 4; await sleep(1_000)) {
      expect(await hive.countHistory()).toBe(samples)
      seen = isReached(await hive.status()) ? seen + 1 : 0
    }
  }
  // A replica that is not the leader applies its records up to ten seconds late, and then cuts its blocks
  await sleep(11_000)
  for (const server of Object.values(hive.servers))
    await until(
      'the blocks are cut',
      async () => (await server.metric('prometheus_tsdb_head_min_time')) > Date.now() - 5 * hourMs,
      waitMs,
      500,
    )
  return { ...hive, samples, keepsHistoryUntil }
}

const isSettled = ({ settled }) => settled
const lacksSpace = ({ underWay }) => /for disk space/.test(underWay.join())

describe.skipIf(natsMissing)(`a hive ${natsMissing}`, { timeout: 2 * waitMs }, () => {
  it('answers in full while shards with many blocks split', async () => {
    const hive = await hiveWithHistory(['a', 'b'], ['--cluster.shards=2'], [96, 145, 4])
    await hive.tool('reshard', '16', '--no-wait')
    while (!(await hive.status()).settled) expect(await hive.countHistory()).toBe(hive.samples)
    await hive.keepsHistoryUntil(isSettled)
    for (const { log } of Object.values(hive.servers)) expect(log.match(/^.*level=ERROR.*$/gim)).toBeNull()
  })

  it.each(['reboot', 'drain', 'split'])('near its retention size keeps its history through a %s', async (event) => {
    const hive = await hiveWithHistory(['a', 'b', 'c'], ['--cluster.shards=4'], [40, 40, event === 'split' ? 2 : 50])
    const sizes = await Promise.all(Object.values(hive.servers).map(hive.storedBytes))
    await hive.configure(retention(`size: ${Math.ceil(1.15 * Math.max(...sizes))}B`))
    await hive.keepsHistoryUntil(isSettled)
    if (event === 'reboot') await hive.servers.c.stop()
    else await hive.tool(...(event === 'drain' ? ['drain', 'c'] : ['reshard', '16']), '--no-wait')
    await hive.keepsHistoryUntil(lacksSpace)
    if (event === 'reboot') await hive.start('c')
    else await hive.configure(retention('size: 1GB'))
    await hive.keepsHistoryUntil(isSettled)
  })

  it.skipIf(!canMount())('gives a node with a small disk only what fits', async () => {
    const hive = await hiveWithHistory(['a', 'b'], ['--cluster.shards=8'], [24, 200, 50], {
      config: retention('percentage: 2'),
    })
    await hive.start('c', { wrap: onDiskOf('32m') })
    await hive.keepsHistoryUntil(isSettled)
    const { shards, disk } = (await hive.status()).nodes[2]
    expect([1, 2]).toContain(shards)
    expect(disk.capacityBytes).toBe(Math.floor(0.02 * 32 * 2 ** 20))
  })

  it.skipIf(!canMount())('evaluates rules while a split waits for a full disk', async () => {
    const files = {
      'rules.yml':
        'groups: [{name: g, interval: 1s, rules: [{record: total, expr: "count(last_over_time(old[1d]))"}]}]',
    }
    const options = { files, wrap: onDiskOf('32m') }
    const hive = await hiveWithHistory(['a', 'b'], ['--cluster.shards=1'], [6, 40, 4], options)
    // Only now, because a shard with a sample of the present rejects the history
    await hive.configure('rule_files: [rules.yml]')
    await until('the rule has a result', () => hive.servers.b.value('total'), waitMs, 500)
    const free = hive.fillDisk('a')
    await hive.tool('reshard', '4', '--no-wait')
    await sleep(15_000)
    const fromMs = Date.now()
    await until(
      'the rule has a new result',
      async () => (await hive.servers.b.value('timestamp(total) and total == 40')) * 1000 > fromMs,
      20_000,
      500,
    )
    expect((await hive.tool('status')).log).toMatch(/waiting for disk space on a[^]*a has no disk space/)
    free()
    await hive.keepsHistoryUntil(({ settled, shards }) => settled && shards.length === 4)
  })
})
