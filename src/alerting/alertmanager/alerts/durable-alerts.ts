// Keeps the alerts of an embedded Alertmanager in a file, and shares them with the other nodes of a hive. A separate
// Alertmanager needs neither, because its senders outlive its restarts and post to all peers.
//
// An alert expires when its sender stops repeating it. But if this process was down, suspended or partitioned, the
// sender could not reach it, and the alert may still fire. Such an alert is renewed: its lifetime starts again. A
// renewal is local and creates no new version. It does not count as a confirmation, so the alert is held (`isHeld` in
// alert.ts) from the time at which it would have expired.
//
// Each update of an alert has a version, a timestamp by which all nodes order the updates. An alert "has ended"
// (`hasEnded`) if an update has recorded it as over. One that has merely expired is resolved, but can still be renewed.
import { splitDelimited, type Delimited } from '../../../../protocols/alertmanager/delimited.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { momentOf } from '../../../core/model/moment.ts'
import { StateFile } from '../state-file.ts'
import type { GossipedState, StateOptions } from '../state-options.ts'
import { decodeAlert, encodeAlert, encodeAlerts } from './alert-encoding.ts'
import type { AlertStore } from './alert-store.ts'
import { confirmedUntilMs, isResolved, type Alert } from './alert.ts'
import { afterClockStep, postedGraceMsMax, stepMsMin } from './clock-steps.ts'
import { hasEnded, isNewer, maySweep, versionOf, withRefireOf } from './versions.ts'

/** The Alertmanager that has the alerts in memory. */
export type AlertHolder = Readonly<{
  store: Pick<AlertStore, 'all' | 'get' | 'identityOf'>
  /** The wall time to which the times of the stored alerts refer. */
  nowMs(): number
  /** The stored alerts, and resolved alerts that have left the store but are yet to be notified. */
  retained(): Iterable<Alert>
  /** Stores and routes alerts as they are. Returns those that fit the limits. */
  replace(alerts: readonly Alert[]): readonly Alert[]
  /** Forgets all alerts without notifying anyone. */
  discard(): void
}>

export type DurableAlertsOptions = Pick<StateOptions, 'clock' | 'logger'> &
  Readonly<{
    file: NonNullable<StateOptions['file']>
    /** Alerts that were resolved until this time may be swept: removed from memory. */
    sweepUntilMs: () => number
    /** Called with the new versions of alerts that this node has created. */
    onSave?: ((alerts: readonly Alert[]) => void) | undefined
  }>

/** Resolved alerts are kept at least this long, so that they replace older versions on all nodes. */
export const resolvedKeptMs = 15 * 60_000
/** Senders repeat an alert before half of its lifetime is over, so an alert with this share left needs no renewal. */
const sufficientShare = 0.6

export class DurableAlerts implements GossipedState {
  /** The name of this state in messages between nodes. */
  readonly key = 'alr'
  /** Sends a change to the other nodes. The cluster replaces this function. */
  broadcast: (data: Uint8Array) => void = () => {}
  readonly #holder: AlertHolder
  readonly #sweepUntilMs: () => number
  readonly #onSave: DurableAlertsOptions['onSave']
  readonly #file: StateFile
  /**
   * Alerts that were read from the file and are yet to be routed. If the disk fails at the start, they arrive later.
   */
  readonly #loaded = new Map<string, Alert>()
  /** False after `discard`: alerts that are read from the file later are ignored. */
  #isFileValid = true

