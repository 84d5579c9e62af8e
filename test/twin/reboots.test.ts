// The machines of a joined hive and of a real pair reboot in turn. LONG=1 runs all shapes; ROWS selects some of them.
import { it } from 'vitest'
import { isLong } from '../support/long-tests.ts'
import { rebootsInTurn, withHistory } from '../support/machines/reboots.ts'
import { selected, sitesMissing, Table } from '../support/machines/table.ts'
import { missingPrograms } from '../support/processes.ts'

const missing = sitesMissing() || missingPrograms('promtool')
const hives = [
  { machines: 2, shards: 8 },
  { machines: 2, shards: 1 },
  { machines: 3, shards: 8 },
  { machines: 3, shards: 1 },
]

for (const { machines, shards } of isLong ? hives : hives.slice(0, 1)) {
  const name = `${machines} joined machines, ${shards} ${shards === 1 ? 'shard' : 'shards'}`
  const shape = { name, machines, deployment: withHistory(shards), hasSender: true }
  // Other tests share the cores, so the bound of 30 s is left to the long run
  const rows = selected(shape, [{ ...rebootsInTurn(machines), ...(!isLong && { laterMsMax: 120_000 }) }])

  it.skipIf(missing !== '' || rows.length === 0).concurrent(
    `${name}: no page and no sample is missing ${missing}`,
    { timeout: 1_200_000 },
    async ({ expect }) => {
      expect(await new Table().run(shape, rows)).toEqual([])
    },
  )
}
