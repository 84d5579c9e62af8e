// A hive with default flags monitors itself, with a configuration that says nothing about the hive.
import { expect, it } from 'vitest'
import { ManagedHive } from '../support/hive/managed-hive.ts'
import { natsMissing } from '../support/nats/server.ts'

it.skipIf(natsMissing !== '')(
  `the death of a first node raises an alert ${natsMissing}`,
  { timeout: 240_000 },
  async () => {
    const hive = new ManagedHive({
      config: 'global: { evaluation_interval: 1s, sample_limit: 1 }\nrule_files: [own.yml]\n',
      files: { 'own.yml': 'groups: [{ name: own, rules: [{ alert: HiveSplit, expr: vector(0) > 1 }] }]' },
    })
    await hive.start('a', '--cluster.init')
    const second = await hive.start('b', hive.joinFlag('a'))
    await hive.settled('a', 'b')

    const valuesOf = (label: string, query: string) =>
      expect.poll(
        async () => {
          const { result } = await second.api('query', { query })
          return result.map(({ metric }) => metric[label].split(':')[0]).sort()
        },
        { timeout: 90_000, interval: 500 },
      )
    await valuesOf('instance', 'promhive_cluster_configurations == 1').toEqual(['a', 'b'])
    const { groups } = await second.api('rules', { 'rule_name[]': 'HiveSplit' })
    expect(groups.map(({ name }) => name)).toEqual(['own'])

    await hive.kill('a')
    await valuesOf('member', 'ALERTS{alertname="HiveNodeDown"}').toEqual(['a'])
  },
)

it.skipIf(natsMissing !== '')(
  `no alert fires in a healthy hive, or in a rolling restart ${natsMissing}`,
  { timeout: 300_000 },
  async () => {
    const names = ['a', 'b', 'c']
    const hive = new ManagedHive({ config: 'global: { evaluation_interval: 1s }', flags: ['--cluster.shards=1'] })
    await hive.start('a', '--cluster.init')
    for (const name of ['b', 'c']) await hive.start(name, hive.joinFlag('a'))
    await hive.settled(...names)

    for (const name of names) {
      await hive.servers[name].stop('SIGTERM', 60_000)
      await hive.start(name)
      await hive.settled(...names)
    }

    const seriesOf = async (query: string) => (await hive.servers.a.api('query', { query })).result
    const eventually = (query: string) => expect.poll(() => seriesOf(query), { timeout: 60_000, interval: 500 })
    const restartedAt = Date.now() / 1000
    await eventually(`timestamp(promhive_cluster_configurations) > ${restartedAt}`).toHaveLength(3)
    // A node may see a NATS server missing just before its own restart. That sample stays visible for five minutes, and
    // keeps HiveRedundancyLost pending for a third of its `for`. So the new samples are checked instead of that alert
    const currentServers = `timestamp(promhive_cluster_nats_server{state="current"}) > ${restartedAt}`
    await eventually(currentServers).toHaveLength(names.length ** 2)
    await eventually('promhive_cluster_shards_short_of_copies > 0').toEqual([])
    await eventually('ALERTS{alertname!="HiveRedundancyLost"}').toEqual([])
    expect(await seriesOf('last_over_time(ALERTS{alertstate="firing"}[1h])')).toEqual([])
  },
)
