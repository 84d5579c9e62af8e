import { every } from '../../../src/core/ports/clock.ts'

/** For tests of nodes without a storage: lists a node's replicas as verified whenever the planner asks for that. */
export function verifyOnRequest(node, clock) {
  const step = (row) =>
    row.verified?.includes(node.number) === false ? { ...row, verified: [...row.verified, node.number] } : null
  let isBusy = false
  const verify = async () => {
    if (isBusy) return
    isBusy = true
    for (const shard of node.table.rows.keys()) {
      const row = node.table.rows[shard]
      if (row.ready.includes(node.number) && step(row) !== null) await node.changeRow(shard, step).catch(() => {})
    }
    isBusy = false
  }
  node.onChange(verify)
  // A real node polls too, so it repeats a request that has failed
  return every(clock, 5_000, () => void verify())
}
