// A node's connection to NATS, shared by the bus, the log and the table. It checks that the server is suitable,
// reconnects automatically, and retries JetStream requests during leader elections. `connected` is the current state,
// and `onConnectionChange` reports changes.
//
// A feed (feed.ts) reads one stream. Managed servers are those that the hive runs itself; each set of them is a
// generation.
import { Semaphore } from '../../src/core/base/semaphore.ts'
import { hedge } from './hedge.ts'
import type { ManagedServers, NatsOptions } from './options.ts'
import {
  NoRespondersError,
  RequestError,
  TimeoutError,
  type Msg,
  type MsgHdrs,
  type NatsConnection,
  type ServerInfo,
  type Subscription,
} from '@nats-io/transport-node'
import { JetStreamApiError, jetstreamManager, type JetStreamManager } from '@nats-io/jetstream'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { StoreResponses } from './responses.ts'
import { FullStorage } from './full-storage.ts'
import { hiveNames } from './names.ts'
import { connectionProblem } from './problem.ts'
import { watchRefusals } from './refusal-watch.ts'
import { ServerChoice, serverNameAt } from './server-choice.ts'
import { connectToNats } from './transport.ts'
import { doubledWaitMs, nextWaitMs, retry } from '../../src/core/base/back-off.ts'
import { ConnectionLog } from './connection-log.ts'
import {
  ackTimeoutMs,
  distantRequestMs,
  distantRoundTripMs,
  requestMs,
  requestRetryMsMax,
  slowServerMs,
} from './timers.ts'
import { clientOptions } from './client-options.ts'
import { checkedManager } from './server-check.ts'

/** The pause between attempts to connect, until the first one succeeds. */
const connectRetryMs = 1000
/** The first pause before an unanswered request or append is repeated. It doubles with each attempt. */
const firstRetryWaitMs = 20
/** NATS' default, which is assumed until a server has named its limit. */
const defaultPayloadBytesMax = 1024 * 1024
/** The status of JetStream's error while it is temporarily unavailable. */
const unavailableStatus = 503

/** JetStream's response to a published message: its offset, or why it was rejected. */
export type StoreResponse = Readonly<{ seq?: number; error?: Readonly<{ err_code?: number; description?: string }> }>

export class NatsLink {
  readonly options: NatsOptions
  /** Null until the first connection succeeds. The same object is then kept across reconnections. */
  connection: NatsConnection | null = null
  /** The client of JetStream's API, which NATS' library calls a manager. Its timeout is `requestMs`. */
  #manager: JetStreamManager | null = null
  /** Like `#manager`, with the timeout `distantRequestMs`. It is used while `#isDistant`. */
  #distantManager: JetStreamManager | null = null
  /** Whether the round trip is too long for `requestMs`. It is measured whenever a request is retried. */
  #isDistant = false
  connected = false
  #isClosed = false
  /** Chooses the server of the next reconnection, when this node leaves a slow one. */
  #serverChoice: ServerChoice | null = null
  /**
   * Feeds with a large backlog take turns, because a server disconnects a client that has not read 64 MiB of messages.
   */
  readonly backlogPermits = new Semaphore(8)
  /** Limits the requests of feeds that have no consumer, because each response may be a megabyte. */
  readonly pollPermits = new Semaphore(4)
  /**
   * The number of records that a feed may request at once. A server's limit (max_request_batch) is only learned by
   * exceeding it.
   */
  batchRecordsMax = Infinity
  /** The streams that NATS refuses to let this node read, with the reasons. */
  readonly unreadableStreams = new Map<string, string>()
  /** Tracks whether JetStream is out of storage, and shares that with the other nodes. */
  readonly fullStorage: FullStorage
  readonly #connectionLog: ConnectionLog
  /** Publishes the messages of `store`, and matches JetStream's acks to them. */
  #storeResponses: StoreResponses | null = null
  readonly #connectionListeners = new Set<(connected: boolean) => void>()
  readonly #subscriptions = new Set<Readonly<{ subject: string; renew: () => void }>>()
  #lastServerInfo: ServerInfo | undefined

  private constructor(options: NatsOptions) {
    this.options = options
    this.#connectionLog = new ConnectionLog({ ...options, isRetiring: () => options.managed?.isRetiring() === true })
    this.fullStorage = new FullStorage(hiveNames(options.hive).fullSubject, options.clock)
  }

  /**
   * Connects to NATS. If it is unreachable and `options.patient` is set, returns a link that keeps trying in the
   * background.
   * @throws PromhiveError UNAVAILABLE or CONFIG_INVALID, with instructions in the message.
   */
  static async open(options: NatsOptions): Promise<NatsLink> {
    const link = new NatsLink(options)
    try {
      await link.#connect()
    } catch (thrown) {
      // With managed servers, CONFIG_INVALID is temporary too: they lack JetStream only while their disk is full
      const mayBeTemporary =
        thrown instanceof PromhiveError && (thrown.code === 'UNAVAILABLE' || options.managed !== undefined)
      if (!options.patient || !mayBeTemporary) throw thrown
      options.logger.warn({ why: thrown.message }, 'NATS cannot be reached yet')
      void link.#connectInBackground()
    }
    return link
  }

