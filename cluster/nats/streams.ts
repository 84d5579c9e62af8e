// Creates a hive's JetStream streams when they are first needed, and applies changed replica counts and size limits to
// existing ones.
// In this file, replicas and leaders are those of a stream on the NATS servers, and not those of a shard.
import {
  DiscardPolicy,
  JetStreamApiError,
  RetentionPolicy,
  StorageType,
  type StreamConfig,
  type StreamInfo,
  type StreamState,
} from '@nats-io/jetstream'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { isNoResponse, type NatsLink } from './link.ts'
import { unavailableError } from './rejections.ts'
import { nextWaitMs } from '../../src/core/base/back-off.ts'
import { slowServerMs } from './timers.ts'

/** JetStream's error code for a missing stream. */
export const streamNotFound = 10059
/** The error code if another stream has the subjects, or if two nodes create the same stream at the same time. */
const subjectsOverlap = 10065
/** The error codes of a cluster with fewer servers than the requested replicas. */
const tooFewServers = new Set([10005, 10074])

/** Error code of an account that demands a size limit for each stream. */
const sizeLimitRequired = 10113

/** How long `ensure` waits for a stream to exist and have a leader. */
const ensureMsMax = 5000
/** The pause between the polls of `ensure`, which doubles from the first value up to the second. */
const firstPollWaitMs = 10
const pollWaitMsMax = 250
/** The default number of replicas in a cluster of servers. */
const clusterReplicas = 3
/**
 * If the account demands a size limit and none is configured, each shard's log gets this share of its storage: 16
 * shards use half.
 */
const storageSharePerLog = 1 / 32
/** Applies instead of the share if the account's storage is unlimited. */
const logBytesDefault = 1024 ** 3

export type StreamWanted = Partial<StreamConfig> & Readonly<{ subjects: string[] }>

export type EnsureOptions = Readonly<{
  /** The stream's size limit in accounts that demand one; default: that of a shard's log. */
  bytesWhereRequired?: number
  /** False if the stream has existed before: a missing one is then lost, and is not created again. */
  mayCreate?: boolean
}>

export const notFromJetStream = 0

/** JetStream's code for an error, or `notFromJetStream`. */
export const errorCodeOf = (thrown: unknown): number =>
  thrown instanceof JetStreamApiError ? thrown.code : notFromJetStream

export class Streams {
  readonly #link: NatsLink
  /** Streams that are known to exist or are being created, so that not every append has to check. */
  readonly #ensured = new Map<string, Promise<void>>()
  /** Streams whose replicas and size limit this process has compared with its own settings. */
  readonly #reconciled = new Set<string>()

  constructor(link: NatsLink) {
    this.#link = link
  }

