// Releases up to 0.3 place targets by another hash than later ones. At each stage of an upgrade, one node must scrape
// each target.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'
import { node } from '../support/server.ts'

const paths = Array.from({ length: 60 }, (_, i) => `/${i}`)

it.skipIf(natsMissing)(
  'nodes of 0.3.0 and of this version share their targets',
  { timeout: 300_000 },
  async ({ skip }) => {
    const { path, remove } = temporaryDirectory()
    onTestFinished(remove)
    const launcher = launcherOf(releases[4], path)
    skip(launcher === '', 'this checkout lacks the release')
    const scraped = new Set()
    const exporter = createServer((request, response) => (scraped.add(request.url), response.end())).listen(
      0,
      '127.0.0.1',
    )
    onTestFinished(() => void exporter.close())
    await once(exporter, 'listening')
    const groups = paths.map((one) => ({
      targets: [`127.0.0.1:${exporter.address().port}`],
      labels: { __metrics_path__: one, instance: one },
    }))
    const config = { scrape_configs: [{ job_name: 'j', scrape_interval: '1s', static_configs: groups }] }
    const nats = await startNats()
    onTestFinished(() => nats.close())
    const start = async (program, name) => {
      const server = await startCompared(program, config, {
        flags: [`--cluster.nats=${nats.url}`, `--cluster.name=${name}`, '--cluster.shards=2'],
      })
      onTestFinished(() => server.stop())
      return server
    }
    const countOf = async ({ send }) =>
      Number(/^prometheus_target_scrape_pool_targets\S+ (\d+)/m.exec(String((await send('/metrics')).body))?.[1])
    const expectShared = async (servers) => {
      const even = servers.map(() => paths.length / servers.length)
      await expect.poll(() => Promise.all(servers.map(countOf)), { timeout: 90_000, interval: 500 }).toEqual(even)
      scraped.clear()
      await until('all targets are scraped', () => scraped.size === paths.length, 10_000, 100)
    }
    const older = await start({ name: 'release', command: [node, launcher, 'serve'] }, 'a')
    const newer = [await start(comparedServers[0], 'b'), await start(comparedServers[0], 'c')]
    await expectShared([older, ...newer])
    await older.stop()
    await expectShared([...newer, await start(comparedServers[0], 'd')])
  },
)
