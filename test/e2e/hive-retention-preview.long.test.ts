// What the page Storage gets from the nodes of a real hive, each of which has only some shards.
import { expect, it } from 'vitest'
import { realHive, waitMs } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'

const rulesWith = (time) => `rules: [{ match: '{i="0"}', time: ${time} }, { match: absent, time: 1d }]`

it.skipIf(natsMissing !== '')('each node measures its own series, and shows a hold', { timeout: 400_000 }, async () => {
  const hive = await realHive(['--cluster.shards=4', '--cluster.copies=1'])
  for (const [name, time] of Object.entries({ a: '1d', b: '2d' })) {
    const home = await hive.prepare(name, { files: { 'retention.yml': rulesWith(time) } })
    hive.servers[name] = await home.start(`--storage.retention.file=${home.path}/retention.yml`)
  }
  await hive.settled()
  await hive.writeHistory(5, 40, 20)

  const reports = () =>
    Promise.all(
      Object.values(hive.servers).map(
        async ({ url }) => (await (await fetch(`${url}/api/promhive/storage`)).json()).data,
      ),
    )
  const seriesByRule = async () => {
    const [a, b] = await reports()
    return a.rules.map(({ series }, i) => series + b.rules[i].series)
  }
  await expect.poll(seriesByRule, { timeout: waitMs / 3, interval: 1000 }).toEqual([1, 0, 39])

  for (const { rulesStatus, rules } of await reports()) {
    // The node without the series of the first rule must not call it idle
    expect(rulesStatus).toMatchObject({
      holds: [{ reason: 'members' }],
      warnings: ['the rule for absent matches no series'],
    })
    expect(rules[0].next).toBeNull()
  }
})
