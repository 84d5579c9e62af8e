// Remote write on a node of a hive. It runs one ShardSender per shard, which sends while this node leads the shard and
// otherwise stands by. The senders are polled every second and on membership changes, so that they notice when to take
// over or hand over.
//
// Remote write 1.0 sends metric metadata in requests of its own, which belong to no shard. For such requests, each node
// runs one more RemoteWrite, which has no log and sends only the metadata of the node's own targets.
//
// A base maps series refs to labels at one offset of a log. A sender needs one to start reading there, so each node
// stores bases on its disk (`#basesFile`) while it has endpoints.
//
// An endpoint's position says how far a log was sent to it. `sent(shard)` is the value in NATS with the positions of
// all endpoints, and with their `owner`: the node that sends.
import { messageOf } from '../../core/base/errors.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import type { Labels } from '../../core/model/labels.ts'
import { every, within } from '../../core/ports/clock.ts'
import type { SentMetadata } from '../../../protocols/remote/write-encode.ts'
import type { Base } from '../../../protocols/bus/peer-responses.ts'
import { RemoteWrite, type RetainedLog, type RemoteWriteDependencies } from '../../storage/remote-write/manager.ts'
import { RemoteWriteMetrics } from '../../storage/remote-write/metrics.ts'
import { PositionsFile, type PositionStore } from '../../storage/remote-write/positions-file.ts'
import { reportRemoved } from '../../storage/remote-write/removed-sections.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { encodeSent, noOwner, readSent } from './sent-positions.ts'
import { ShardSender, type SenderConfig, type ShardSenderDependencies } from './shard-sender.ts'
import { UnsentMarks } from './unsent-marks.ts'
import { sharedRequest } from '../reading/shared-request.ts'
import { pollEveryMs, requestDeadlineMs } from '../../../actors/membership/timers.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'

export type HiveRemoteWriteDependencies = Omit<
  ShardSenderDependencies,
  'shard' | 'shards' | 'value' | 'marks' | 'file' | 'remoteWrite'
> &
  Readonly<{
    remoteWrite: Omit<RemoteWriteDependencies, 'log' | 'announced' | 'decisions' | 'positions' | 'bounds'>
    /** Metadata of the targets of all nodes. */
    allMetadata: () => Promise<readonly SentMetadata[]>
  }>

/** The least time between two requests for the metadata of all nodes. */
const metadataGapMs = 1_000

export class HiveRemoteWrite {
  readonly #deps: HiveRemoteWriteDependencies
  readonly #metrics: RemoteWriteMetrics
  readonly #basesFile: PositionsFile
  /** How far the senders of all shards have got, so that they keep pace with each other. */
  readonly #marks: UnsentMarks
  /** Sends the metadata of this node's targets, and no samples. */
  readonly #metadataSender: RemoteWrite
  #senders: ShardSender[] = []
  /** The configuration for senders that `#poll` adds; null while the senders are stopped. */
  #config: SenderConfig | null = null
  /** Fetches the metadata of all nodes. The shards' senders share one request, instead of each querying every node. */
  readonly #allMetadata: () => Promise<readonly SentMetadata[]>
  /**
   * Whether the configuration is known to have no endpoints. False before the first `apply`, so that `onNewLog`
   * already stores bases.
   */
  #hasNoEndpoints = false
  #stopPolling: readonly (() => void)[] = []

