// Collects the samples of all shards in one time window, usually two hours, on the node that uploads them to a bucket
// (src/replication/bucket/hive-shipping.ts). For each shard, one node with an in-sync replica writes the window as
// blocks, which this node then fetches. In the table, `rows` has one row for each shard, whose `ready` lists the nodes
// with in-sync replicas. Spooled records wait on their writer's disk for NATS. Owed samples are those of a lost log
// that a node has yet to write again.
import { hasLeft } from '../../../protocols/http/node-states.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { largest, smallest } from '../../core/base/extremes.ts'
import { makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import { owedUntilMs } from '../../../cluster/placement/later-logs.ts'
import type { FileTransfer, WindowRequest } from '../../../protocols/bus/peer-message.ts'
import { operationRequest, readAtLogEnd } from '../peers/operation-request.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { requestDeadlineMs, transferDeadlineMs } from '../../../actors/membership/timers.ts'
import type { ReplicaFetcher } from '../replicas/replica-fetcher.ts'
import type { PeerResponder } from '../peers/peer-responder.ts'
import type { Peers } from '../peers/peers.ts'
import { Cancel } from '../../core/base/cancel.ts'
import { operations, type ResponseOf } from '../../storage/shards/shared/operations.ts'

type HiveMembership = Pick<Membership, 'number' | 'table' | 'isAlive' | 'diskOf'>

export type WindowCollectorDependencies = Readonly<{
  membership: HiveMembership
  peers: Pick<Peers, 'request'>
  fetcher: Pick<ReplicaFetcher, 'fetchTransfer'>
  /** Serves this node's own shards without HTTP. */
  own: Pick<PeerResponder, 'window' | 'take' | 'respond'>
  disk: Disk
}>

/**
 * Collects the window's blocks in `directory`, which is emptied first. Returns their paths relative to `directory`; []
 * if the hive has no samples in this window.
 * @throws PromhiveError UNAVAILABLE if the window could be incomplete: no live node has all samples of a shard, or a
 * live node still has spooled records or fails the request.
 */
export async function collectWindow(
  { startMs, endMs }: Readonly<{ startMs: number; endMs: number }>,
  directory: string,
  { membership, peers, fetcher, own: localResponder, disk }: WindowCollectorDependencies,
): Promise<string[]> {
  disk.remove(directory)
  makeDurableDirectory(disk, directory)

  const blockPaths: string[] = []
  const shardCount = membership.table.rows.length
  for (const [node, shards] of shardsByNode(membership, startMs)) {
    const request: WindowRequest = { kind: 'window', shards, total: shardCount, startMs, endMs }
    const nodeDirectory = `${directory}/${node}`
    let files: FileTransfer['files']
    if (node === membership.number) {
      const transfer = await localResponder.window(request)
      // Moves the files instead of downloading them. `copy` is the transfer's id; without shards there is no transfer.
      if (shards.length > 0) localResponder.take(transfer.copy, nodeDirectory)
      files = transfer.files
    } else {
      const transfer = await peers.request(node, request, transferDeadlineMs)
      try {
        await fetcher.fetchTransfer(node, transfer, nodeDirectory)
      } finally {
        // Lets the other node delete the files of the transfer
        await peers.request(node, { kind: 'release', copy: transfer.copy }, requestDeadlineMs).catch(() => {})
      }
      files = transfer.files
    }

    // A file's name begins with the directory of its block
    const blockNames = new Set(files.map(({ name }) => name.split('/')[0]))
    for (const blockName of blockNames) blockPaths.push(`${node}/${blockName}`)
  }
  return blockPaths
}

export type BlockLists = ResponseOf<typeof operations.blocks>[]

/**
 * Lists the blocks of the replicas that `collectWindow` would read. Other replicas do not count, because they may cut a
 * block before these do. Throws if a shard has no live in-sync replica, or a request fails.
 */
export async function collectedBlocks({
  membership,
  peers,
  own: localResponder,
}: Pick<WindowCollectorDependencies, 'membership' | 'peers' | 'own'>): Promise<BlockLists> {
  const shardCount = membership.table.rows.length
  // Ends this node's own work early if another node fails
  const localRequest = new Cancel()
  const lists = Array.from(shardsByNode(membership), async ([node, shards]) => {
    if (shards.length === 0) return []
    const request = operationRequest(operations.blocks, null, readAtLogEnd(shards, shardCount))
    return node === membership.number
      ? localResponder.respond(request, localRequest)
      : peers.request(node, request, requestDeadlineMs)
  })
  return (await Promise.all(lists).finally(() => localRequest.cancel())).flat()
}

/**
 * The disk space for collecting a window: for each shard, the most free bytes on a live in-sync replica; and of those,
 * the minimum. Shards without a report do not count.
 */
export function freeBytesForWindow(membership: HiveMembership): number {
  const freeBytesByShard = membership.table.rows.map(({ ready }) => mostFreeBytes(membership, ready))
  return smallest(freeBytesByShard.filter((bytes) => bytes >= 0))
}

/** −∞ if none of the live nodes has reported its disk. */
function mostFreeBytes(membership: HiveMembership, nodes: readonly number[]): number {
  return largest(
    nodes.filter((node) => membership.isAlive(node)).flatMap((node) => membership.diskOf(node)?.freeBytes ?? []),
  )
}

/**
 * Chooses a node for each shard, and returns the shards of each node. The remaining live nodes get an empty list, and
 * a request too, because a node fails the request while it has spooled records, which may have samples of the window.
 * @param startMs the start of the window, from which on no samples may be owed. By default, that is not checked.
 */
function shardsByNode(membership: HiveMembership, startMs = Infinity): ReadonlyMap<number, number[]> {
  const { number: localNumber, table } = membership
  const byNode = new Map<number, number[]>()
  for (const node of table.nodes)
    if (node.number === localNumber || (!hasLeft(node) && membership.isAlive(node.number))) byNode.set(node.number, [])

  table.rows.forEach(({ ready }, shard) => {
    const liveInSync = ready.filter((candidate) => byNode.has(candidate))
    const node = chooseSource(membership, liveInSync)
    // After a lost log, even in-sync replicas may lack samples of the window until other nodes have appended them to
    // the new log.
    if (node === undefined || owedUntilMs(membership, shard) > startMs)
      throw new PromhiveError('UNAVAILABLE', `no live node has all samples of shard ${shard}`, { shard })
    byNode.get(node)!.push(shard)
  })
  return byNode
}

/** The node that writes a shard's window: preferably this one, unless another has over twice the free disk space. */
function chooseSource(membership: HiveMembership, liveInSync: readonly number[]): number | undefined {
  const freeBytesMin = mostFreeBytes(membership, liveInSync) / 2
  const withRoom = liveInSync.filter((node) => (membership.diskOf(node)?.freeBytes ?? Infinity) >= freeBytesMin)
  return withRoom.includes(membership.number) ? membership.number : withRoom[0]
}
