// A hive with nodes of the last release and of this version must evaluate generated rules as a lone node of that
// release does.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { generatedRules, loadSeries } from '../support/promql/generated-rules.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'
import { node } from '../support/server.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const dataOf = async (server, route) => JSON.parse(String((await server.send(`/api/v1/${route}`)).body)).data

it.skipIf(natsMissing)('rules give the same results during an upgrade', { timeout: 600_000 }, async ({ skip }) => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const launcher = launcherOf(releases.at(-1), path)
  skip(launcher === '', 'this checkout lacks the release')
  const rng = seededRng(Number(process.env['SEED'] ?? 1))
  const groups = Array.from({ length: 9 }, (_, i) => ({
    name: `g${i}`,
    rules: generatedRules(rng, { prefix: `r${i}_` }),
  }))
  // Groups are evaluated only on request
  const config = { global: { evaluation_interval: '10y' }, rule_files: [join(path, '*.yml')] }
  const nats = await startNats()
  onTestFinished(() => nats.close())
  const start = async (program, name?) => {
    const hive =
      name === undefined ? [] : [`--cluster.nats=${nats.url}`, `--cluster.name=${name}`, '--cluster.shards=4']
    const server = await startCompared(program, config, {
      flags: ['--web.enable-lifecycle', '--web.enable-admin-api', ...hive],
    })
    onTestFinished(() => server.stop())
    return server
  }
  const older = { name: 'release', command: [node, launcher, 'serve'] }
  const newer = comparedServers[0]
  const servers = [await start(older), await start(older, 'a'), await start(newer, 'b'), await start(newer, 'c')]
  const [lone, , member] = servers
  await until('the hive has settled', async () => (await dataOf(member, 'cluster')).settled, 240_000, 500)
  // By a reload, because after a start a lone node writes no ALERTS until it has restored them
  writeFileSync(join(path, 'rules.yml'), JSON.stringify({ groups }))
  await Promise.all(servers.map(({ send }) => send('/-/reload', new Uint8Array())))
  // Groups that have just moved do not report refused samples
  await sleep(25_000)

  const roundOf = async (server, body) => {
    await server.write(body)
    for (const { name } of groups)
      expect((await server.send(`/api/promhive/rules/evaluate?group=${name}`, new Uint8Array())).status).toBe(200)
    const { result } = await dataOf(server, `query?${new URLSearchParams({ query: '{__name__=~"r.*"}[1h]' })}`)
    const rules = (await dataOf(server, 'rules')).groups.flatMap((group) => group.rules)
    const alertOf = ({ labels, annotations, value }) => JSON.stringify([labels, annotations, value])
    return {
      samples: result
        .map(({ metric, values }) => `${JSON.stringify(metric)} ${values.map(([, value]) => value)}`)
        .sort(),
      // The rest of an error has times, and the first of several series
      rules: rules.map(({ health, lastError, alerts }) => [
        health,
        lastError?.slice(0, 20),
        alerts?.map(alertOf).sort(),
      ]),
    }
  }
  for (let round = 0; round < 5; round++) {
    const body = compressed(
      encodeV1(
        loadSeries.map((labels) => ({ labels: Object.entries(labels), samples: [[rng.below(10), Date.now() - 5]] })),
      ),
    )
    const wanted = await roundOf(lone, body)
    expect(wanted.samples.length).toBeGreaterThan(100)
    expect(await roundOf(member, body), `round ${round}`).toEqual(wanted)
  }
})