  /** Null if there is no such stream. @throws PromhiveError UNAVAILABLE */
  async state(name: string): Promise<StreamState | null> {
    try {
      const { state } = await this.#link.request(({ streams }) => streams.info(name))
      // The stream exists, so `ensure` has nothing to do, unless it has yet to apply this node's settings
      if (this.#reconciled.has(name)) this.#ensured.set(name, Promise.resolve())
      return state
    } catch (thrown) {
      if (errorCodeOf(thrown) === streamNotFound) {
        this.forget(name)
        return null
      }
      throw unavailableError(`ask for the stream ${name}`, thrown)
    }
  }

  /** Null if there is no such stream, or no response. Waits long enough for a server with a slow disk. */
  info(name: string): Promise<StreamInfo | null> {
    return this.#requestOnce<StreamInfo>(`STREAM.INFO.${name}`).catch(() => null)
  }

  async #requestOnce<T>(subject: string): Promise<T> {
    // Without this check, NATS' client would queue the request, and send it after the outage
    if (!this.#link.connected) throw new Error('there is no connection to NATS')

    const emptyBody = ''
    const message = await this.#link.connection!.request(`$JS.API.${subject}`, emptyBody, { timeout: slowServerMs })
    const response = message.json<T & { error?: { description: string } }>()
    if (response.error !== undefined) throw new Error(response.error.description)
    return response
  }

  /**
   * The name of the server that leads a stream. Null if it does not respond, or is the stream's only server.
   * @param waitsForSync waits long enough for a server with a slow disk.
   */
  async leaderOf(name: string, waitsForSync: boolean): Promise<string | null> {
    if (!this.#link.connected || !this.#link.clustered) return null

    const request = waitsForSync ? this.info(name) : this.#link.manager.streams.info(name).catch(() => null)
    const info = await request
    if (info === null || info.config.num_replicas === 1) return null
    return info.cluster?.leader || null
  }

  /**
   * Makes the stream's leader hand over to another server. Does not retry, because a second request could reach the new
   * leader.
   * @throws PromhiveError UNAVAILABLE
   */
  async stepDown(name: string): Promise<void> {
    try {
      await this.#requestOnce(`STREAM.LEADER.STEPDOWN.${name}`)
    } catch (thrown) {
      throw unavailableError(`change the leader of the stream ${name}`, thrown)
    }
  }

  /** Call this when the stream may be gone, so that the next `ensure` checks again. */
  forget(name: string): void {
    this.#ensured.delete(name)
  }

  /**
   * Resolves when the stream exists, and creates it if necessary.
   * @throws PromhiveError UNAVAILABLE
   */
  ensure(name: string, config: StreamWanted, options: EnsureOptions = {}): Promise<void> {
    let ensured = this.#ensured.get(name)
    if (ensured === undefined) {
      ensured = this.#findOrCreate(name, config, options)
      this.#ensured.set(name, ensured)
      ensured.catch(() => this.forget(name))
    }
    return ensured
  }

  /**
   * Creates the stream if necessary, and polls until it has a leader. One response is not enough in a cluster: servers
   * learn of a new stream at different times, none responds for it before the election, and of two nodes that create
   * it, one may get no response.
   */
  async #findOrCreate(
    name: string,
    wantedConfig: StreamWanted,
    { bytesWhereRequired, mayCreate = true }: EnsureOptions,
  ): Promise<void> {
    const { options, clustered } = this.#link
    const { clock } = options
    const replicas = options.replicas ?? (clustered ? clusterReplicas : 1)
    const startMs = clock.monotonicMs()
    let lastFailure: unknown = new Error('it has no leader yet')
    let config = wantedConfig

    try {
      for (let waitMs = firstPollWaitMs; ; waitMs = nextWaitMs(waitMs, pollWaitMsMax)) {
        const { streams } = this.#link.manager
        const existing = await nullIfMissingOrUnanswered(streams.info(name))
        if (existing !== null && hasLeader(existing)) {
          await this.#resize(existing, wantedConfig.max_bytes)
          await this.#addReplicas(existing, replicas)
          this.#reconciled.add(name)
          return
        }

        if (clock.monotonicMs() - startMs > ensureMsMax) throw lastFailure
        if (existing === null && !mayCreate) {
          // `existing` is also null without a response, so make sure that the stream is missing.
          // The message names no cause, because a planned move to other servers looks the same as a loss
          const isMissing = (await this.state(name)) === null
          if (isMissing) throw new Error('these NATS servers do not have it')
        } else if (existing === null) {
          const refusal = await this.#tryCreate(name, config, replicas)
          lastFailure = refusal ?? lastFailure
          if (errorCodeOf(refusal) === sizeLimitRequired) {
            const bytesMax = bytesWhereRequired ?? (await this.#logSizeLimit(replicas))
            config = { ...wantedConfig, max_bytes: bytesMax }
          }
        }
        await clock.sleep(waitMs)
      }
    } catch (thrown) {
      this.#throwCreationError(name, replicas, thrown)
    }
  }

  /** Throws the error that tells an operator why there is no stream. */
  #throwCreationError(name: string, replicas: number, thrown: unknown): never {
    // NATS uses the same codes if enough servers are running, but have no room
    if (tooFewServers.has(errorCodeOf(thrown)) && !messageOf(thrown).includes('insufficient storage'))
      throw new PromhiveError(
        'UNAVAILABLE',
        `cannot make the stream ${name} with ${replicas} replicas: too few NATS servers are there; start the others, or lower --cluster.nats-replicas`,
        { stream: name, replicas },
        thrown,
      )
    // Tells the other nodes if the cause is a lack of storage
    this.#link.fullStorage.noteRejection(messageOf(thrown))
    throw unavailableError(`make the stream ${name}`, thrown)
  }

  /**
   * Asks once for a new stream. Returns the refusal if another attempt may succeed: the account demands a size limit,
   * or another node is creating the same stream. Other refusals are thrown. Null if there was no refusal.
   */
  async #tryCreate(name: string, config: StreamWanted, replicas: number): Promise<unknown> {
    const { manager, options } = this.#link
    const defaults = { storage: StorageType.File, retention: RetentionPolicy.Limits, discard: DiscardPolicy.New }

    try {
      const added = await nullIfMissingOrUnanswered(
        manager.streams.add({ name, ...defaults, num_replicas: replicas, ...config }),
      )
      if (added !== null) options.logger.debug({ stream: name, replicas }, 'Made a stream')
      return null
    } catch (thrown) {
      const code = errorCodeOf(thrown)
      const lacksSizeLimit = code === sizeLimitRequired && config.max_bytes === undefined
      if (lacksSizeLimit || code === subjectsOverlap) return thrown
      throw thrown
    }
  }

