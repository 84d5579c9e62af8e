// Plans which nodes hold the replicas of each shard, one step at a time. A step adds learners (nodes that are building a replica), removes
// surplus replicas, or changes leaders; a learner promotes itself when it has caught up. So a shard never loses its last in-sync replica,
// and concurrent planners do no harm. Missing replicas come first, then spreading over zones, then balancing replicas and leaders.
import { nodeOf, recordFormats, type ClusterTable, type TableRow } from '../../protocols/bus/cluster-table.ts'
import type { NodeId } from '../../src/model/ids.ts'

/** The maximum number of replicas that one node builds at the same time. */
const learningMax = 2

/**
 * @param isThere false for nodes that have been unresponsive for so long that their replicas are replaced by new ones on other nodes.
 * @returns the rows; the same array if there is nothing to do.
 */
export function planShards(table: ClusterTable, isThere: (node: NodeId) => boolean): readonly TableRow[] {
  const hosts = table.nodes.filter(({ number, state }) => state === 'member' && isThere(number)).map(({ number }) => number)
  if (hosts.length === 0) return table.rows
  const zones = new Map(table.nodes.map(({ number, zone }) => [number, zone]))
  const replicas = Math.min(table.copies, hosts.length)
  const isHost = (node: NodeId): boolean => hosts.includes(node)
  const shards = new Map(hosts.map((node) => [node, 0]))
  const learning = new Map(hosts.map((node) => [node, 0]))
  const add = (counts: Map<number, number>, node: NodeId, by: number): void => {
    const known = counts.get(node)
    if (known !== undefined) counts.set(node, known + by)
  }
  for (const row of table.rows) {
    for (const node of [...row.ready, ...row.learning]) add(shards, node, 1)
    for (const node of row.learning) add(learning, node, 1)
  }
  /** The best node for one more replica: in another zone if possible, then the one with the fewest shards. */
  const placeFor = (row: TableRow, among: readonly NodeId[]): number | undefined => {
    const holders = [...row.ready, ...row.learning]
    const taken = new Set(holders.filter(isHost).map((node) => zones.get(node)))
    const free = among.filter((node) => !holders.includes(node) && learning.get(node)! < learningMax)
    const cost = (node: NodeId): number => (taken.has(zones.get(node)) ? table.rows.length : 0) + shards.get(node)!
    return free.sort((a, b) => cost(a) - cost(b) || a - b)[0]
  }
  const learn = (row: TableRow, node: NodeId): TableRow => {
    add(shards, node, 1)
    add(learning, node, 1)
    return { ...row, learning: [...row.learning, node] }
  }

  let changed = false
  let settled = true
  const rows = table.rows.map((before) => {
    let row = before
    let spare: readonly NodeId[] = []
    const lost = row.learning.filter((node) => !isHost(node))
    if (lost.length > 0) row = { ...row, learning: row.learning.filter(isHost) }
    const inSync = row.ready.filter(isHost)
    if (inSync.length + row.learning.length < replicas) {
      // If all in-sync replicas are down, a learner has no source to copy from, and would only count against `learningMax`.
      const node = row.ready.some(isThere) ? placeFor(row, hosts) : undefined
      if (node !== undefined) row = learn(row, node)
    } else if (inSync.length >= replicas && row.ready.length > replicas) {
      spare = row.ready.length > inSync.length ? row.ready.filter((node) => !isHost(node)) : [mostDispensable(inSync, zones, shards)]
      for (const node of spare) add(shards, node, -1)
    }
    row = withoutSpare(table, row, spare)
    if (row !== before) changed = true
    if (row.learning.length > 0 || row.ready.length !== replicas) settled = false
    return row
  })
  if (changed) return rows
  if (!settled) return table.rows
  const parted = partZones(table.rows, hosts, zones, learn, placeFor)
  if (parted !== table.rows) return parted
  const moved = levelOut(table.rows, hosts, zones, shards, learn, placeFor)
  return moved === table.rows ? balanceLeaders(table.rows, hosts) : moved
}

/** Removes surplus replicas once the remaining ones are verified, and until then asks for that. Older releases cannot verify theirs. */
function withoutSpare(table: ClusterTable, row: TableRow, spare: readonly NodeId[]): TableRow {
  const { verified, ...plain } = row
  if (spare.length === 0) return verified === undefined ? row : plain
  const ready = row.ready.filter((node) => !spare.includes(node))
  if (ready.every((node) => verified?.includes(node) === true || (nodeOf(table, node)?.reads ?? 1) < recordFormats.repairs))
    return { ...plain, ready }
  return verified === undefined ? { ...row, verified: [] } : row
}

