// The last delivery of each integration of a receiver, and whether the integration is failing.
//
// The nodes of a hive share these records, because only one node sends each notification. A message is the JSON text
// [[‹key›, ‹record›], …], preceded by its length. For peers that do not share records, successes are read from the
// notification log (`sentByPeer`).
//
// In the code, a `Receiver` is one integration, such as `slack[0]`. The owner of a configuration is null for the
// configuration file; for one that users have saved, it is the tenant, or '' without one. A record's `clearedOrder` is
// the logical time of its last success or change of settings, and null if there was neither.
import { encodeDelimited, splitDelimited } from '../../../../protocols/alertmanager/delimited.ts'
import { utf8Bytes } from '../../../core/base/bytes.ts'
import type { MetricFamily } from '../../../core/base/metrics.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Receiver } from '../notification.ts'
import type { ConfigOwner } from '../routing/tenancy.ts'
import type { GossipedState } from '../state-options.ts'
import {
  afterChange,
  afterFailure,
  afterSuccess,
  emptyRecord,
  isFailing,
  merged,
  type DeliveryRecord,
  type Failure,
  type Success,
} from './delivery-record.ts'
import { OwnFailures, type FailedAttempts, type OwnFailure } from './own-failures.ts'

export type IntegrationDeliveries = Readonly<{
  owner: ConfigOwner
  receiver: string
  /** Such as `slack[0]`. */
  integration: string
  lastSuccess: Success | null
  /** Set if all attempts since the last success or change have failed. */
  failure: Failure | null
  /** Whether the integration has given up a notification, or has failed for five minutes. */
  isFailing: boolean
}>

/** One attempt to deliver, from `DeliveryLog.begin`. Call one of the methods with its result. */
export type DeliveryAttempt = Readonly<{
  succeeded(options?: Readonly<{ isTest: boolean }>): void
  failed(error: string, options?: Readonly<{ hasGivenUp: boolean }>): void
}>

/**
 * What is saved for an integration. `digest` identifies its settings on this node, and is absent if this node has never
 * had the integration. `destinations` are the last ones that it has had on this node, the newest last.
 */
export type SavedDeliveries = Readonly<{
  record: DeliveryRecord
  digest?: number | null
  destinations?: readonly string[]
  ownFailure?: OwnFailure | undefined
}>

type IntegrationName = Pick<IntegrationDeliveries, 'owner' | 'receiver' | 'integration'>

/** An integration of a running configuration. */
type Configured = IntegrationName & Readonly<{ key: string; digest: number | null }>

/**
 * The maximum number of records for integrations that this node does not have. They are kept because this node may
 * reload its configuration later than the others.
 */
const unusedMax = 10_000
const destinationsMax = 8
const errorLengthMax = 1_000
const notUrgent = false
const urgent = true