  /** The JetStream API, without retries. @throws PromhiveError UNAVAILABLE without a connection. */
  get manager(): JetStreamManager {
    if (this.#manager === null || !this.connected)
      throw new PromhiveError('UNAVAILABLE', 'there is no connection to NATS')
    return this.#isDistant ? this.#distantManager! : this.#manager
  }

  /**
   * Sends a JetStream API request, and retries it for a while if there is no response, as happens during a leader
   * election.
   */
  request<T>(request: (manager: JetStreamManager) => Promise<T>): Promise<T> {
    const { clock } = this.options
    const startMs = clock.monotonicMs()
    const attempt = (): Promise<T> => request(this.manager)
    return retry(clock, attempt, (thrown, failures) => {
      const waitMs = doubledWaitMs({ firstMs: firstRetryWaitMs }, failures)
      const isOutOfTime = clock.monotonicMs() + waitMs - startMs > requestRetryMsMax
      if (!isNoResponse(thrown) || isOutOfTime) return null

      void this.#measureDistance()
      return waitMs
    })
  }

  /** Like `request`, but earlier attempts stay open (hedge.ts), so the late response of a slow server still counts. */
  hedgedRequest<T>(request: (manager: JetStreamManager) => Promise<T>): Promise<T> {
    const attempt = async (): Promise<T> => {
      // Without this check, NATS' client would queue the request, and send it after the outage
      if (!this.connected) throw new PromhiveError('UNAVAILABLE', 'there is no connection to NATS')
      const patientManager = await jetstreamManager(this.connection!, { timeout: slowServerMs, checkAPI: false })
      return request(patientManager)
    }

    return this.request(() => {
      const repeatAfterMs = this.#isDistant ? distantRequestMs : requestMs
      return hedge(this.options.clock, repeatAfterMs, attempt)
    })
  }

  async #measureDistance(): Promise<void> {
    const roundTripMs = await this.connection?.rtt().catch(() => undefined)
    this.#isDistant = roundTripMs !== undefined && roundTripMs > distantRoundTripMs
  }