/** Adds a learner in another zone to shards that have two replicas in the same zone. A later step removes one of the two. */
function partZones(
  rows: readonly TableRow[],
  hosts: readonly NodeId[],
  zones: ReadonlyMap<number, string>,
  learn: (row: TableRow, node: NodeId) => TableRow,
  placeFor: (row: TableRow, among: readonly NodeId[]) => number | undefined,
): readonly TableRow[] {
  const parted = rows.map((row) => {
    const taken = new Set(row.ready.map((node) => zones.get(node)))
    if (taken.size === row.ready.length) return row
    const node = placeFor(
      row,
      hosts.filter((host) => !taken.has(zones.get(host))),
    )
    return node === undefined ? row : learn(row, node)
  })
  return parted.some((row, shard) => row !== rows[shard]) ? parted : rows
}

/** Makes each node the leader of about equally many shards, because the leader of a shard answers its queries. */
function balanceLeaders(rows: readonly TableRow[], hosts: readonly NodeId[]): readonly TableRow[] {
  const ledShards = new Map(hosts.map((node) => [node, 0]))
  const count = (node: NodeId): number => ledShards.get(node) ?? 0
  for (const { ready } of rows) ledShards.set(ready[0]!, count(ready[0]!) + 1)
  const shared = rows.slice()
  // Each swap makes the counts more even, so the loop terminates.
  for (let turned = true; turned;) {
    turned = false
    for (const [shard, row] of shared.entries()) {
      const { ready } = row
      const leader = ready[0]!
      const next = ready.reduce((least, node) => (count(node) < count(least) ? node : least))
      if (count(leader) - count(next) < 2) continue
      shared[shard] = { ...row, ready: [next, ...ready.filter((node) => node !== next)] }
      ledShards.set(leader, count(leader) - 1)
      ledShards.set(next, count(next) + 1)
      turned = true
    }
  }
  return shared.some((row, shard) => row !== rows[shard]) ? shared : rows
}

/** Chooses the surplus replica to remove: preferably one that shares its zone, then the one on the node with the most shards. */
function mostDispensable(ready: readonly NodeId[], zones: ReadonlyMap<number, string>, shards: ReadonlyMap<number, number>): number {
  const inZone = (node: NodeId): number => ready.filter((other) => zones.get(other) === zones.get(node)).length
  return ready.toSorted((a, b) => inZone(b) - inZone(a) || shards.get(b)! - shards.get(a)! || b - a)[0]!
}

/**
 * Moves a few replicas from the fullest nodes to the emptiest, until their counts differ by at most one. A move only adds a learner; a
 * later step removes the surplus replica.
 */
function levelOut(
  rows: readonly TableRow[],
  hosts: readonly NodeId[],
  zones: ReadonlyMap<number, string>,
  shards: ReadonlyMap<number, number>,
  learn: (row: TableRow, node: NodeId) => TableRow,
  placeFor: (row: TableRow, among: readonly NodeId[]) => number | undefined,
): readonly TableRow[] {
  const moved = rows.slice()
  const leaving = new Map<number, number>()
  const load = (node: NodeId): number => shards.get(node)! - (leaving.get(node) ?? 0)
  // the replica that is removed in the end must be on the fuller node, or the shard would move back and forth forever
  const canMove = (row: TableRow, from: NodeId, to: NodeId): boolean =>
    row.learning.length === 0 &&
    row.ready.includes(from) &&
    placeFor(row, [to]) !== undefined &&
    mostDispensable([...row.ready, to], zones, shards) === from
  /** Zones may allow no move from the fullest node to the emptiest, so the next best pairs are tried too. */
  const nextMove = (): Readonly<{ shard: number; from: NodeId; to: NodeId }> | null => {
    const byLoad = hosts.toSorted((a, b) => load(a) - load(b) || a - b)
    for (const from of byLoad.toReversed()) {
      for (const to of byLoad.filter((node) => load(from) - load(node) >= 2)) {
        const shard = moved.findIndex((row) => canMove(row, from, to))
        if (shard >= 0) return { shard, from, to }
      }
    }
    return null
  }
  for (let moves = 0; moves < learningMax * hosts.length; moves++) {
    const move = nextMove()
    if (move === null) break
    moved[move.shard] = learn(moved[move.shard]!, move.to)
    leaving.set(move.from, (leaving.get(move.from) ?? 0) + 1)
  }
  return leaving.size > 0 ? moved : rows
}