export class DeliveryLog implements GossipedState {
  /** The name of this state in messages between nodes. */
  readonly key = 'dlv'
  /** Sends a change to the other nodes. The cluster replaces this function. */
  broadcast: (data: Uint8Array) => void = () => {}
  /**
   * Called after each change.
   * @param isUrgent whether a destination is new, or a failure has begun, was given up, or has ended.
   */
  onChange: (isUrgent: boolean) => void = () => {}
  readonly #clock: Pick<Clock, 'nowMs'>
  /** By the key of the integration (`keyOf`). */
  readonly #entries = new Map<string, SavedDeliveries>()
  /** The integrations of each running configuration, by their keys. */
  readonly #byOwner = new Map<ConfigOwner, ReadonlyMap<string, Configured>>()
  /** Also has the integrations of replaced configurations, whose last requests may still be running. */
  readonly #byReceiver = new WeakMap<Receiver, Configured>()
  readonly #ownFailures = new OwnFailures(() => this.onChange(notUrgent))

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  /** The integrations that routes use, in the order of their configurations. */
  list(): IntegrationDeliveries[] {
    const nowMs = this.#clock.nowMs()
    return this.#allConfigured().map(({ key, owner, receiver, integration }) => {
      const record = this.#recordOf(key)
      const { success, failure } = record
      return {
        owner,
        receiver,
        integration,
        lastSuccess: success && { atMs: success.atMs, isTest: success.isTest },
        failure: failure && {
          sinceMs: failure.sinceMs,
          atMs: failure.atMs,
          error: failure.error,
          hasGivenUp: failure.hasGivenUp,
        },
        isFailing: isFailing(record, nowMs),
      }
    })
  }

  #allConfigured(): Configured[] {
    return [...this.#byOwner.values()].flatMap((byKey) => [...byKey.values()])
  }

  /** The integrations whose last attempt on this node has failed. `list` hides these once another node delivers. */
  ownFailures(): (FailedAttempts & Readonly<{ name: string; isDeliveredByOthers: boolean }>)[] {
    return this.#allConfigured().flatMap(({ key, owner, receiver, integration }) => {
      const failure = this.#ownFailures.get(key)
      if (failure === undefined) return []
      const ownerPrefix = owner ? `${owner}/` : ''
      const name = `${ownerPrefix}${receiver}/${integration}`
      const { success } = this.#recordOf(key)
      const isDeliveredByOthers = success !== null && success.atMs > failure.sinceMs
      return [{ name, sinceMs: failure.sinceMs, atMs: failure.atMs, isDeliveredByOthers }]
    })
  }

  /** Forgets that this node's last attempts for these integrations have failed. The shared records stay. */
  endOwnFailures(integrations: readonly IntegrationName[]): void {
    for (const name of integrations) this.#ownFailures.end(keyOf(name))
  }

  /** Ends the failure of an integration on all nodes. Its next failed attempt begins a new one. */
  dismissFailure(integration: IntegrationName): void {
    this.#endFailure(keyOf(integration))
  }

  /** Covers only the main configuration. The names of receivers that users have saved may belong to tenants. */
  metrics(): MetricFamily[] {
    const samples = this.list()
      .filter(({ owner }) => owner === null)
      .map((deliveries) => ({
        suffix: '',
        labels: ['integration', deliveries.integration, 'receiver', deliveries.receiver],
        value: Number(deliveries.isFailing),
      }))
    const help =
      'Whether an integration of a receiver has given up a notification or has failed for five minutes, and has delivered nothing since.'
    return [{ name: 'promhive_alertmanager_receiver_failing', help, kind: 'gauge', samples }]
  }

  /** Sets the receivers of a configuration. Ends the failures of integrations that have changed or are gone. */
  configure(owner: ConfigOwner, receivers: ReadonlyMap<string, readonly Receiver[]>): void {
    const byKey = new Map<string, Configured>()
    for (const [receiver, instances] of receivers) {
      for (const instance of instances) {
        const integration = `${instance.integration}[${instance.index}]`
        const key = keyOf({ owner, receiver, integration })
        const configured = { key, owner, receiver, integration, digest: instance.settingsDigest ?? null }
        byKey.set(key, configured)
        this.#byReceiver.set(instance, configured)
        this.#noteSettings(configured)
        if (instance.destination !== undefined) this.#noteDestination(key, instance.destination)
      }
    }

    const previousKeys = this.#byOwner.get(owner)?.keys() ?? []
    for (const key of previousKeys) if (!byKey.has(key)) this.#endFailure(key)
    this.#byOwner.set(owner, byKey)
    this.#forgetUnused()
  }

  #noteSettings({ key, digest }: Configured): void {
    const before = this.#entries.get(key)?.digest
    if (before === digest) return
    this.#ownFailures.end(key)

    const record = this.#recordOf(key)
    this.#entries.set(key, { ...this.#entries.get(key), record, digest })
    this.onChange(notUrgent)
    // Changed settings end a failure, unless it already happened with the new settings, on a node that had them first
    if (before !== undefined && record.failure?.digest !== digest) this.#endFailure(key)
  }

  #noteDestination(key: string, destination: string): void {
    const entry = this.#entries.get(key)!
    const { destinations = [] } = entry
    if (destinations.at(-1) === destination) return
    const earlier = destinations.filter((other) => other !== destination)
    this.#entries.set(key, { ...entry, destinations: [...earlier, destination].slice(-destinationsMax) })
    this.onChange(urgent)
  }

  /** Whether the integration has taken the position of one with this destination. */
  hasReplaced(receiver: Receiver, destination: string): boolean {
    const configured = this.#byReceiver.get(receiver)
    const destinations = configured && this.#entries.get(configured.key)?.destinations
    return destination !== receiver.destination && destinations?.includes(destination) === true
  }

  #endFailure(key: string): void {
    const record = this.#recordOf(key)
    if (record.failure !== null) this.#publish(key, afterChange(record, this.#clock.nowMs()))
  }

  #forgetUnused(): void {
    const used = new Set(this.#allConfigured().map(({ key }) => key))
    const unused = [...this.#entries.keys()].filter((key) => !used.has(key))
    // Keeps the last `unusedMax` of them
    for (const key of unused.slice(0, -unusedMax)) this.#entries.delete(key)
  }

  /** To be called before an attempt. Its failure is ignored if another attempt succeeds while it runs. */
  begin(receiver: Receiver): DeliveryAttempt {
    const clearedOrderAtStart = this.#currentState(receiver)?.record.clearedOrder
    return {
      succeeded: ({ isTest } = { isTest: false }) => {
        const current = this.#currentState(receiver)
        if (current === null) return
        const atMs = this.#clock.nowMs()
        const isRecovery = this.#ownFailures.get(current.key) !== undefined
        this.#ownFailures.end(current.key)
        const success = { atMs, isTest, ...(isRecovery && { recoveredMs: atMs }) }
        this.#publish(current.key, afterSuccess(current.record, success))
      },
      failed: (message, { hasGivenUp } = { hasGivenUp: false }) => {
        const current = this.#currentState(receiver)
        if (current === null) return
        const { key, record, digest } = current
        this.#ownFailures.noteFailure(key, this.#clock.nowMs(), record)
        if (record.clearedOrder !== clearedOrderAtStart) return
        const error = message.slice(0, errorLengthMax)
        this.#publish(key, afterFailure(record, { atMs: this.#clock.nowMs(), error, hasGivenUp, digest }))
      },
    }
  }

  /** Notes that a notification was given up. That counts only if nothing was delivered since an attempt failed. */
  gaveUp(receiver: Receiver): void {
    const current = this.#currentState(receiver)
    if (current === null) return
    const { key, record } = current
    if (record.failure === null || record.failure.hasGivenUp) return
    this.#publish(key, { ...record, failure: { ...record.failure, hasGivenUp: true } })
  }

  /** Notes a delivery that the notification log shows. It ends a failure that began before it. */
  sentByPeer(receiver: Receiver, atMs: number): void {
    const current = this.#currentState(receiver)
    if (current === null) return
    const { key, record } = current
    if (record.failure !== null && record.failure.sinceMs < atMs)
      this.#publish(key, afterSuccess(record, { atMs, isTest: false }))
  }

  /** The integration with its record. Null if the integration has been changed or removed. */
  #currentState(receiver: Receiver): (Configured & Readonly<{ record: DeliveryRecord }>) | null {
    const configured = this.#byReceiver.get(receiver)
    if (configured === undefined) return null
    const current = this.#byOwner.get(configured.owner)?.get(configured.key)
    return current?.digest === configured.digest ? { ...configured, record: this.#recordOf(configured.key) } : null
  }

  #recordOf(key: string): DeliveryRecord {
    return this.#entries.get(key)?.record ?? emptyRecord
  }

  /** Stores a record, and sends it to the other nodes. */
  #publish(key: string, record: DeliveryRecord): void {
    this.#store(key, record)
    this.broadcast(encodeRecords([[key, record]]))
  }

  #store(key: string, record: DeliveryRecord): void {
    const before = this.#recordOf(key)
    if (JSON.stringify(before) === JSON.stringify(record)) return
    this.#entries.set(key, { ...this.#entries.get(key), record })
    // `hasGivenUp` is undefined without a failure, so it also differs if a failure has begun or ended
    const isUrgent = before.failure?.hasGivenUp !== record.failure?.hasGivenUp
    this.onChange(isUrgent)
  }

  encode(): Uint8Array {
    const records: [string, DeliveryRecord][] = []
    for (const [key, { record }] of this.#entries) {
      const hasEvents = record.failure !== null || record.clearedOrder !== null
      if (hasEvents) records.push([key, record])
    }
    return encodeRecords(records)
  }

  merge(data: Uint8Array): void {
    splitDelimited(data, ({ message }) => {
      const records = JSON.parse(new TextDecoder().decode(message)) as [string, DeliveryRecord][]
      for (const [key, record] of records) {
        this.#ownFailures.notePeerRecord(key, record)
        this.#store(key, merged(this.#recordOf(key), record))
      }
    })
  }

  /** The state that deliveries-file.ts saves. */
  toSave(): [string, SavedDeliveries][] {
    return Array.from(this.#entries, ([key, entry]) => [key, { ...entry, ownFailure: this.#ownFailures.get(key) }])
  }

  /** To be called before the first `configure`. */
  restore(saved: Iterable<readonly [string, SavedDeliveries]>): void {
    for (const [key, { ownFailure, ...entry }] of saved) {
      this.#entries.set(key, entry)
      if (ownFailure !== undefined) this.#ownFailures.restore(key, ownFailure)
    }
  }
}

function keyOf({ owner, receiver, integration }: IntegrationName): string {
  return JSON.stringify([owner, receiver, integration])
}

function encodeRecords(records: readonly (readonly [string, DeliveryRecord])[]): Uint8Array {
  return encodeDelimited(utf8Bytes(JSON.stringify(records)))
}
