// A hive of a released version becomes one of this version, node by node, while clients write, hosts are scraped and a
// pager is called. Nodes take their data directories along, and both versions work together meanwhile. The checkout
// must have the release's commit. The scenario bounds the gaps in scrapes and evaluations, so it needs a machine that
// runs nothing else.
import { afterAll, expect, it } from 'vitest'
import { ownLauncher } from '../../src/simulation/chaos/installation.ts'
import { runScenario } from '../../src/simulation/chaos/scenario.ts'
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
