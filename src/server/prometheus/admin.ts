// Deletions, snapshots and backups: on this node, and on all nodes of a hive.
//
// The node that gets an API request sends an order to the others, and each node carries it out on its own data in
// `obey`.
//
// A snapshot has blocks and an origin: the storage's id, external labels and deletions. A restored storage needs the
// deletions because the bucket may still have the deleted samples. A backup is a temporary snapshot that a client
// downloads. It also has the state, which is everything besides blocks, such as silences, dashboards and incidents.
import { takeSlices } from '../../core/base/slices.ts'
import { makeForeign } from '../../storage/tsdb/block/foreign.ts'
import type { LogAppender } from '../../storage/shards/main/appender.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { operations, type SeriesHolders } from '../../storage/shards/shared/operations.ts'
import type { AdminOrder } from '../../../protocols/bus/peer-message.ts'
import { stateFolders, type BackupFile } from '../../../protocols/http/backup-responses.ts'
import type { AdminBackend } from '../../web/api/prometheus/admin-routes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { quote } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import type { Random } from '../../core/ports/random.ts'
import { BackupFiles } from '../../storage/data-directory/backup-files.ts'
import { copyIncidents, copyState } from '../storage/backup-state.ts'
import { awaitDeletions } from '../../storage/shards/main/pending-deletions.ts'
import { backupGaps } from '../../replication/maintenance/backup-gaps.ts'
import { StorageVerification } from '../../replication/repair/verification.ts'
import type { Verification, VerificationAction } from '../../../protocols/http/verification-responses.ts'
import type { ClusterTable } from '../../../protocols/bus/cluster-table.ts'
import type { PeerResponse } from '../../../protocols/bus/peer-responses.ts'
import { denseNotice, hasDenseBlocks, markDense } from '../../storage/data-directory/dense-mark.ts'
import type { ReplicaRepair } from '../../replication/repair/replica-repair.ts'
import { isGap, printLoss } from '../../storage/shards/shared/losses.ts'
import type { Deleting } from '../../storage/bucket/service/deleting.ts'
import { ulidFrom } from '../../storage/tsdb/block/ulid.ts'
import { originOf, usedBuckets } from '../../storage/data-directory/origin.ts'
import { writeOrigin } from '../../storage/shards/shared/origin-file.ts'

/**
 * Sends an order to the other nodes of a hive (src/replication/peers/admin-orders.ts). Rejects if any node fails,
 * including this one. Three orders tolerate failures: `verify`, `cleanTombstones` if another node is unavailable, and
 * `startBackup` if the remaining nodes have all shards.
 * @param onlyNode the name of the only recipient. Default: all other nodes.
 * @param localWork this node's execution of the same order.
 */
export type OrderOthers = <Order extends AdminOrder>(
  order: Order,
  onlyNode?: string,
  localWork?: Promise<unknown>,
) => Promise<Outcomes<Order>>
/** By node name. A node whose failure is tolerated has its error instead of a response. */
type Outcomes<Order extends AdminOrder> = ReadonlyMap<string, PeerResponse<Order> | Error>

type SnapshotOrder = Extract<AdminOrder, { kind: 'snapshot' | 'startBackup' }>

/** The name of this node in outcomes and in the parts of a backup. */
const thisNode = ''

export type AdminDependencies = Readonly<{
  /** `workers` reach only this node's shards. `holders` reach one replica of every shard, on any node. */
  workers: StorageWorkers
  holders: SeriesHolders
  appender: LogAppender
  disk: Disk
  clock: Clock
  random: Random
  dataDirectory: string
  /** Makes the receivers of all nodes release idle series, so that deleted ones stop counting against the limits. */
  onDeleted: () => void
  /** --alertmanager.storage.path; '' for the default. */
  alertmanagerDirectory: string
  /** Returns the groups of the embedded Pushgateway for a backup, if there are any to add. */
  pushedGroups?: (() => Promise<Uint8Array | undefined>) | undefined
  /** The table of the hive, from which a backup takes the machines of local targets. */
  hiveTable?: (() => ClusterTable) | undefined
  /** Whether this node has left its hive. Its state may be outdated then, so a backup leaves the state out. */
  isDrained?: (() => boolean) | undefined
  /** In a hive: resolves when this node's replicas have applied all acknowledged records. */
  catchUp?: (() => Promise<void>) | undefined
  /** The samples in an object storage bucket; null without a bucket. */
  history: Readonly<{ deleting: Deleting; repair: () => Promise<readonly string[]> }> | null
  /** Null on a node that is alone. */
  orderOthers: OrderOthers | null
  /** Only in a hive: repairs replicas, and tracks the import of foreign blocks. */
  repair?: ReplicaRepair | null | undefined
}>

