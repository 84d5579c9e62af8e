// A hive of a released version becomes one of this version, node by node, while clients write, hosts are scraped and a
// pager is called. Nodes take their data directories along, and both versions work together meanwhile. The checkout
// must have the release's commit. The scenario bounds the gaps in scrapes and evaluations, so it needs a machine that
// runs nothing else. A hive that is more than one release behind is upgraded with all nodes stopped.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { ownLauncher } from '../../src/simulation/chaos/installation.ts'
import { runScenario } from '../../src/simulation/chaos/scenario.ts'
import { launcher as current, realHive } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'

const released = releases.at(-1)
const { path, remove } = temporaryDirectory()
afterAll(remove)

const launcher = natsMissing === '' ? launcherOf(released, path) : ''

it.skipIf(launcher === '')('a hive is upgraded from the last release', { timeout: 600_000 }, async () => {
  const { broken, figures } = await runScenario(
    {
      name: 'upgrade',
      about: 'each node is stopped, and started as this version',
      needs: { natsServers: 1, nodes: 3, alertmanagers: 1, launcher },
      seconds: 10,
      async run({ installation, wait }) {
        installation.launcher = ownLauncher
        for (const node of installation.nodes) {
          await node.stop()
          await node.start()
          await wait()
        }
      },
    },
    { seconds: null, keep: false, onLine: console.log },
  )
  console.log(figures)
  expect(broken).toEqual([])
  expect(figures?.acknowledged).toBeGreaterThan(1_000)
})

const advice = 'runs a release before 0.11. Upgrade it to 0.11 first, or stop all nodes and upgrade them together'
const targetCount = 12

/** A hive of the release before the last, with some hours of samples. */
async function olderHive() {
  const older = launcherOf(releases.at(-2), path)
  const exporter = createServer((_, response) => response.setHeader('Content-Type', 'text/plain').end('m 1\n'))
  await once(exporter.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void exporter.close())
  const targets = [`127.0.0.1:${exporter.address().port}`]
  const groups = Array.from({ length: targetCount }, (_, i) => ({ targets, labels: { i: String(i) } }))
  const config = JSON.stringify({
    storage: { tsdb: { out_of_order_time_window: '1d' } },
    scrape_configs: [{ job_name: 'j', static_configs: groups }],
  })

  const hive = await realHive(['--cluster.shards=2'], { config }, { hasDefaultStorage: true })
  await Promise.all(['a', 'b'].map((name) => hive.start(name, { launcher: older })))
  await hive.settled()
  return { hive, older, samples: await hive.writeHistory(3, 20, 10) }
}

it.skipIf(launcher === '')(
  'an older hive refuses a rolling upgrade, but not one of all nodes',
  { timeout: 900_000 },
  async () => {
    const { hive, older, samples } = await olderHive()
    await hive.servers.a.stop()
    hive.homes.a.launcher = current
    const refused = hive.homes.a.spawn()
    onTestFinished(() => refused.signal('SIGKILL'))
    expect([await refused.exited, refused.log]).toEqual([2, expect.stringContaining(`b ${advice}`)])

    // The refused node has changed nothing that keeps its former release from starting
    hive.homes.a.launcher = older
    await hive.start('a')
    await hive.settled()
    expect(await hive.countHistory()).toBe(samples)

    await Promise.all([hive.servers.a.stop(), hive.servers.b.stop()])
    hive.homes.a.launcher = current
    const a = await hive.start('a')
    await expect.poll(() => hive.countHistory(a).catch(() => null), { timeout: 90_000 }).toBe(samples)

    // A node that was forgotten returns without the upgrade, and gets no targets
    await hive.start('b')
    await expect.poll(() => a.log).toContain(`b ${advice}`)
    await sleep(10_000)
    expect(await a.metric('prometheus_target_scrape_pool_targets{scrape_job="j"}')).toBe(targetCount)

    await hive.servers.b.stop()
    hive.homes.b.launcher = current
    const b = await hive.start('b')
    await hive.settled()
    expect([await hive.countHistory(a), await hive.countHistory(b)]).toEqual([samples, samples])
    expect(await hive.tool('verify')).toEqual({ code: 0, log: 'this node: intact\nb: intact\n' })
  },
)
