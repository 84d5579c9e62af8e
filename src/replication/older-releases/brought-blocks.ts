// Releases before 0.3 cannot import blocks, so in a hive with such a member every node needs the blocks that this node
// had before it joined: the brought blocks (sealed-blocks.ts). This node sends each node a `bring` request to fetch
// them, and writes the empty file `told-‹node›` when that node has done so. When no node needs the blocks, it removes
// the directory.
//
//   ‹data›/promhive/brought/{blocks/‹ULID›/…, told-‹node›}
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { every, type Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { CopiedFile } from '../../../protocols/bus/peer-message.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { transferredFiles, type ReplicaFetcher } from '../replicas/replica-fetcher.ts'
import type { Peers } from '../peers/peers.ts'
import { slowRetryMs, transferDeadlineMs } from '../../../actors/membership/timers.ts'
import type { NodeId } from '../../core/model/ids.ts'
import { allSupport } from '../../../protocols/bus/older-members.ts'
import { broughtDirectory } from '../../storage/data-directory/sealed-blocks.ts'
import { Serial } from '../../core/base/serial.ts'

/** The id under which other nodes fetch the files of these blocks. Other file transfers have random ids. */
const broughtTransferId = 'brought'

export type BroughtBlocksDependencies = Readonly<{
  peers: Peers
  membership: Membership
  disk: Disk
  clock: Clock
  logger: Logger
  dataDirectory: string
  /** Lets other nodes fetch these files of `directory` under the id `transferId` (peer-responder.ts). */
  give: (transferId: string, directory: string, files: readonly CopiedFile[]) => void
}>

/** Starts the distribution if this node has blocks from before it joined. Returns a function that stops it. */
export function distributeBroughtBlocks(deps: BroughtBlocksDependencies): () => void {
  const { peers, membership, disk, clock, logger, dataDirectory, give: offerFiles } = deps
  const directory = broughtDirectory(dataDirectory)
  if (!disk.exists(directory)) return () => {}

  const files = transferredFiles(disk, directory, `${directory}/blocks`)
  const markerPath = (node: NodeId): string => `${directory}/told-${node}`
  const notifying = new Set<NodeId>()
  const notify = async (node: NodeId): Promise<void> => {
    notifying.add(node)
    try {
      await peers.request(node, { kind: 'bring', from: membership.number, files }, transferDeadlineMs)
      disk.write(markerPath(node), new Uint8Array(0))
    } catch (thrown) {
      logger.debug(
        { node, err: messageOf(thrown) },
        'A node has not fetched the blocks that this one had before it joined: retrying',
      )
    }
    notifying.delete(node)
  }

  const poll = (): void => {
    // Once all members can import blocks, no node needs a copy
    const nodes = allSupport(membership.table, 'blockImports') ? [] : currentNodes(membership.table)
    const nodesLackingBlocks = nodes.filter(({ number }) => !disk.exists(markerPath(number)))
    for (const { number } of nodesLackingBlocks)
      if (!notifying.has(number) && membership.isAlive(number)) void notify(number)
    if (nodesLackingBlocks.length > 0) return

    stop()
    disk.remove(directory)
    logger.info({}, 'The hive has copied the samples that this node had before it joined')
  }

  const stop = every(clock, slowRetryMs, poll)
  offerFiles(broughtTransferId, directory, files)
  poll()
  return stop
}

/**
 * Returns the handler of `bring` requests. It handles one request at a time, because a node repeats a request that has
 * timed out.
 */
export function broughtBlocksReceiver(
  fetcher: ReplicaFetcher,
  { disk, dataDirectory }: Pick<BroughtBlocksDependencies, 'disk' | 'dataDirectory'>,
): (files: readonly CopiedFile[], from: NodeId) => Promise<void> {
  const serial = new Serial()
  const hasBlockOf = ({ name }: CopiedFile): boolean => {
    // Names are blocks/‹ULID›/…
    const [, ulid] = name.split('/')
    return disk.exists(`${dataDirectory}/${ulid}`)
  }

  return (offered, from) =>
    serial.run(async () => {
      const directory = `${dataDirectory}/promhive/incoming/${broughtTransferId}-${from}`
      const files = offered.filter((file) => !hasBlockOf(file))
      // `copy` is the transfer's id
      await fetcher.fetchTransfer(from, { copy: broughtTransferId, files }, directory)
      fetcher.placeBlocks(directory)
      disk.remove(directory)
    })
}
