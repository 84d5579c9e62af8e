// A bug that breaks an invariant on all nodes at once is visible, and does not end paging.
import { expect, it, onTestFinished, vi } from 'vitest'
import { notifiedWithin, paged } from '../support/paging/cases.ts'
import { encodeTable } from '../../protocols/bus/cluster-table.ts'
import { SpoolSplit } from '../../src/replication/splitting/spool-split.ts'
import { clusterMetrics } from '../../src/replication/status/hive-metrics.ts'
import { clusterBackend } from '../../src/server/hive/cluster-backend.ts'

/** Each function plants a bug. Its key is the invariant that the bug breaks. */
const bugs = {
  'the planner has changed the logs'({ nodes }) {
    for (const { membership } of nodes) {
      // Each read gives another array, so every plan seems to have replaced it.
      const plant = () =>
        Object.defineProperty(membership.table.rows[0], 'logs', {
          get: () => [],
          configurable: true,
          enumerable: false,
        })
      membership.onChange(plant)
      plant()
    }
  },

  'a node is listed twice'(world) {
    const { table } = world.nodes[0].membership
    const rows = table.rows.map((row) => ({ ...row, learning: row.ready }))
    const inNats = world.nats.connect('faulty').table
    const faulty = encodeTable({ ...table, rows, revision: table.revision + 1 })
    return world.run(inNats.read().then(({ version }) => inNats.write(faulty, version)))
  },

  'an ack would discard records'() {
    const spy = vi.spyOn(SpoolSplit.prototype, 'isCopyingFrom').mockReturnValue(true)
    onTestFinished(() => spy.mockRestore())
  },
}

const failuresOf = (membership) =>
  clusterMetrics(membership).find(({ name }) => name === 'promhive_cluster_failed_invariants_total').samples[0].value

it.each(Object.keys(bugs))('a hive reports that %s, and keeps paging', async (invariant) => {
  const { site, host } = await paged({ isHive: true })
  const { world } = site
  expect(world.nodes.map(({ membership }) => failuresOf(membership))).toEqual([0, 0, 0])

  await bugs[invariant](world)
  host.broken = 0
  expect(await site.pagesWithin(notifiedWithin)).toEqual(['Broken h0 resolved'])

  const { name, membership } = world.nodes.find((node) => failuresOf(node.membership) > 0)
  const { warnings } = clusterBackend('h', membership, async () => []).status()
  expect(warnings).toContainEqual(expect.stringContaining(invariant))
  const logged = world.log.filter((line) => line.includes(` ${name} error BUG`))
  expect(logged[0]).toContain(invariant)
  expect(logged.length).toBeLessThanOrEqual(Math.ceil(notifiedWithin / 60))

  // The others, which have the same bug, take over when that node dies.
  site.kill([name])
  host.broken = 1
  expect(await site.pagesWithin(notifiedWithin + 15)).toEqual(['Broken h0 firing'])
  for (const node of world.nodes) expect(node.membership.table.work).not.toContain(membership.number)
})
