// The notification log: which alerts each receiver was notified of, by group. Peers share the log, so that only one of them notifies; the
// newest entry wins on all peers.
// Entries are kept as the bytes that go to files and peers, and decoded when they are looked up.
import { splitDelimited } from '../../protocols/alertmanager/delimited.ts'
import { decodeNotification, encodeNotification, notificationKey } from '../../protocols/alertmanager/notification.ts'
import { msToNs, nsToMs } from '../../protocols/alertmanager/timestamp.ts'
import { messageOf } from '../base/errors.ts'
import { Maintenance } from './maintenance.ts'
import type { Notification, NotificationLog, NotifiedReceiver } from './shared-state.ts'
import { StateFile } from './state-file.ts'
import { stateMetrics, type StateMetrics } from './state-metrics.ts'
import type { GossipedState, StateOptions } from './state-options.ts'

type Entry = Readonly<{ bytes: Uint8Array; sentAtNs: bigint; expiresAtMs: number }>

const futureMsMax = 86_400_000

export class NotificationStore implements NotificationLog, GossipedState {
  readonly key = 'nfl'
  broadcast: (data: Uint8Array) => void = () => {}
  readonly #options: StateOptions
  readonly #entries = new Map<string, Entry>()
  readonly #metrics: StateMetrics
  readonly #file: StateFile | null
  readonly #maintenance: Maintenance
  #closed = false

  /**
   * Reads the file. If the disk fails, the state is kept in memory until it works again.
   * @param loadsExpired whether alerts are restored too. Their resolution needs the entries that expired while the process was down.
   */
  constructor(options: StateOptions, loadsExpired = false) {
    this.#options = options
    const { clock, metrics, file, logger } = options
    this.#metrics = stateMetrics(metrics, 'alertmanager_nflog', 'notification log')
    this.#file =
      file === null
        ? null
        : new StateFile(
            { ...file, clock, logger },
            ({ whole, message }) => void this.#keep(message, whole, loadsExpired),
            () => Array.from(this.#entries.values(), ({ bytes }) => bytes),
          )
    this.#maintenance = new Maintenance(options, this.#metrics, this.#file, () => this.#collect())
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }
  get retentionMs(): number {
    return this.#options.retentionMs
  }

  lookUp(groupKey: string, receiver: NotifiedReceiver): (Notification & Readonly<{ sentAtMs: number }>) | null {
    const { clock } = this.#options
    const startMs = clock.monotonicMs()
    this.#metrics.queries.inc()
    const entry = this.#entries.get(notificationKey(groupKey, receiver))
    if (entry === undefined) return null
    let message = entry.bytes
    splitDelimited(entry.bytes, (delimited) => (message = delimited.message))
    const { sentAtNs, expiresAtNs: _, ...notification } = decodeNotification(message)
    this.#metrics.querySeconds.observe((clock.monotonicMs() - startMs) / 1000)
    return { ...notification, sentAtMs: this.#isFuture(sentAtNs) ? 0 : nsToMs(sentAtNs) }
  }

  async record(notification: Notification, keepMs: number, sentAtMs?: number): Promise<void> {
    const { clock } = this.#options
    const nowMs = clock.nowMs()
    const key = notificationKey(notification.groupKey, notification.receiver)
    // always newer than the last entry, even if the clock has not advanced or a peer's clock is ahead
    const lastNs = this.#entries.get(key)?.sentAtNs ?? 0n
    const stampNs = msToNs(sentAtMs ?? nowMs)
    const sentAtNs = lastNs < stampNs || this.#isFuture(lastNs) ? stampNs : lastNs + 1n
    const expiresAtMs = nowMs + keepMs
    const bytes = encodeNotification({ ...notification, sentAtNs, expiresAtNs: msToNs(expiresAtMs) })
    this.#entries.set(key, { bytes, sentAtNs, expiresAtMs })
    this.broadcast(bytes)
    if ((await this.#file?.append(bytes)) === false) this.#metrics.maintenanceErrors.inc()
  }

  encode(): Uint8Array {
    const nowMs = this.#options.clock.nowMs()
    const parts: Uint8Array[] = []
    for (const { bytes, expiresAtMs } of this.#entries.values()) if (expiresAtMs > nowMs) parts.push(bytes)
    return Buffer.concat(parts)
  }

  merge(data: Uint8Array, passOn: boolean): void {
    if (this.#closed) return
    const { logger } = this.#options
    const end = splitDelimited(data, ({ whole, message }) => {
      try {
        const bytes = this.#keep(message, whole)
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
   * Whether a wrong clock has dated an entry in the future. Such an entry counts as the oldest, or it would hold back repeated
   * notifications until that time.
   */
  #isFuture(sentAtNs: bigint): boolean {
    return nsToMs(sentAtNs) > this.#options.clock.nowMs() + futureMsMax
  }

  #replaces(sentAtNs: bigint, knownNs: bigint): boolean {
    const isKnownFuture = this.#isFuture(knownNs)
    return this.#isFuture(sentAtNs) === isKnownFuture ? sentAtNs > knownNs : isKnownFuture
  }

  /** Stores an entry if it is newer than the known one and has not expired. @returns the stored bytes, or null */
  #keep(message: Uint8Array, whole: Uint8Array, mayBeExpired = false): Uint8Array | null {
    const { groupKey, receiver, sentAtNs, expiresAtNs } = decodeNotification(message, true)
    const expiresAtMs = nsToMs(expiresAtNs)
    if (!mayBeExpired && expiresAtMs <= this.#options.clock.nowMs()) return null
    const key = notificationKey(groupKey, receiver)
    const before = this.#entries.get(key)
    if (before !== undefined && !this.#replaces(sentAtNs, before.sentAtNs)) return null
    // `slice` would not copy a Buffer, and the entry would keep the peer's whole message in memory
    const bytes = new Uint8Array(whole)
    this.#entries.set(key, { bytes, sentAtNs, expiresAtMs })
    return bytes
  }

  /**
   * Peers that run Prometheus' Alertmanager let entries expire after twice the repeat interval, which may be before the next flush of the
   * group. So expired entries are kept for one more maintenance interval.
   */
  #collect(): void {
    const { clock, maintenanceMs } = this.#options
    const endedMs = clock.nowMs() - maintenanceMs
    for (const [key, { expiresAtMs }] of this.#entries) if (expiresAtMs <= endedMs) this.#entries.delete(key)
  }

  /** Rewrites the file and closes it. */
  close(): Promise<void> {
    // peers may still send entries for a moment
    this.#closed = true
    return this.#maintenance.close()
  }
}