  constructor(holder: AlertHolder, { clock, logger, file, sweepUntilMs, onSave }: DurableAlertsOptions) {
    this.#holder = holder
    this.#sweepUntilMs = sweepUntilMs
    this.#onSave = onSave

    const loadMessage = ({ message }: Delimited): void => {
      if (this.#isFileValid) this.#decodeInto(message, this.#loaded)
    }
    const encodeAll = (): Iterable<Uint8Array> => {
      // An alert that only a group still has is over, even if that copy merely expired. A restart must not renew it.
      const withEnd = (alert: Alert): Alert =>
        hasEnded(alert) || holder.store.get(alert.identity) !== undefined ? alert : asExpired(alert, alert.endsAt.ms)
      const alerts = [...this.#loaded.values(), ...Array.from(holder.retained(), withEnd)]
      // An iterator encodes each alert only when the file is ready to write it
      return alerts.values().map(encodeAlert)
    }
    this.#file = new StateFile({ ...file, clock, logger }, loadMessage, encodeAll)
    this.#routeLoaded()
  }

  #routeLoaded(): void {
    if (this.#loaded.size > 0) this.#adopt([...this.#loaded.values()])
    this.#loaded.clear()
  }

  /** Saves and shares new versions. Resolves when they are durable, or the disk has failed. */
  async save(alerts: readonly Alert[]): Promise<void> {
    if (alerts.length === 0) return
    const bytes = encodeAlerts(alerts)
    this.broadcast(bytes)
    this.#onSave?.(alerts)
    await this.#file.append(bytes)
  }

  /**
   * Encodes the alerts whose version is `sinceMs` or later. Routine exchanges omit older ones, because a rule whose
   * labels keep changing leaves very many resolved alerts.
   */
  encode(sinceMs = -Infinity): Uint8Array {
    return encodeAlerts([...this.#holder.store.all()].filter((alert) => versionOf(alert) >= sinceMs))
  }

  /** Stores the newer ones of the alerts that another node has sent, and appends them to the file. */
  merge(data: Uint8Array): void {
    const received = new Map<string, Alert>()
    splitDelimited(data, ({ message }) => this.#decodeInto(message, received))

    // Resolved alerts that this node may already have swept are ignored. Nodes sweep at different times, and would
    // otherwise give each other old resolutions for ever.
    const sweptMs = this.#sweepUntilMs()
    const isSwept = (alert: Alert): boolean =>
      hasEnded(alert) && maySweep(alert, sweptMs) && !this.#holder.store.get(alert.identity)
    const stored = this.#adopt([...received.values()].filter((alert) => !isSwept(alert)))
    if (stored.length > 0) void this.#file.append(encodeAlerts(stored))
  }

  /** Decodes an alert, and puts it into `newest` unless that has a version which is at least as new. */
  #decodeInto(message: Uint8Array, newest: Map<string, Alert>): void {
    const alert = decodeAlert(message, (labels: Labels) => this.#holder.store.identityOf(labels))
    const stored = newest.get(alert.identity.key)
    if (stored === undefined || isNewer(alert, stored)) newest.set(alert.identity.key, alert)
  }

  /**
   * Stores alerts from a peer or an earlier run, if they are newer than the known versions. Each stays firing or
   * resolved, whatever its age and the clock of the process that it came from. Returns those that were stored.
   */
  #adopt(alerts: readonly Alert[]): readonly Alert[] {
    const nowMs = this.#holder.nowMs()
    const adopted: Alert[] = []
    for (const received of alerts) {
      const stored = this.#holder.store.get(received.identity)
      if (stored !== undefined && !isNewer(received, stored)) {
        const kept = withRefireOf(received, stored)
        if (kept !== stored) adopted.push(kept)
        continue
      }

      const newer = stored === undefined ? received : withRefireOf(stored, received)
      // An update from the future comes from a clock that is ahead, so its times are moved back
      const aheadMs = newer.updatedAtMs - nowMs
      const alert = aheadMs < stepMsMin ? newer : afterClockStep(newer, -aheadMs, nowMs)
      if (!hasEnded(alert)) adopted.push(renewed(alert, nowMs) ?? alert)
      else if (isResolved(alert, nowMs)) adopted.push(alert)
      else adopted.push({ ...alert, endsAt: momentOf(nowMs) })
    }
    return this.#holder.replace(adopted)
  }

  /**
   * Forgets all alerts, also on disk. A node that was drained (taken out of its hive) does this, because its alerts
   * may since have been resolved, and the other nodes may no longer remember those resolutions.
   */
  discard(): void {
    this.#isFileValid = false
    this.#loaded.clear()
    this.#holder.discard()
    void this.compact()
  }

  /** Renews the alerts that have not ended, to give their senders time to repeat them. */
  renew(): void {
    const nowMs = this.#holder.nowMs()
    const unended = [...this.#holder.store.all()].filter((alert) => !hasEnded(alert))
    const renewals = unended.map((alert) => renewed(alert, nowMs)).filter((alert) => alert !== null)
    this.#holder.replace(renewals)
  }

  /** Records which alerts have expired, so that no process renews them. */
  endExpired(): void {
    this.#routeLoaded()
    const nowMs = this.#holder.nowMs()
    const expired: Alert[] = []
    for (const alert of this.#holder.store.all())
      if (isResolved(alert, nowMs) && !hasEnded(alert)) expired.push(asExpired(alert, nowMs))
    if (expired.length > 0) void this.save(this.#holder.replace(expired))
  }

  /** Removes replaced and swept alerts from the file. If that fails, the file stays valid. */
  async compact(): Promise<void> {
    await this.#file.compact().catch(() => {})
  }

  async close(): Promise<void> {
    await this.compact()
    await this.#file.close()
  }
}

const asExpired = (alert: Alert, atMs: number): Alert => ({ ...alert, updatedAtMs: atMs, hasExpired: true })

/** The alert with its lifetime starting now; null if enough of it is left. */
function renewed(alert: Alert, nowMs: number): Alert | null {
  // The lifetime of an alert that another program has posted (it has no `origin`) is capped
  const lifetimeMsMax = alert.origin === undefined ? postedGraceMsMax : Infinity
  const lifetimeMs = Math.min(alert.endsAt.ms - alert.updatedAtMs, lifetimeMsMax)
  const remainingMs = alert.endsAt.ms - nowMs
  if (remainingMs >= sufficientShare * lifetimeMs) return null
  return {
    ...alert,
    updatedAtMs: nowMs,
    endsAt: momentOf(nowMs + lifetimeMs),
    confirmedUntilMs: confirmedUntilMs(alert),
  }
}
