// Deletions, snapshots and backups: on this node, and on all nodes of a hive.
//
// The node that gets an API request sends an order to the others, and each node carries it out on its own data in
// `obey`. A loss is a time range in which a replica may lack samples. A foreign block has series of all shards, and
// replicas import their part of it.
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
import { olderStateFolders, stateFolders, type BackupFile } from '../../../protocols/http/backup-responses.ts'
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
 * Sends an order to the other nodes of a hive, or `only` to the one with that name
 * (src/replication/peers/admin-orders.ts). Rejects if any node fails, including this one, whose execution of the order
 * is `own`. Three orders tolerate failures: `verify`, `cleanTombstones` if another node is unavailable, and
 * `startBackup` if the remaining nodes have all shards.
 */
export type OrderOthers = <Order extends AdminOrder>(
  order: Order,
  only?: string,
  own?: Promise<unknown>,
) => Promise<Outcomes<Order>>
/** By node name. A node whose failure is tolerated has its error instead of a response. */
type Outcomes<Order extends AdminOrder> = ReadonlyMap<string, PeerResponse<Order> | Error>

type SnapshotOrder = Extract<AdminOrder, { kind: 'snapshot' | 'startBackup' }>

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
  /** Whether this node has left its hive. Its state may be outdated then, so a backup has only that of the members. */
  isDrained?: (() => boolean) | undefined
  /** In a hive: resolves when this node's replicas have applied all acknowledged records. */
  catchUp?: (() => Promise<void>) | undefined
  /** Null without a bucket. */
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
  readonly #unfinished = new Set<string>()

  constructor(deps: AdminDependencies) {
    this.#deps = deps
    // A single server has nobody to send to, but must still reject if its own execution fails
    this.#orderOthers = deps.orderOthers ?? ((_order, _only, own) => Promise.resolve(own).then(() => new Map()))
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
    // The shards get the range as it was given. The bucket gets `request`, whose range ends now or with the newest
    // uploaded sample, so that it hides no future samples. It applies to the blocks with this server's external labels
    // (`owner`), or with --history.delete-other-servers to those of all servers
    const scope = history?.deleting.scope()
    const { newestMs = nowMs, ofAllServers = false, owner } = scope ?? {}
    // A server that runs without its bucket for a while still has its samples there
    const bucket = scope?.bucket ?? usedBuckets(this.#deps).last
    const bucketRange = {
      startMs: Math.max(startMs, Number.MIN_SAFE_INTEGER),
      endMs: Math.min(endMs, Math.max(nowMs, newestMs)),
    }
    const deletions = selectors.map((matchers) => {
      const request = {
        id: ulidFrom(nowMs, random.bytes(16).join()),
        ...bucketRange,
        ofAllServers,
        bucket,
        ...(owner && { owner }),
      }
      return { matchers, startMs, endMs, ...foreignBlocks, request }
    })

    // A deletion is pending if some shard has not confirmed it yet
    let isPending = false
    for (const deletion of deletions) {
      if ((await appender.appendDeletion(deletion)).pending) isPending = true
      onDeleted()
    }

    // A node may have foreign blocks but follow no log. So the deletions, which are durable by now, also go directly to
    // all live nodes, whose backups then include them at once
    if (foreignBlocks !== undefined && foreignBlocks.imports.length > 0) await repair!.imports.announce(deletions)
    await history?.deleting.publish(deletions)
    if (isPending) await awaitDeletions(appender, clock).then(onDeleted)
  }

  async cleanTombstones(): Promise<readonly string[]> {
    const outcomes = await this.#everywhere({ kind: 'cleanTombstones' })
    return [...outcomes].flatMap(([node, outcome]) =>
      outcome instanceof Error
        ? [
            `deleted samples may still be on the disk of ${node}, so repeat the request when it is back: ${outcome.message}`,
          ]
        : [],
    )
  }

  async snapshot(skipHead: boolean): ReturnType<AdminBackend['snapshot']> {
    const name = this.#newName()
    const found = await originOf(this.#deps, this.#deps.holders)
    // Scripts expect only blocks in a snapshot, as with Prometheus, so an origin that has only an id is not written
    const origin = found !== null && found.labels.length + found.deletions.length > 0 ? found : null
    const responses = await this.#everywhere({ kind: 'snapshot', name, skipHead, origin })
    const warnings = [...responses].flatMap(([node, texts]) => {
      if (texts instanceof Error) throw texts
      return texts.map((text) => (node && `${node}: `) + text)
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
      const responses = [
        ...(await this.#everywhere({ kind: 'startBackup', name, isIncomplete, withState: true, stateFolders, origin })),
      ]
      const parts = responses.flatMap(([node, all]) => {
        if (all instanceof Error) return []
        if (!Array.isArray(all))
          throw new PromhiveError('UNAVAILABLE', `cannot start a backup: ${node} runs a version before 0.2.0`)
        const kindOf = ({ path }: BackupFile) => (stateFolders.includes(path.split('/')[0]!) ? 'state' : 'files')
        return [{ node, files: [], ...Object.groupBy(all, kindOf) }]
      })
      return {
        name,
        parts,
        gaps,
        skipped: responses.flatMap(([node, error]) => (error instanceof Error ? [{ node, why: error.message }] : [])),
      }
    } catch (thrown) {
      await this.endBackup(name).catch(() => {})
      throw thrown
    }
  }

  async readBackup(name: string, node: string, path: string, position: number): Promise<Uint8Array> {
    // The empty name stands for this node
    if (node === '') return this.#backups.read(name, path, position)
    const piece = (await this.#orderOthers({ kind: 'readBackup', name, path, position }, node)).get(node)
    if (!(piece instanceof Uint8Array)) throw new PromhiveError('NOT_FOUND', `there is no other node ${quote(node)}`)
    return piece
  }

  async endBackup(name: string): Promise<void> {
    await this.#everywhere({ kind: 'endBackup', name })
  }

  async verify(action: VerificationAction): Promise<Verification> {
    return Array.from(await this.#everywhere({ kind: 'verify', action }), ([node, response]) => {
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

  /** Runs an order on all nodes. This node has the name '' in the result. */
  async #everywhere<Order extends AdminOrder>(order: Order): Promise<Outcomes<Order>> {
    const own = this.obey(order)
    const others = this.#orderOthers(order, undefined, own)
    // After a failure, the caller can clean up only when all work has ended
    await Promise.allSettled([own, others])
    // `others` rejects with any failure that is not tolerated, even that of `own`. So only tolerated errors are
    // returned
    return new Map([['', await own.catch((thrown: unknown) => thrown as Error)], ...(await others)])
  }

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
    for (const left of disk.list(snapshots))
      if (left.endsWith('.tmp') && !this.#unfinished.has(left)) disk.remove(`${snapshots}/${left}`)

    const temporary = `${name}.tmp`
    const temporaryPath = `${snapshots}/${temporary}`
    this.#unfinished.add(temporary)
    try {
      makeDurableDirectory(disk, temporaryPath)
      // Waits until the samples that this node has accepted are in the log
      await appender.drain()
      // Collects the losses that exist at any time while the blocks are written
      const [, lossesSeen] = await workers.losses.during(() =>
        workers.snapshotTo(temporaryPath, !isBackup && order.skipHead),
      )

      const lacking = lossesSeen.filter((loss) => {
        // `backupGaps` reports a gap in a replica's records, unless another replica has them
        if (isBackup && isGap(loss)) return false

        // A loss is covered if a foreign block on this node has its samples, which the snapshot then includes
        if (!loss.isCovered) return true

        // If the loss has ended meanwhile, the block was imported during the snapshot, which may have missed its
        // samples
        return !workers.losses.all.some(({ shard, id }) => shard === loss.shard && id === loss.id)
      })
      const losses = [...new Set(lacking.map(printLoss))]
      if (isBackup && losses.length > 0)
        throw new PromhiveError('UNAVAILABLE', `${losses[0]}. Run promhive cluster verify, and try again`)

      // The blocks are made foreign, because the server or hive that reads them may have another number of shards
      if (isBackup || this.#deps.orderOthers !== null)
        await takeSlices(makeForeign(disk, temporaryPath, dataDirectory), this.#deps.clock)

      if (isBackup && order.withState === true && this.#deps.isDrained?.() !== true) {
        const pushedGroups = await this.#deps.pushedGroups?.()
        const folders = order.stateFolders ?? olderStateFolders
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
      return { directory: `${snapshots}/${name}`, warnings: needsMark ? [...losses, denseNotice('SNAPSHOT')] : losses }
    } catch (thrown) {
      disk.remove(temporaryPath)
      throw thrown
    } finally {
      this.#unfinished.delete(temporary)
    }
  }
}
