// The events of machine-failures.long.test.ts, for hives that run NATS themselves. ROWS selects rows in the same way.
import { it } from 'vitest'
import { withManagedNats } from '../support/machines/deployment.ts'
import { cableReturns, eachMachineInTurn } from '../support/machines/events.ts'
import { selected, sitesMissing, Table } from '../support/machines/table.ts'

const missing = sitesMissing()

for (const machines of [2, 3]) {
  const shape = { name: `${machines} joined machines`, machines, deployment: withManagedNats }
  const rows = selected(shape, eachMachineInTurn(machines))

  const withLocalTarget = selected(shape, [cableReturns])

  it.skipIf(missing !== '' || rows.length + withLocalTarget.length === 0).concurrent(
    `${shape.name} page whenever a pair does ${missing}`,
    { timeout: 3_600_000 },
    async ({ expect }) => {
      const table = new Table()
      const problems = [
        ...(await table.run(shape, rows)),
        ...(await table.run({ ...shape, hasLocalTarget: true }, withLocalTarget)),
      ]
      expect(problems).toEqual([])
    },
  )
}
