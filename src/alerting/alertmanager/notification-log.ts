// The notification log: which alerts each receiver was notified of, by group. Peers share the log, so that only one of
// them notifies; the newest entry wins on all peers. Entries are kept as the bytes that go to files and peers, and
// decoded when they are looked up.
//
// The wall times of an entry are converted to the monotonic clock when it arrives, so a later clock step changes
// neither when a notification is repeated nor when the entry expires. A timestamp in the future counts as the time of
// arrival.
//
// An amendment changes an entry although nothing was sent. It keeps the time of sending, plus a nanosecond so that it
// wins on the peers.
import { splitDelimited, type Delimited } from '../../../protocols/alertmanager/delimited.ts'
import {
  decodeNotification,
  encodeNotification,
  notificationKey,
} from '../../../protocols/alertmanager/notification.ts'
import { msToNs, nsToMs } from '../../../protocols/alertmanager/timestamp.ts'
import { messageOf } from '../../core/base/errors.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { Maintenance } from './maintenance.ts'
import type { LoggedNotification, Notification, NotificationLog, NotifiedReceiver } from './shared-state.ts'
import { StateFile } from './state-file.ts'
import { stateMetrics, type StateMetrics } from './state-metrics.ts'
import type { GossipedState, StateOptions } from './state-options.ts'

/** `bytes` is the encoded message with its length. `sentAtNs` is the wall time by which peers order entries. */
type Entry = Readonly<{ bytes: Uint8Array; sentAtNs: bigint; sentMonotonicMs: number; expiresMonotonicMs: number }>

/** An entry that is dated further ahead than this comes from a wrong clock (see `#isFarAhead`). */
const futureMsMax = dayMs
/** Callers search up to `indexMax`, so a damaged entry must not raise it further. */
const plausibleIndexMax = 1_000

function withoutLengthPrefix(bytes: Uint8Array): Uint8Array {
  let message = bytes
  splitDelimited(bytes, (delimited) => {
    message = delimited.message
  })
  return message
}

export class NotificationStore implements NotificationLog, GossipedState {
  /** The name of this state in messages between peers. */
  readonly key = 'nfl'
  /** Sends a change to the other peers. The cluster replaces this function. */
  broadcast: (data: Uint8Array) => void = () => {}
  readonly #options: StateOptions
  readonly #entries = new Map<string, Entry>()
  readonly #metrics: StateMetrics
  readonly #file: StateFile | null
  readonly #maintenance: Maintenance
  #indexMax = 0
  #isClosed = false

