// The events of machine-failures.long.test.ts, for hives that run NATS themselves. ROWS selects rows in the same way.
import { it } from 'vitest'
import { withManagedNats } from '../support/machines/deployment.ts'
import { eachMachineInTurn } from '../support/machines/events.ts'
import { selected, sitesMissing, Table } from '../support/machines/table.ts'

const missing = sitesMissing()

for (const machines of [2, 3]) {
  const shape = { name: `${machines} joined machines`, machines, deployment: withManagedNats }
  const rows = selected(shape, eachMachineInTurn(machines))

  it.skipIf(missing !== '' || rows.length === 0).concurrent(
    `${shape.name} page whenever a pair does ${missing}`,
    { timeout: 3_600_000 },
    async ({ expect }) => {
      expect(await new Table().run(shape, rows)).toEqual([])
    },
  )
}