  constructor(deps: HiveRemoteWriteDependencies) {
    this.#deps = deps
    const { disk, dataDirectory, clock, logger, metrics } = deps.remoteWrite
    this.#allMetadata = sharedRequest(clock, metadataGapMs, deps.allMetadata)
    this.#metrics = metrics instanceof RemoteWriteMetrics ? metrics : new RemoteWriteMetrics(metrics)
    this.#basesFile = new PositionsFile(disk, dataDirectory, logger)
    this.#marks = new UnsentMarks(clock, deps.membership, deps.sent)
    const noShard = (): Promise<never> => Promise.reject(new Error('BUG: there is no shard'))
    this.#metadataSender = new RemoteWrite({
      ...deps.remoteWrite,
      metrics: this.#metrics,
      log: noLog,
      positions: noPositions,
      announced: noShard,
      decisions: noShard,
    })
  }

  /**
   * Applies the `remote_write` configuration. Without endpoints, it stops the senders and stops retaining the logs for
   * them.
   */
  async apply(options: readonly RemoteWriteOptions[], externalLabels: Labels): Promise<void> {
    const { hiveLog, membership } = this.#deps
    const { table } = membership
    // The metadata sender goes first, so that unusable credentials reject the configuration before any shard's sender
    // has changed.
    await this.#metadataSender.apply(options, externalLabels)

    const config = { options: options.map((endpoint) => shareOfOneShard(endpoint, table.rows.length)), externalLabels }
    // A poll during the wait below may add a sender, which must get the new configuration too
    if (this.#config !== null) this.#config = config
    await Promise.all(this.#senders.map((sender) => sender.apply(config)))
    this.#hasNoEndpoints = options.length === 0

    const hasSenders = this.#senders.length > 0
    if (options.length > 0) {
      if (!hasSenders) await this.#startSenders(config)
      return
    }

    // All endpoints are removed, so the operator must learn of samples that were never sent. Running senders have just
    // reported theirs. After a restart no sender is running, and only stored bases show that this node used to send.
    if (!hasSenders)
      for (const shard of table.rows.keys())
        if (this.#basesFile.bases(shard).length > 0) void this.#reportRemoved(shard)
    await this.#stopSenders()
    hiveLog.setRemoteWrite(false)
    this.#basesFile.clear()
  }

  /** Reports the unsent samples of a shard, unless another node still sends them. Never rejects. */
  async #reportRemoved(shard: ShardId): Promise<void> {
    const { membership, sent, log, remoteWrite } = this.#deps
    try {
      const stored = await readSent(sent(shard))
      if (stored === null) return
      const { owner } = stored
      const isSentByOther = owner !== noOwner && owner !== membership.number && membership.isAlive(owner)
      if (isSentByOther) return

      await log.refresh(shard)
      for (const [key, progress] of stored.endpoints)
        reportRemoved(key, progress, [log.end(shard)], this.#metrics, remoteWrite.logger, shard)
    } catch (thrown) {
      remoteWrite.logger.warn(
        { shard, err: messageOf(thrown) },
        'remote_write was removed from the configuration, and it is unknown whether all samples were sent',
      )
    }
  }

  /**
   * Starts the senders and waits up to `requestDeadlineMs` for their first poll. A new endpoint begins at the end that
   * each log has at that poll, so without the wait the endpoint could miss samples that are appended right after
   * `apply`.
   */
  async #startSenders(config: SenderConfig): Promise<void> {
    const { hiveLog, membership, remoteWrite } = this.#deps
    // From now on, NATS keeps the records that are not sent yet
    hiveLog.setRemoteWrite(true)
    this.#config = config
    const poll = (): void => void this.#poll()
    this.#stopPolling = [membership.onChange(poll), every(remoteWrite.clock, pollEveryMs, poll)]
    await within(remoteWrite.clock, requestDeadlineMs, this.#poll())
  }

  /** Polls all senders, after adding one for each shard that has none yet, such as the child of a split. */
  async #poll(): Promise<void> {
    const { membership, sent, remoteWrite } = this.#deps
    const shards = membership.table.rows.length
    for (let shard = this.#senders.length; shard < shards && this.#config !== null; shard++) {
      const sharedDeps = { ...remoteWrite, metrics: this.#metrics, metadata: this.#allMetadata }
      const deps = {
        ...this.#deps,
        shard,
        shards,
        value: sent(shard),
        marks: this.#marks,
        file: this.#basesFile,
        remoteWrite: sharedDeps,
      }
      this.#senders.push(new ShardSender(deps, this.#config))
    }
    await Promise.all(this.#senders.map((sender) => sender.poll()))
  }

  /**
   * Serves another node the newest base (mapping from series refs to labels) below an offset; null if there is none.
   */
  baseOf(shard: ShardId, before: Offset): Base | null {
    const offset = this.#basesFile.bases(shard).findLast((baseOffset) => baseOffset < before)
    return offset === undefined ? null : this.#basesFile.readBase(shard, offset)
  }

  /**
   * Serves another node a shard's progress (the positions of all its endpoints), in case NATS has lost it; null if it
   * is unknown here.
   */
  sentOf(shard: ShardId): Uint8Array | null {
    const progress = this.#senders[shard]?.latestProgress ?? null
    return progress === null ? null : encodeSent(progress)
  }

  /**
   * Called when a local replica switches to a new log that starts at `first`. Stores a base there, so that sending can
   * start at `first`.
   */
  async onNewLog(shard: ShardId, first: Offset): Promise<void> {
    if (this.#hasNoEndpoints) return
    // `announced` returns the labels of all series refs that the replica knows
    const base = await this.#deps.workers.requestOwner(shard, operations.announced, { shard })
    await this.#basesFile.writeBase(shard, { ...base, offset: first - 1 }, this.#deps.remoteWrite.clock.nowMs())
  }

  async #stopSenders(): Promise<void> {
    for (const stop of this.#stopPolling) stop()
    const senders = this.#senders
    this.#senders = []
    this.#config = null
    await Promise.all(senders.map((sender) => sender.stop()))
  }

  async stop(): Promise<void> {
    await Promise.all([this.#stopSenders(), this.#metadataSender.stop()])
  }
}

/**
 * Divides an endpoint's concurrency among the shards, so that the hive makes about as many parallel requests as a
 * single node would. Shards send metadata only in remote write 2.0, where it accompanies the samples.
 */
function shareOfOneShard(options: RemoteWriteOptions, shards: number): RemoteWriteOptions {
  const { queue, metadata, protobufMessage } = options
  const isVersion2 = protobufMessage !== 'prometheus.WriteRequest'
  return {
    ...options,
    // In `queue`, a shard is one of an endpoint's parallel senders, as in Prometheus
    queue: { ...queue, minShards: Math.ceil(queue.minShards / shards), maxShards: Math.ceil(queue.maxShards / shards) },
    metadata: { ...metadata, send: metadata.send && isVersion2 },
  }
}

// The metadata sender reads no log, and stores no positions
const noRecords = async function* (): AsyncGenerator<never> {}
const noLog: RetainedLog = {
  endsAtOpen: [],
  bytes: 0,
  segment: 0,
  pollMs: Infinity,
  read: noRecords,
  end: () => 0,
  first: () => 1,
  keepFrom: () => Promise.resolve(),
}
const noPositions: PositionStore = {
  read: () => new Map(),
  write: (endpoints) => Promise.resolve(endpoints),
  note: () => {},
  forget: () => {},
  bases: () => [],
  readBase: () => null,
  writeBase: () => Promise.resolve(),
  baseTakenMs: () => 0,
  removeBase: () => {},
  clear: () => {},
  close: () => {},
}