  /**
   * Reads the file. If the disk fails, the state is kept in memory until it works again.
   * @param loadsExpired whether to load expired entries too. This is needed if alerts survive restarts: their
   * resolution is sent only if the log has an entry for them, which may have expired while the process was down.
   */
  constructor(options: StateOptions, loadsExpired = false) {
    this.#options = options
    const { clock, metrics, file, logger } = options
    this.#metrics = stateMetrics(metrics, 'alertmanager_nflog', 'notification log')

    const loadMessage = ({ whole, message }: Delimited): void => void this.#storeIfNewer(message, whole, loadsExpired)
    const encodeAll = (): Uint8Array[] => Array.from(this.#entries.values(), ({ bytes }) => bytes)
    this.#file = file === null ? null : new StateFile({ ...file, clock, logger }, loadMessage, encodeAll)
    this.#maintenance = new Maintenance(options, this.#metrics, this.#file, () => this.#removeExpired())
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }
  get retentionMs(): number {
    return this.#options.retentionMs
  }
  get indexMax(): number {
    return this.#indexMax
  }

  lookUp(groupKey: string, receiver: NotifiedReceiver): LoggedNotification | null {
    const { clock } = this.#options
    const startMs = clock.monotonicMs()
    this.#metrics.queries.inc()
    const entry = this.#entries.get(notificationKey(groupKey, receiver))
    if (entry === undefined) return null

    const { sentAtNs, expiresAtNs, ...notification } = decodeNotification(withoutLengthPrefix(entry.bytes))
    this.#metrics.querySeconds.observe((clock.monotonicMs() - startMs) / 1000)
    return {
      ...notification,
      sentAtMs: nsToMs(sentAtNs),
      sentMonotonicMs: entry.sentMonotonicMs,
      expiresAtMs: nsToMs(expiresAtNs),
    }
  }

  /** Records a notification that was just sent. The entry expires after `keepMs`. */
  record(notification: Notification, keepMs: number): Promise<void> {
    const { clock } = this.#options
    const last = this.#entries.get(notificationKey(notification.groupKey, notification.receiver))
    // Always newer than the last entry, even if the clock has not advanced, was set back, or a peer's clock is ahead
    const sentAtMsMin = last === undefined || this.#isFarAhead(last.sentAtNs) ? 0 : nsToMs(last.sentAtNs) + 1
    const sentAtNs = msToNs(Math.max(sentAtMsMin, clock.nowMs()))
    return this.#write(notification, keepMs, sentAtNs, this.#monotonicMs())
  }

  amend(notification: Notification, keepMs: number): Promise<void> {
    const last = this.#entries.get(notificationKey(notification.groupKey, notification.receiver))
    if (last === undefined) return this.record(notification, keepMs)
    return this.#write(notification, keepMs, last.sentAtNs + 1n, last.sentMonotonicMs)
  }

  copy(groupKey: string, from: NotifiedReceiver, to: NotifiedReceiver): void {
    const entry = this.#entries.get(notificationKey(groupKey, from))
    const before = this.#entries.get(notificationKey(groupKey, to))
    if (entry === undefined || (before !== undefined && !this.#replaces(entry.sentAtNs, before.sentAtNs))) return

    const bytes = encodeNotification({ ...decodeNotification(withoutLengthPrefix(entry.bytes)), receiver: to })
    this.#store(groupKey, to, { ...entry, bytes })
    this.broadcast(bytes)
    void this.#file?.append(bytes)
  }

  #store(groupKey: string, receiver: NotifiedReceiver, entry: Entry): void {
    this.#entries.set(notificationKey(groupKey, receiver), entry)
    this.#indexMax = Math.max(this.#indexMax, Math.min(receiver.index, plausibleIndexMax))
  }

  async #write(notification: Notification, keepMs: number, sentAtNs: bigint, sentMonotonicMs: number): Promise<void> {
    const bytes = encodeNotification({
      ...notification,
      sentAtNs,
      expiresAtNs: msToNs(this.#options.clock.nowMs() + keepMs),
    })
    const entry = { bytes, sentAtNs, sentMonotonicMs, expiresMonotonicMs: this.#monotonicMs() + keepMs }
    this.#store(notification.groupKey, notification.receiver, entry)
    this.broadcast(bytes)
    const isDurable = await this.#file?.append(bytes)
    if (isDurable === false) this.#metrics.maintenanceErrors.inc()
  }

  /** In whole milliseconds like wall time, so that differences are exact. */
  #monotonicMs(): number {
    return Math.floor(this.#options.clock.monotonicMs())
  }

  encode(): Uint8Array {
    const nowMs = this.#monotonicMs()
    const parts: Uint8Array[] = []
    for (const { bytes, expiresMonotonicMs } of this.#entries.values())
      if (expiresMonotonicMs > nowMs) parts.push(bytes)
    return Buffer.concat(parts)
  }

  /** Takes entries from a peer. With `passOn`, those that are new to this store are broadcast to the other peers. */
  merge(data: Uint8Array, passOn: boolean): void {
    if (this.#isClosed) return
    const { logger } = this.#options
    const end = splitDelimited(data, ({ whole, message }) => {
      try {
        const bytes = this.#storeIfNewer(message, whole)
        if (bytes === null) return
        void this.#file?.append(bytes)
        if (!passOn) return
        this.broadcast(bytes)
        this.#metrics.passedOn.inc()
      } catch (thrown) {
        logger.warn({ err: messageOf(thrown) }, 'A peer sent a notification that cannot be read')
      }
    })
    if (end < data.length) logger.warn({ bytes: data.length - end }, 'A peer sent notifications that are not whole')
  }

  /**
   * Whether a wrong clock has dated an entry far in the future. Such an entry counts as the oldest, or all later
   * timestamps would have to follow it, and each restart would postpone the next repeat.
   */
  #isFarAhead(sentAtNs: bigint): boolean {
    return nsToMs(sentAtNs) > this.#options.clock.nowMs() + futureMsMax
  }

  /** Whether an entry replaces the stored one. If only one of them is from a wrong clock, the other one wins. */
  #replaces(sentAtNs: bigint, storedNs: bigint): boolean {
    const isStoredAhead = this.#isFarAhead(storedNs)
    if (this.#isFarAhead(sentAtNs) !== isStoredAhead) return isStoredAhead
    return sentAtNs > storedNs
  }

  /**
   * Stores an entry if it is newer than the known one and has not expired. Returns the stored bytes, or null.
   * @param whole the same message with its length before it
   */
  #storeIfNewer(message: Uint8Array, whole: Uint8Array, mayBeExpired = false): Uint8Array | null {
    const { groupKey, receiver, sentAtNs, expiresAtNs } = decodeNotification(message, { headOnly: true })
    const nowMs = this.#options.clock.nowMs()
    const monotonicMs = this.#monotonicMs()
    const remainingMs = nsToMs(expiresAtNs) - nowMs
    if (!mayBeExpired && remainingMs <= 0) return null

    const before = this.#entries.get(notificationKey(groupKey, receiver))
    if (before !== undefined && !this.#replaces(sentAtNs, before.sentAtNs)) return null

    // `slice` would not copy a Buffer, and the entry would keep the peer's whole message in memory
    const bytes = new Uint8Array(whole)
    // An entry from a wrong clock counts as sent at the epoch, so that its repeat is due
    const ageMs = this.#isFarAhead(sentAtNs) ? nowMs : Math.max(0, nowMs - nsToMs(sentAtNs))
    // Equal milliseconds mean an amendment, which adds a nanosecond to the timestamp. A new notification adds at least
    // a millisecond.
    const isAmended = before !== undefined && nsToMs(before.sentAtNs) === nsToMs(sentAtNs)
    const sentMonotonicMs = isAmended ? before.sentMonotonicMs : monotonicMs - ageMs
    this.#store(groupKey, receiver, { bytes, sentAtNs, sentMonotonicMs, expiresMonotonicMs: monotonicMs + remainingMs })
    return bytes
  }

  /**
   * Peers that run Prometheus' Alertmanager let entries expire after twice the repeat interval, which may be before the
   * next flush of the group. So expired entries are kept for one more maintenance interval.
   */
  #removeExpired(): void {
    const endedMs = this.#monotonicMs() - this.#options.maintenanceMs
    for (const [key, { expiresMonotonicMs }] of this.#entries)
      if (expiresMonotonicMs <= endedMs) this.#entries.delete(key)
  }

  /** Rewrites the file and closes it. */
  close(): Promise<void> {
    // Peers may still send entries for a moment; `merge` now ignores them
    this.#isClosed = true
    return this.#maintenance.close()
  }
}
