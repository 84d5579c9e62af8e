// Distributes the blocks that this node had before it joined an existing hive. sealed-blocks.ts has put them in the directory below. They
// are foreign blocks, which may have series of any shard, so every node needs them. This node asks each of the others to fetch them, and
// writes the file `told-‹node›` when that node has done so. When all nodes have the blocks, it removes the directory.
// That is only for hives with nodes of older releases. Otherwise this node alone opens the blocks, and all replicas import them.
//
//   ‹data›/promhive/brought/{blocks/‹ULID›/…, told-‹node›}
import { messageOf } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import { every, type Clock } from '../../../src/ports/clock.ts'
import { makeDurableDirectory, type Disk } from '../../../src/ports/disk.ts'
import { linkBlock } from '../../../src/tsdb/block/directory.ts'
import type { CopiedFile } from '../../../protocols/bus/peer-message.ts'
import { isUlid } from '../../../src/tsdb/block/ulid.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { transferredFiles } from './replica-fetcher.ts'
import type { Peers } from '../peers/peers.ts'
import { slowRetryMs, transferDeadlineMs } from '../../../actors/membership/timers.ts'
import type { NodeId } from '../../../src/model/ids.ts'
import { allRead, recordFormats } from '../../../protocols/bus/cluster-table.ts'

export const broughtDirectory = (dataDirectory: string): string => `${dataDirectory}/promhive/brought`
/** The id under which other nodes fetch the files of these blocks. Other file transfers have random ids. */
export const broughtTransferId = 'brought'

export type BroughtBlocksDependencies = Readonly<{
  peers: Peers
  membership: Membership
  disk: Disk
  clock: Clock
  logger: Logger
  dataDirectory: string
  /** Lets other nodes fetch these files of `directory` under the id `transferId` (peer-responder.ts). */
  give: (transferId: string, directory: string, files: readonly CopiedFile[]) => void
  /** Called when the blocks are in this node's data directory, so that the storage opens them. */
  onPlaced: () => Promise<void>
}>

/** Starts the distribution if this node has blocks from before it joined. Returns a function that stops it. */
export function distributeBroughtBlocks(deps: BroughtBlocksDependencies): () => void {
  const { peers, membership, disk, clock, logger, dataDirectory, give } = deps
  const directory = broughtDirectory(dataDirectory)
  if (!disk.exists(directory)) return () => {}
  const files = transferredFiles(disk, directory, `${directory}/blocks`)
  const markerOf = (node: NodeId): string => `${directory}/told-${node}`
  const notifying = new Set<NodeId>()
  const notify = async (node: NodeId): Promise<void> => {
    notifying.add(node)
    try {
      if (node === membership.number) await placeOwn(deps)
      else await peers.request(node, { kind: 'bring', from: membership.number, files }, transferDeadlineMs)
      disk.write(markerOf(node), new Uint8Array(0))
    } catch (thrown) {
      logger.debug({ node, err: messageOf(thrown) }, 'A node has not fetched the blocks that this one had before it joined: retrying')
    }
    notifying.delete(node)
  }
  const poll = (): void => {
    const needsThem = (node: NodeId): boolean => node === membership.number || !allRead(membership.table, recordFormats.repairs)
    const missing = membership.table.nodes.filter(
      ({ number, state }) => state !== 'left' && needsThem(number) && !disk.exists(markerOf(number)),
    )
    for (const { number } of missing) if (!notifying.has(number) && membership.isAlive(number)) void notify(number)
    if (missing.length > 0) return
    stop()
    disk.remove(directory)
    logger.info({}, 'The hive has the samples that this node has brought along')
  }
  const stop = every(clock, slowRetryMs, poll)
  give(broughtTransferId, directory, files)
  poll()
  return stop
}

/** Places the blocks in this node's own data directory, by hard links. */
async function placeOwn({ disk, dataDirectory, onPlaced }: BroughtBlocksDependencies): Promise<void> {
  const blocks = `${broughtDirectory(dataDirectory)}/blocks`
  const unfinished = `${dataDirectory}/promhive/incoming/own`
  for (const name of disk.list(blocks).filter(isUlid)) {
    if (disk.exists(`${dataDirectory}/${name}`)) continue
    disk.remove(unfinished)
    makeDurableDirectory(disk, unfinished)
    linkBlock(disk, `${blocks}/${name}`, unfinished)
    disk.rename(unfinished, `${dataDirectory}/${name}`)
  }
  disk.syncDirectory(dataDirectory)
  await onPlaced()
}