  /**
   * Applies a number of replicas that was raised since the stream was created. If that fails, the stream works with
   * those that it has.
   */
  async #addReplicas({ config }: StreamInfo, replicas: number): Promise<void> {
    if (config.num_replicas >= replicas) return
    const { logger } = this.#link.options
    const fields = { stream: config.name, replicas, before: config.num_replicas }
    try {
      await this.#link.manager.streams.update(config.name, { num_replicas: replicas })
      logger.info(fields, 'A stream gets more replicas')
    } catch (thrown) {
      logger.warn(
        { ...fields, err: messageOf(thrown) },
        'Cannot give a stream more replicas: the next start tries again',
      )
    }
  }

  /**
   * Applies a size limit that has changed since the stream was created. If that fails, the stream keeps working with
   * its old limit.
   */
  async #resize({ config, state }: StreamInfo, bytesMax: number | undefined): Promise<void> {
    if (bytesMax === undefined || bytesMax === config.max_bytes) return
    const { logger } = this.#link.options
    const fields = { stream: config.name, bytesMax, before: config.max_bytes }

    // NATS deletes the oldest records beyond a new limit. So a lower limit is only set while the stream uses at most
    // half of it, which leaves room for records that other nodes append meanwhile.
    const wasUnlimited = config.max_bytes <= 0
    const isLower = wasUnlimited || bytesMax < config.max_bytes
    if (isLower && state.bytes > bytesMax / 2)
      return logger.warn(fields, 'A stream is too full for its new size limit: the next start tries again')
    try {
      await this.#link.manager.streams.update(config.name, { max_bytes: bytesMax })
      logger.info(fields, 'A stream has a new size limit')
    } catch (thrown) {
      logger.warn({ ...fields, err: messageOf(thrown) }, 'Cannot change the size limit of a stream')
    }
  }

  /**
   * The size limit of a shard's log in an account that demands one. Every replica of a stream counts against the
   * account's storage.
   */
  async #logSizeLimit(replicas: number): Promise<number> {
    const { limits, tiers } = await this.#link.manager.getAccountInfo()
    // An account may have separate limits for each number of replicas (tiers). Only positive values are limits
    const tier = tiers?.[`R${replicas}`]
    const { max_storage: accountBytesMax, storage_max_stream_bytes: streamBytesMax } = tier?.limits ?? limits

    const shareBytes =
      accountBytesMax > 0 ? Math.floor((accountBytesMax * storageSharePerLog) / replicas) : logBytesDefault
    return streamBytesMax > 0 ? Math.min(shareBytes, streamBytesMax) : shareBytes
  }
}

/** A stream outside of a cluster needs no election. */
function hasLeader({ cluster }: StreamInfo): boolean {
  return cluster === undefined || (cluster.leader ?? '') !== ''
}

async function nullIfMissingOrUnanswered<T>(request: Promise<T>): Promise<T | null> {
  try {
    return await request
  } catch (thrown) {
    if (errorCodeOf(thrown) === streamNotFound || isNoResponse(thrown)) return null
    throw thrown
  }
}
