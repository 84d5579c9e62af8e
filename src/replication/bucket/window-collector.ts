// Collects the samples of all shards in one time window, usually two hours, on the node that uploads them to a bucket
// (src/replication/bucket/hive-shipping.ts). For each shard, one node with an in-sync replica writes the window as
// blocks, which this node then fetches.
import { hasLeft } from '../../../protocols/http/node-states.ts'
import { appendAll } from '../../base/append-all.ts'
import { PromhiveError } from '../../base/errors.ts'
import { largest, smallest } from '../../base/extremes.ts'
import { makeDurableDirectory, type Disk } from '../../ports/disk.ts'
import { owedUntilMs } from '../../../cluster/placement/later-logs.ts'
import type { FileTransfer, WindowRequest } from '../../../protocols/bus/peer-message.ts'
import { operationRequest } from '../peers/operation-request.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { requestDeadlineMs, transferDeadlineMs } from '../../../actors/membership/timers.ts'
import type { ReplicaFetcher } from '../replicas/replica-fetcher.ts'
import type { PeerResponder } from '../peers/peer-responder.ts'
import type { Peers } from '../peers/peers.ts'
import { Cancel } from '../../base/cancel.ts'
import { operations, type ResponseOf } from '../../storage/shared/operations.ts'

export type WindowCollectorDependencies = Readonly<{
  membership: Pick<Membership, 'number' | 'table' | 'isAlive' | 'diskOf'>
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
  { membership, peers, fetcher, own, disk }: WindowCollectorDependencies,
): Promise<string[]> {
  disk.remove(directory)
  makeDurableDirectory(disk, directory)

  const found: string[] = []
  const total = membership.table.rows.length
  for (const [node, shards] of shardsByNode(membership, startMs)) {
    const request: WindowRequest = { kind: 'window', shards, total, startMs, endMs }
    const target = `${directory}/${node}`
    let files: FileTransfer['files']
    if (node === membership.number) {
      const transfer = await own.window(request)
      // Moves the files instead of downloading them. `copy` is the transfer's id; without shards there is no transfer.
      if (shards.length > 0) own.take(transfer.copy, target)
      files = transfer.files
    } else {
      const transfer = await peers.request(node, request, transferDeadlineMs)
      try {
        await fetcher.fetchTransfer(node, transfer, target)
      } finally {
        await peers.request(node, { kind: 'release', copy: transfer.copy }, requestDeadlineMs).catch(() => {})
      }
      files = transfer.files
    }
    // A file's name begins with the directory of its block
    appendAll(found, new Set(files.map(({ name }) => `${node}/${name.split('/')[0]}`)))
  }
  return found
}

export type BlockLists = ResponseOf<typeof operations.blocks>[]

/**
 * Lists the blocks of the replicas that `collectWindow` would read. Other replicas do not count, because they may cut a
 * block before these do. Throws as `collectWindow`.
 */
export async function collectedBlocks({
  membership,
  peers,
  own,
}: Pick<WindowCollectorDependencies, 'membership' | 'peers' | 'own'>): Promise<BlockLists> {
  // `isLookedUp`: each replica first catches up with the end of its log
  const readOptions = { total: membership.table.rows.length, isLookedUp: true, isLastAttempt: false }
  const done = new Cancel()
  const lists = Array.from(shardsByNode(membership, Infinity), async ([node, shards]) => {
    if (shards.length === 0) return []
    const request = operationRequest(operations.blocks, null, { shards, offsets: shards.map(() => 0), ...readOptions })
    return node === membership.number ? own.respond(request, done) : peers.request(node, request, requestDeadlineMs)
  })
  return (await Promise.all(lists).finally(() => done.cancel())).flat()
}

/**
 * The disk space for collecting a window: for each shard, the most free bytes on a live in-sync replica; and of those,
 * the minimum. Shards without a report do not count.
 */
export function collectingBytes(membership: WindowCollectorDependencies['membership']): number {
  return smallest(
    membership.table.rows.map(({ ready }) => mostFreeBytes(membership, ready)).filter((bytes) => bytes >= 0),
  )
}

/** −∞ if none of the live nodes has reported its disk. */
function mostFreeBytes(membership: WindowCollectorDependencies['membership'], nodes: readonly number[]): number {
  return largest(
    nodes.filter((node) => membership.isAlive(node)).flatMap((node) => membership.diskOf(node)?.freeBytes ?? []),
  )
}

/**
 * Chooses a node for each shard, and returns the shards of each node. This node is preferred, unless another has far
 * more disk space. The remaining live nodes get an empty list, and a request too, because a node fails the request
 * while it has spooled records, which may have samples of the window.
 */
function shardsByNode(
  membership: WindowCollectorDependencies['membership'],
  startMs: number,
): ReadonlyMap<number, number[]> {
  const { number: own, table } = membership
  const shares = new Map<number, number[]>()
  for (const node of table.nodes)
    if (node.number === own || (!hasLeft(node) && membership.isAlive(node.number))) shares.set(node.number, [])

  table.rows.forEach(({ ready }, shard) => {
    const live = ready.filter((one) => shares.has(one))
    const roomy = live.filter(
      (one) => (membership.diskOf(one)?.freeBytes ?? Infinity) >= mostFreeBytes(membership, live) / 2,
    )
    const node = roomy.includes(own) ? own : roomy[0]
    // After a lost log, even in-sync replicas may lack samples of the window until other nodes have appended them to
    // the new log.
    if (node === undefined || owedUntilMs(membership, shard) > startMs)
      throw new PromhiveError('UNAVAILABLE', `no live node has all samples of shard ${shard}`, { shard })
    shares.get(node)!.push(shard)
  })
  return shares
}
