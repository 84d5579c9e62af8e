// Handles HTTP requests from other nodes (protocols/bus/peer-message.ts). Most are passed on to other parts of the
// node. A request for files is served here: the files are written or linked, and offered as a transfer, which the other
// node then downloads (outgoing-transfers.ts).
//
// Some names on the wire differ: `ask` runs a storage operation, `early` brings hinted records, `look` requests this
// node's view of shards, and the field `copy` is a transfer's id. `total` is the number of shards that the requesting
// node knows, and `isPatient` marks a query's last attempt.
import type { Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Random } from '../../core/ports/random.ts'
import type {
  AdminOrder,
  ExtractResponse,
  FileTransfer,
  OperationRequest,
  PeerRequest,
  PushgatewayRequest,
  ShardTransfer,
  WindowRequest,
} from '../../../protocols/bus/peer-message.ts'
import { operations, type Operation } from '../../storage/shards/shared/operations.ts'
import type { LogAppender } from '../../storage/shards/main/appender.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import type { Availability } from '../maintenance/availability.ts'
import { addHints } from '../spooling/hint-sender.ts'
import { transferredFiles } from '../replicas/replica-fetcher.ts'
import { unappliedPartOf } from '../reading/unapplied-records.ts'
import type { OwnReplicas } from '../reading/replica-responder.ts'
import { questionOf } from '../reading/shard-isolation.ts'
import type { ShardReplicas } from '../replicas/shard-replicas.ts'
import { copiedBytes } from '../../core/base/query-memory/estimate.ts'
import { priorities } from '../../core/base/query-memory/pool.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import { repairOperations } from '../../storage/shards/shared/repair-operations.ts'
import type { ExtractRequest, ImportState, TimeSpan } from '../../../protocols/bus/repair-messages.ts'
import { modulusOf } from '../../../protocols/bus/shard-numbers.ts'
import { foreignBlocksWorker } from '../../storage/shards/shared/worker-protocol.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { totalOf } from '../../../protocols/bus/cluster-table.ts'
import type { Base, PeerResponse } from '../../../protocols/bus/peer-responses.ts'
import { readAtLogEnd } from './operation-request.ts'
import { OutgoingTransfers } from './outgoing-transfers.ts'

export type PeerResponderDependencies = Readonly<{
  workers: StorageWorkers
  /** `hidden` lists this node's unfinished appends, which the queries of other nodes must not see either. */
  appender: Pick<LogAppender, 'hidden'>
  replicas: Pick<ShardReplicas, 'matchesTable'>
  /** Reads this node's replicas, once they have applied their logs up to a request's `offsets`. */
  own: OwnReplicas
  membership: Membership
  availability: Pick<Availability, 'reach'>
  /** Takes note of another node's foreign blocks (blocks with series of all shards), and returns this node's state. */
  exchangeImports: (from: number, state: ImportState) => Promise<ImportState>
  disk: Disk
  clock: Clock
  random: Random
  dataDirectory: string
  /** Runs a hive-wide admin command on this node. */
  obey: (order: AdminOrder) => Promise<PeerResponse<AdminOrder>>
  pushgateway: (request: PushgatewayRequest) => Promise<PeerResponse<PushgatewayRequest>>
  /**
   * For remote write on another node: this node's newest base (the labels of all series refs at an offset of the log)
   * below `before`; null if it has none.
   */
  baseOf: (shard: ShardId, before: Offset) => Base | null
  /**
   * For remote write on another node: the encoded positions up to which a shard was sent; null if they are unknown
   * here.
   */
  sentOf: (shard: ShardId) => Uint8Array | null
  /** Number of spooled records that NATS has yet to accept. */
  recordsSpooled: () => number
}>

/** The other kinds are handled elsewhere; gossip, for example, must work before the storage is open. */
type StorageRequest = Exclude<PeerRequest, { kind: 'gossip' | 'rules' | 'incidents' | 'write' | 'deltas' | 'unstored' }>