export class Admin implements AdminBackend {
  readonly #deps: AdminDependencies
  readonly #orderOthers: OrderOthers
  readonly #backups: BackupFiles
  readonly #verification: StorageVerification
  /** Snapshots that are being written. They get their final names when they are complete. */
  readonly #unfinishedSnapshots = new Set<string>()

  constructor(deps: AdminDependencies) {
    this.#deps = deps
    // A single server has nobody to send to, but must still reject if its own execution fails
    this.#orderOthers =
      deps.orderOthers ?? ((_order, _onlyNode, localWork) => Promise.resolve(localWork).then(() => new Map()))
    this.#backups = new BackupFiles(deps)
    this.#verification = new StorageVerification(deps.workers, deps.repair ?? null, deps.history?.repair)
  }

  /** Deletes samples from the shards, from foreign blocks that await their import, and from the bucket. */
  async deleteSeries(selectors: readonly (readonly Matcher[])[], startMs: number, endMs: number): Promise<void> {
    const { appender, clock, random, onDeleted, history, repair } = this.#deps
    // Only in a hive. Names the foreign blocks that have arrived so far, by their keys (`imports`) and by a time
    // (`arrivedBeforeMs`). The deletion carries both fields, so that it spares blocks that arrive later
    const foreignBlocks = await repair?.imports.presentBlocks()

    const nowMs = Math.ceil(clock.nowMs())
    // In the bucket, a deletion applies to the blocks with this server's external labels (`owner`). With
    // --history.delete-other-servers, it applies to the blocks of all servers
    const bucketScope = history?.deleting.scope()
    const { newestMs = nowMs, ofAllServers = false, owner } = bucketScope ?? {}
    // A server that runs without its bucket for a while still has its samples there
    const bucket = bucketScope?.bucket ?? usedBuckets(this.#deps).last
    // The shards get the range as it was given. The bucket's range ends now or with the newest uploaded sample, so that
    // it hides no future samples
    const bucketRange = {
      startMs: Math.max(startMs, Number.MIN_SAFE_INTEGER),
      endMs: Math.min(endMs, Math.max(nowMs, newestMs)),
    }
    const deletions = selectors.map((matchers) => {
      const bucketRequest = {
        id: ulidFrom(nowMs, random.bytes(16).join()),
        ...bucketRange,
        ofAllServers,
        bucket,
        ...(owner && { owner }),
      }
      return { matchers, startMs, endMs, ...foreignBlocks, request: bucketRequest }
    })

    // A deletion is pending if some shard has not confirmed it yet
    let isPending = false
    for (const deletion of deletions) {
      const { pending } = await appender.appendDeletion(deletion)
      if (pending) isPending = true
      onDeleted()
    }

    // A node may have foreign blocks although it reads no shard's log. So the deletions, which are durable by now,
    // also go directly to all live nodes, whose backups then include them at once
    if (foreignBlocks !== undefined && foreignBlocks.imports.length > 0) await repair!.imports.announce(deletions)
    await history?.deleting.publish(deletions)
    if (isPending) await awaitDeletions(appender, clock).then(onDeleted)
  }

  /** Returns a warning for each node that was unavailable. */
  async cleanTombstones(): Promise<readonly string[]> {
    const outcomes = await this.#runOnAllNodes({ kind: 'cleanTombstones' })
    return failedNodes(outcomes).map(
      ({ node, why }) =>
        `deleted samples may still be on the disk of ${node}, so repeat the request when it is back: ${why}`,
    )
  }

  async snapshot(skipHead: boolean): ReturnType<AdminBackend['snapshot']> {
    const name = this.#newName()
    const storageOrigin = await originOf(this.#deps, this.#deps.holders)
    // Scripts expect only blocks in a snapshot, as with Prometheus, so an origin that has only an id is not written
    const hasOnlyId = storageOrigin?.labels.length === 0 && storageOrigin.deletions.length === 0
    const origin = hasOnlyId ? null : storageOrigin

    const outcomes = await this.#runOnAllNodes({ kind: 'snapshot', name, skipHead, origin })
    const warnings = [...outcomes].flatMap(([node, outcome]) => {
      if (outcome instanceof Error) throw outcome
      return outcome.map((warning) => (node === thisNode ? warning : `${node}: ${warning}`))
    })
    return { name, warnings }
  }

  /**
   * @param allowsGaps whether the client checks `gaps`, which describe samples that are unavailable now. Older clients
   * assume that every backup is complete.
   */
  async startBackup(allowsGaps: boolean): ReturnType<AdminBackend['startBackup']> {
    const name = this.#newName()
    const origin = await originOf(this.#deps, this.#deps.holders)
    const gaps = this.#deps.orderOthers === null ? undefined : await backupGaps(this.#deps.holders)
    const isIncomplete = gaps?.isComplete === false
    if (isIncomplete && !allowsGaps)
      throw new PromhiveError('UNAVAILABLE', `cannot create a complete backup: ${gaps.warnings.join('; ')}`)

    try {
      const outcomes = await this.#runOnAllNodes({
        kind: 'startBackup',
        name,
        isIncomplete,
        withState: true,
        stateFolders,
        origin,
      })
      const parts = [...outcomes].flatMap(([node, outcome]) => {
        if (outcome instanceof Error) return []
        if (!Array.isArray(outcome))
          throw new PromhiveError('UNAVAILABLE', `cannot start a backup: ${node} runs a version before 0.2.0`)
        return [{ node, files: [], ...Object.groupBy(outcome, backupListName) }]
      })
      return { name, parts, gaps, skipped: failedNodes(outcomes) }
    } catch (thrown) {
      await this.endBackup(name).catch(() => {})
      throw thrown
    }
  }

  async readBackup(name: string, node: string, path: string, position: number): Promise<Uint8Array> {
    if (node === thisNode) return this.#backups.read(name, path, position)

    const outcomes = await this.#orderOthers({ kind: 'readBackup', name, path, position }, node)
    const piece = outcomes.get(node)
    if (!(piece instanceof Uint8Array)) throw new PromhiveError('NOT_FOUND', `there is no other node ${quote(node)}`)
    return piece
  }

  async endBackup(name: string): Promise<void> {
    await this.#runOnAllNodes({ kind: 'endBackup', name })
  }

  async verify(action: VerificationAction): Promise<Verification> {
    return Array.from(await this.#runOnAllNodes({ kind: 'verify', action }), ([node, response]) => {
      if (!(response instanceof Error)) return { node, ...response }
      return { node, isRunning: false, error: response.message, found: 0, accepted: [], losses: [] }
    })
  }