  /** What the server has said about itself and this node. It is cached, because the client drops it to reconnect. */
  get #serverInfo(): ServerInfo | undefined {
    this.#lastServerInfo = this.connection?.info ?? this.#lastServerInfo
    return this.#lastServerInfo
  }

  /** Bytes of the largest message. */
  get payloadBytesMax(): number {
    return this.#serverInfo?.max_payload ?? defaultPayloadBytesMax
  }

  /** This node's IP address as the NATS server sees it; null if it is not known. */
  get clientAddress(): string | null {
    return this.#serverInfo?.client_ip ?? null
  }

  /** Whether the NATS server is part of a cluster. */
  get clustered(): boolean {
    return this.#serverInfo?.cluster !== undefined
  }

  /**
   * Connects to another server, if the current one has this name. Never rejects. Does nothing if the operator has
   * configured only one address, or if the servers are managed: a node prefers the one on its own machine.
   */
  async leaveServer(name: string): Promise<void> {
    const { servers, managed, logger } = this.options
    const hasChoice = servers.length > 1 && managed === undefined
    if (!hasChoice || !this.connected) return

    const hasLeft = await this.#serverChoice!.leave(this.connection!, name).catch(() => false)
    if (hasLeft) logger.info({ server: name }, 'Leaving a slow NATS server')
  }

  /** Calls back whenever the connection is lost or restored. Returns a function that unsubscribes. */
  onConnectionChange(listener: (connected: boolean) => void): () => void {
    this.#connectionListeners.add(listener)
    return () => this.#connectionListeners.delete(listener)
  }

  /**
   * Publishes a message to a stream and returns JetStream's response. While no server listens for the subject, as
   * during a leader election, it retries for a while and then returns null: the message was not stored. Throws if the
   * outcome is unknown.
   */
  async store(subject: string, message: Uint8Array, headers?: MsgHdrs): Promise<StoreResponse | null> {
    const { clock } = this.options
    const startMs = clock.monotonicMs()
    for (let waitMs = firstRetryWaitMs; this.connected; waitMs = nextWaitMs(waitMs)) {
      const response = await this.#storeResponses!.request(subject, message, ackTimeoutMs, headers)
      if (response !== null) {
        const result = response.json<StoreResponse>()
        if (result.error !== undefined) this.fullStorage.noteRejection(result.error.description ?? '')
        return result
      }

      const isOutOfTime = clock.monotonicMs() + waitMs - startMs > ackTimeoutMs
      if (isOutOfTime) break
      await clock.sleep(waitMs)
    }
    return null
  }

  /** Calls back once the first connection exists, at once if it already does. */
  whenConnected(listener: (connection: NatsConnection) => void): void {
    if (this.connection !== null) return listener(this.connection)
    const unsubscribe = this.onConnectionChange(() => {
      unsubscribe()
      listener(this.connection!)
    })
  }

  /**
   * Subscribes once there is a connection, and again whenever NATS refuses or revokes it. Returns a function that
   * unsubscribes.
   */
  subscribe(subject: string, receive: (message: Msg) => void, queue?: string): () => void {
    let current: Subscription | undefined
    const renew = (): void => {
      if (this.#isClosed || !this.#subscriptions.has(entry)) return
      current?.unsubscribe()
      current = this.connection!.subscribe(subject, {
        ...(queue !== undefined && { queue }),
        callback: (error, message) => {
          if (error === null && this.#subscriptions.has(entry)) receive(message)
        },
      })
    }

    const entry = { subject, renew }
    this.#subscriptions.add(entry)
    this.whenConnected(renew)
    return () => {
      this.#subscriptions.delete(entry)
      current?.unsubscribe()
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#connectionLog.close()
    this.#setConnected(false)
    this.#connectionListeners.clear()
    await this.connection?.close()
  }

  async #connect(): Promise<void> {
    const options = this.#currentOptions
    // Read before connecting, so that a change of the generation during the attempt is noticed
    const generationId = options.managed?.current().id ?? ''
    const connectOptions = clientOptions(options)

    // Lets `leaveServer` choose the server of the next reconnection
    const choice = new ServerChoice((address) => serverNameAt(address, connectOptions))
    this.#serverChoice = choice

    const onReconnectFailed = (error: Error): void =>
      this.#connectionLog.noteFailedAttempt(connectionProblem(error, this.#currentOptions).message)

    let connection: NatsConnection
    try {
      connection = await connectToNats(
        { ...connectOptions, chooseServer: (pool) => choice.choose(pool) },
        onReconnectFailed,
      )
    } catch (thrown) {
      throw connectionProblem(thrown, options)
    }

    void watchRefusals(connection, options, (subject) => this.#resubscribe(subject))
    try {
      this.#manager = await checkedManager(connection, options)
      this.#distantManager = await jetstreamManager(connection, { timeout: distantRequestMs, checkAPI: false })
    } catch (thrown) {
      await connection.close()
      throw thrown
    }
    if (this.#isClosed) return connection.close()

    this.#useConnection(connection, generationId)
  }

  /** Puts the first connection to use, after its server has passed the checks. */
  #useConnection(connection: NatsConnection, generationId: string): void {
    const { hive, clock, managed } = this.options
    this.connection = connection
    this.#lastServerInfo = connection.info
    this.fullStorage.attach(connection, this.subscribe.bind(this))
    this.#storeResponses = new StoreResponses(connection, this.subscribe.bind(this), hiveNames(hive).inbox, clock)
    this.#setConnected(true)
    void this.#watchConnection(connection)

    if (managed === undefined) return
    followGenerations(connection, managed, generationId)
    // Received messages show that this node's own server is alive, so that it needs fewer probes
    managed.countMessagesBy((serverName) => {
      const isConnectedToServer = connection.info?.server_name === serverName
      return isConnectedToServer ? connection.stats().inMsgs : 0
    })
  }

  /** The options, with the present addresses of managed servers. */
  get #currentOptions(): NatsOptions {
    const { managed, servers } = this.options
    return { ...this.options, servers: managed?.current().addresses ?? servers }
  }

  async #connectInBackground(): Promise<void> {
    let lastLoggedReason: string | null = null
    while (!this.#isClosed && this.connection === null) {
      await this.options.clock.sleep(connectRetryMs)
      try {
        await this.#connect()
        this.options.logger.info({}, 'Connected to NATS')
      } catch (thrown) {
        const why = messageOf(thrown)
        if (why !== lastLoggedReason) this.options.logger.warn({ why }, 'NATS cannot be reached yet')
        lastLoggedReason = why
      }
    }
  }

  async #watchConnection(connection: NatsConnection): Promise<void> {
    for await (const status of connection.status()) {
      this.#connectionLog.noteStatus(status)
      if (status.type === 'disconnect') this.#setConnected(false)
      else if (status.type === 'reconnect') this.#setConnected(true)
    }
  }

  #resubscribe(refusedSubject: string): void {
    for (const { subject, renew } of this.#subscriptions) if (subject === refusedSubject) renew()
  }

  #setConnected(connected: boolean): void {
    if (this.connected === connected) return
    this.connected = connected
    if (!connected) this.#storeResponses?.failAll()
    for (const listener of this.#connectionListeners) listener(connected)
  }
}

/**
 * Moves a connection to each new generation of servers.
 * @param firstId the generation with which the connection was begun.
 */
function followGenerations(connection: NatsConnection, managed: ManagedServers, firstId: string): void {
  let connectedId = firstId
  const follow = (): void => {
    const { id, addresses } = managed.current()
    if (connection.isClosed()) return

    connection.setServers([...addresses])
    if (id !== connectedId) void connection.reconnect()
    connectedId = id
  }

  managed.onChange(follow)
  follow()
}

/** Whether an error only means that no server has responded, so that the request may be retried. */
export function isNoResponse(thrown: unknown): boolean {
  if (thrown instanceof TimeoutError) return true
  if (thrown instanceof JetStreamApiError) return thrown.status === unavailableStatus

  const cause = thrown instanceof Error ? (thrown.cause ?? thrown) : thrown
  return cause instanceof NoRespondersError || (cause instanceof RequestError && cause.isNoResponders())
}