/** Operations that other nodes may request. */
export const peerOperations = new Map<string, Operation<unknown, unknown>>(
  [
    operations.runLeaves,
    operations.labelNames,
    operations.labelValues,
    operations.series,
    operations.latest,
    operations.federate,
    operations.lastFloats,
    operations.samples,
    operations.chunks,
    operations.exemplars,
    operations.status,
    operations.cardinality,
    operations.blocks,
    operations.lacking,
    operations.cleanTombstones,
    operations.scopedCardinality,
    operations.queriedMetrics,
    repairOperations.summary,
    repairOperations.countSamples,
  ].map((operation) => [operation.name, operation as Operation<unknown, unknown>]),
)
/**
 * How long an operation waits for memory before it fails. The requesting node then frees the query's memory and
 * restarts it (peers.ts).
 */
const memoryWaitMs = 15_000
/**
 * The memory of a response above this size stays reserved until it is sent. Smaller responses leave the process at
 * once.
 */
const largeResponseBytes = 1 << 20
/** Memory is reserved for the responses, for their encoded message, and for the buffers that the encoder outgrows. */
const responseCopies = 3

export class PeerResponder {
  readonly #deps: PeerResponderDependencies
  readonly #replicaReader: OwnReplicas
  readonly #transfers: OutgoingTransfers
  readonly #startMs: number

  constructor(deps: PeerResponderDependencies) {
    this.#deps = deps
    this.#replicaReader = deps.own
    this.#startMs = deps.clock.monotonicMs()
    this.#transfers = new OutgoingTransfers(deps)
  }

  stop(): void {
    this.#transfers.stop()
  }

  /** @param finished fires when the response has been sent, or the requesting node has disconnected. */
  respond<Request extends StorageRequest>(request: Request, finished: Cancellation): Promise<PeerResponse<Request>>
  async respond(request: StorageRequest, finished: Cancellation): Promise<PeerResponse<StorageRequest>> {
    switch (request.kind) {
      case 'ask':
        return this.#runOperation(request, finished)
      case 'early':
        return addHints(this.#deps.workers, request)
      case 'cleanTombstones':
      case 'verify':
      case 'snapshot':
      case 'startBackup':
      case 'readBackup':
      case 'endBackup':
        return this.#deps.obey(request)
      case 'pushgateway':
        return this.#deps.pushgateway(request)
      case 'copy':
        return this.#transferShard(request.shard)
      case 'extract':
        return this.extract(request)
      case 'imports':
        return this.#deps.exchangeImports(request.from, request.state)
      case 'scrub':
        return this.#deps.workers.requestOwner(request.shard, repairOperations.scrub, { shard: request.shard })
      case 'window':
        return this.window(request)
      case 'read':
        return this.#transfers.read(request)
      case 'release':
        this.#transfers.release(request.copy)
        return null
      case 'base':
        return this.#deps.baseOf(request.shard, request.before)
      case 'sent':
        return this.#deps.sentOf(request.shard)
      case 'ping':
        // The uptime reveals a restart
        return this.#deps.clock.monotonicMs() - this.#startMs
      case 'reach':
        return this.#deps.availability.reach(request.node)
      // The response lists the unfinished appends. It also says whether this node has many spooled records, and names
      // the newest records that it has acknowledged to clients but replicas may lack
      case 'appends':
        return {
          ...this.#deps.appender.hidden(),
          ...(this.#replicaReader.hasBacklog && { hasBacklog: true }),
          ...unappliedPartOf(this.#deps.membership),
        }
      case 'look':
        return this.#replicaReader.view(request.shards, request.revision)
    }
  }

  /**
   * Runs an operation within this node's query memory. `signal` must also fire once the response is sent, to release
   * that memory.
   */
  #runOperation(request: OperationRequest, signal: Cancellation): Promise<unknown[]> {
    const { workers, clock } = this.#deps
    const operation = peerOperations.get(request.operation)
    if (operation === undefined)
      throw new PromhiveError('BAD_REQUEST', `this node does not support the operation ${request.operation}`)

    const { isOfRule, arrivedMs } = request.query ?? { isOfRule: false, arrivedMs: clock.nowMs() }
    const priority = isOfRule ? priorities.rule : priorities.client
    const demand = {
      priority,
      arrivedElsewhereMs: arrivedMs,
      signal,
      timeoutMs: memoryWaitMs,
      advice: 'select fewer series, use a larger step or a shorter range',
    }
    const options = { ...request, isLastAttempt: request.isPatient }

    return workers.queryMemory.run(demand, async (reservation) => {
      // `handOver` releases the workers' memory once they have responded. Their responses are reserved below.
      const responses = await reservation.handOver(() =>
        this.#replicaReader.request(operation, questionOf(request), options, reservation),
      )

      const bytes = copiedBytes(responses)
      reservation.reserve(responseCopies * bytes)
      if (bytes > largeResponseBytes && !signal.aborted)
        signal.addEventListener('abort', reservation.keepForResponse().release, { once: true })
      // If asked, append how long the workers have worked, which counts towards the costs of the query
      return request.reportsWork === true ? [...responses, reservation.workMs] : responses
    })
  }

  /**
   * Offers a replica's files to a node that builds its own replica. That node checks that the files and the log
   * together reach the offset `until`.
   */
  async #transferShard(shard: ShardId): Promise<ShardTransfer> {
    const { workers, replicas } = this.#deps
    if (!replicas.matchesTable(shard))
      throw new PromhiveError('UNAVAILABLE', `cannot copy shard ${shard}: this node has no current replica`, { shard })

    // The last offset that the replica has received
    const until = workers.receivedTo(shard)
    const transfer = await this.#transfers.create((directory) =>
      workers.requestOwner(shard, operations.linkShard, { shard, directory }),
    )
    return { ...transfer, until }
  }