  /** Carries out an order on this node's own data. */
  obey<Order extends AdminOrder>(order: Order): Promise<PeerResponse<Order>>
  async obey(order: AdminOrder): Promise<PeerResponse<AdminOrder>> {
    switch (order.kind) {
      case 'cleanTombstones':
        await this.#deps.workers.requestAll(operations.cleanTombstones, null)
        return null
      case 'verify':
        return this.#verification.handle(order.action)
      case 'snapshot':
        return (await this.#writeSnapshot(order)).warnings
      case 'startBackup':
        // Only shard leaders apply records at once. Other replicas catch up, in case the leader's part of the backup
        // fails
        await this.#deps.catchUp?.().catch((thrown: unknown) => {
          if (order.isIncomplete !== true) throw thrown
        })
        return this.#backups.add(order.name, (await this.#writeSnapshot(order)).directory)
      case 'readBackup':
        return this.#backups.read(order.name, order.path, order.position)
      case 'endBackup':
        this.#backups.remove(order.name)
        return null
    }
  }

  /** Runs an order on all nodes. */
  async #runOnAllNodes<Order extends AdminOrder>(order: Order): Promise<Outcomes<Order>> {
    const localWork = this.obey(order)
    const allOtherNodes = undefined
    const remoteWork = this.#orderOthers(order, allOtherNodes, localWork)
    // After a failure, the caller can clean up only when all work has ended
    await Promise.allSettled([localWork, remoteWork])

    const localOutcome = await localWork.catch((thrown: unknown) => thrown as Error)
    // This throws any failure that is not tolerated, even a local one
    const remoteOutcomes = await remoteWork
    return new Map([[thisNode, localOutcome], ...remoteOutcomes])
  }

  /** A name such as `20240131T120000Z-0123456789abcdef`. */
  #newName(): string {
    const { clock, random } = this.#deps
    const time = new Date(clock.nowMs()).toISOString().replace(/[-:]|\.\d+/g, '')
    return `${time}-${Buffer.from(random.bytes(8)).toString('hex')}`
  }

  /**
   * A backup must be complete. A snapshot only reports its losses, because it is the way to save what is left on a
   * failing disk.
   */
  async #writeSnapshot(order: SnapshotOrder): Promise<Readonly<{ directory: string; warnings: readonly string[] }>> {
    const { name } = order
    const isBackup = order.kind === 'startBackup'
    const { disk, dataDirectory, appender, workers } = this.#deps
    const snapshots = `${dataDirectory}/snapshots`
    if (disk.exists(`${snapshots}/${name}`))
      throw new PromhiveError('INTERNAL', `cannot create snapshot ${name}: it exists`)
    makeDurableDirectory(disk, snapshots)

    // Removes unfinished snapshots of servers that were killed
    for (const entry of disk.list(snapshots))
      if (entry.endsWith('.tmp') && !this.#unfinishedSnapshots.has(entry)) disk.remove(`${snapshots}/${entry}`)

    const temporaryName = `${name}.tmp`
    const temporaryPath = `${snapshots}/${temporaryName}`
    this.#unfinishedSnapshots.add(temporaryName)
    try {
      makeDurableDirectory(disk, temporaryPath)
      // Waits until the samples that this node has accepted are in the log
      await appender.drain()
      const skipsHead = !isBackup && order.skipHead
      // Collects the losses that exist at any time while the blocks are written
      const [, lossesSeen] = await workers.losses.during(() => workers.snapshotTo(temporaryPath, skipsHead))

      const snapshotLosses = lossesSeen.filter((loss) => {
        // Records that a replica has missed do not fail a backup. `startBackup` reports them if all replicas lack them
        if (isBackup && isGap(loss)) return false

        // A loss is covered if a foreign block on this node has its samples, which the snapshot then includes
        if (!loss.isCovered) return true

        // If the loss has ended meanwhile, the block was imported during the snapshot, which may have missed its
        // samples
        return !workers.losses.all.some(({ shard, id }) => shard === loss.shard && id === loss.id)
      })
      const lossMessages = [...new Set(snapshotLosses.map(printLoss))]
      if (isBackup && lossMessages.length > 0)
        throw new PromhiveError('UNAVAILABLE', `${lossMessages[0]}. Run promhive cluster verify, and try again`)

      // The blocks are made foreign, because the server or hive that reads them may have another number of shards
      if (isBackup || this.#deps.orderOthers !== null)
        await takeSlices(makeForeign(disk, temporaryPath, dataDirectory), this.#deps.clock)

      if (isBackup && order.withState === true && this.#deps.isDrained?.() !== true) {
        const pushedGroups = await this.#deps.pushedGroups?.()
        const folders = order.stateFolders ?? stateFolders
        copyState({ ...this.#deps, pushedGroups }, temporaryPath, folders)
        await takeSlices(copyIncidents(this.#deps, temporaryPath, folders), this.#deps.clock)
      }

      // A snapshot with dense blocks, which Prometheus cannot read, is marked. For a backup, the client does that once
      // it has the parts of all nodes
      const needsMark = !isBackup && hasDenseBlocks(disk, temporaryPath)
      if (needsMark) markDense(disk, temporaryPath)

      if (order.origin) writeOrigin(disk, temporaryPath, order.origin)
      disk.rename(temporaryPath, `${snapshots}/${name}`)
      disk.syncDirectory(snapshots)
      const warnings = needsMark ? [...lossMessages, denseNotice('SNAPSHOT')] : lossMessages
      return { directory: `${snapshots}/${name}`, warnings }
    } catch (thrown) {
      disk.remove(temporaryPath)
      throw thrown
    } finally {
      this.#unfinishedSnapshots.delete(temporaryName)
    }
  }
}

function failedNodes(outcomes: ReadonlyMap<string, unknown>): { node: string; why: string }[] {
  return [...outcomes].flatMap(([node, outcome]) => (outcome instanceof Error ? [{ node, why: outcome.message }] : []))
}

/** A node's part of a backup lists its files in two fields: `state`, and `files` for all others. */
function backupListName({ path }: BackupFile): 'state' | 'files' {
  const [topFolder] = path.split('/')
  return stateFolders.includes(topFolder!) ? 'state' : 'files'
}
