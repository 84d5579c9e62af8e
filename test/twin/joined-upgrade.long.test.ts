// Joined hives of the last release are upgraded node by node, under writes and beside a real pair. After each node, an
// outage must page and resolve. A third machine joins with this version, so both versions set up NATS together.
import { afterAll, it } from 'vitest'
import { untilReady, type Deployment } from '../support/machines/deployment.ts'
import type { Machine, Repair } from '../support/machines/machine.ts'
import { checkHistory, withHistory } from '../support/machines/reboots.ts'
import { sitesMissing, Table } from '../support/machines/table.ts'
import { missingPrograms, temporaryDirectory } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'
import { program } from '../support/server.ts'

const { path, remove } = temporaryDirectory()
afterAll(remove)
const released = launcherOf(releases.at(-1)!, path)
const missing = sitesMissing() || missingPrograms('promtool')

const joined = withHistory(8)
const deployment: Deployment = {
  ...joined,
  install: (machines, serve) =>
    joined.install(machines, (machine) => serve(machine).with(1, machines.indexOf(machine) < 2 ? released : program)),
}

async function upgrade(machine: Machine): Promise<Repair> {
  await machine.service('node')!.end()
  machine.start('node', machine.commandOf('node').with(1, program))
  await untilReady(machine)
  return async () => {}
}

const hives = [
  { machines: 2, order: [2, 1] },
  { machines: 3, order: [1, 2] },
]

for (const { machines, order } of hives) {
  const shape = { name: `${machines} joined machines`, machines, deployment, hasSender: true }
  const rows = order.map((number) => ({
    name: `m${number} is upgraded`,
    begin: (site) => upgrade(site.machines[number - 1]),
    check: checkHistory,
  }))

  it.skipIf(missing !== '' || released === '')(
    `${shape.name}: no page and no sample is missing ${missing}`,
    { timeout: 1_200_000 },
    async ({ expect }) => {
      expect(await new Table().run(shape, rows)).toEqual([])
    },
  )
}