  /**
   * Writes the samples of some shards in a time window as blocks, and offers the blocks as a transfer to the node that
   * uploads to the bucket. Fails while this node has spooled records, because the window might lack their samples.
   */
  window({ shards, total, startMs, endMs }: WindowRequest): Promise<FileTransfer> {
    const { disk, recordsSpooled } = this.#deps
    if (recordsSpooled() > 0)
      throw new PromhiveError(
        'UNAVAILABLE',
        `${recordsSpooled()} records are still spooled on this node, and wait for NATS`,
      )
    // An empty transfer gets no directory and no id, because the disk may be full
    if (shards.length === 0) return Promise.resolve({ copy: '', files: [] })

    return this.#transfers.create(async (directory) => {
      const options = readAtLogEnd(shards, total)
      await this.#replicaReader.request(operations.writeWindow, { directory, startMs, endMs }, options)
      return transferredFiles(disk, directory)
    })
  }

  /**
   * Writes a shard's samples in a range as a block, and offers it as a transfer to a replica that lacks the samples.
   * If the request has the key of a foreign block, the samples come from that block instead. In the response, `lacking`
   * has the ranges that this node lacks too.
   */
  async extract({ shard, total, offset, span, key: foreignKey }: ExtractRequest): Promise<ExtractResponse> {
    const { workers, disk } = this.#deps
    let lacking: readonly TimeSpan[] = []
    const transfer = await this.#transfers.create(async (directory) => {
      // A series belongs to the shard if its hash modulo `modulus` is the shard's number
      const extraction = { shard, modulus: modulusOf(shard, total), span, directory }
      if (foreignKey === undefined) {
        const options = { ...readAtLogEnd([shard], total), offsets: [offset] }
        const responses = await this.#replicaReader.request(repairOperations.extract, extraction, options)
        // If no worker has returned a result, the whole range is lacking
        lacking = responses.find((response) => response !== null) ?? [span]
      } else {
        // A foreign block gets its deletions from the log of any replica on this node.
        await this.#catchUpOneReplica()
        lacking = await workers.request(foreignBlocksWorker, repairOperations.extractForeign, {
          ...extraction,
          key: foreignKey,
        })
      }
      return transferredFiles(disk, directory)
    })
    return { ...transfer, lacking }
  }

  /** Every operation makes its replicas catch up, so this runs a cheap one, whose result does not matter. */
  #catchUpOneReplica(): Promise<unknown> {
    const { table, number } = this.#deps.membership
    // `ready` lists the nodes with in-sync replicas of a shard
    const inSyncShards = [...table.rows.keys()].filter((shard) => table.rows[shard]!.ready.includes(number))
    const options = readAtLogEnd(inSyncShards.slice(0, 1), totalOf(table))
    return this.#replicaReader.request(operations.lacking, null, options)
  }

  /** Moves the files of a transfer that this node has requested from itself to `directory`. */
  take(transferId: string, directory: string): void {
    this.#transfers.moveTo(transferId, directory)
  }
}
