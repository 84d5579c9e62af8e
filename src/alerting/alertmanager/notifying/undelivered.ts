// An alert that was due still pages if it ends before its receiver has got it.
//
// Alertmanager sends the alerts as they were when the flush began, however long it waits for other peers or retries.
// Our pipeline takes a new snapshot after each wait, to see new silences. So it notes which firing alerts each receiver
// lacks, and treats these as firing until one peer has delivered them. Their resolution follows at once.
//
// Like Alertmanager, the next flush forgets those that have ended, unless --notify.retry-for keeps them. Longer flushes
// would not do, because they delay the group's other receivers. The alerts themselves stay in their group, and
// undelivered-file.ts keeps the notes across a restart.
import type { Logger } from '../../../core/base/logger.ts'
import { dayMs, hourMs } from '../../../core/base/time/units.ts'
import { momentOf } from '../../../core/model/moment.ts'
import { isResolved, type Alert } from '../alerts/alert.ts'
import type { Receiver } from '../notification.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import { hashesOf } from './decide.ts'
import type { GroupSnapshot } from './group-snapshot.ts'
import { openHashes, type LastNotification } from './reason.ts'

/** The most ended alerts that are kept for one integration of a group. They must fit into one notification. */
const endedPerIntegrationMax = 1_000
/** The same for all groups and integrations together. */
const endedMax = 10_000

/** What the integrations of one group lack. */
export type Backlog = Readonly<{
  /** The hashes of the alerts, by the destination of each integration. */
  hashes: Map<string, ReadonlySet<bigint>>
  /**
   * The time of the snapshot that had them. The time of a failure would not do: while a request hangs, another peer may
   * send both the alerts and their resolution.
   */
  monotonicMs: number
  /** How many of them had ended at that time. */
  endedCount: number
  /** The alerts of the group in that snapshot that are firing or lacked. Empty until an attempt has failed. */
  alerts: readonly Alert[]
}>

/** An integration, and its last notification from any peer. */
export type Recipient = Readonly<{ receiver: Receiver; entry: LastNotification | null }>

export class UndeliveredAlerts {
  /** Called when a backlog that must outlast a restart has changed; with null when it has ended. */
  onChange: (key: string, backlog: Backlog | null) => void = () => {}
  readonly #retryForMs: number
  readonly #logger: Logger
  /** By `keyOf`, the most recently noted last. */
  readonly #backlogs = new Map<string, Backlog>()
  /** The keys of the backlogs for which an attempt has failed. The others usually end within milliseconds. */
  readonly #failed = new Set<string>()
  #endedCount = 0

  /** @param retryForMs how long after its end an alert is still due in a new flush. */
  constructor(retryForMs: number, logger: Logger) {
    this.#retryForMs = retryForMs
    this.#logger = logger
  }

  /** Notes the alerts that are due in a flush: those that fire at its start, and those that were due before. */
  note(group: AlertGroup, first: GroupSnapshot, recipients: readonly Recipient[]): void {
    const key = keyOf(group)
    if (!this.#backlogs.has(key)) this.#store(key, this.#ofFormerGroups(first, recipients))
    const before = this.#backlogs.get(key)
    if (before !== undefined) passOnToNewDestinations(before, recipients)

    const { firing } = hashesOf(first)
    const hashes = new Map<string, ReadonlySet<bigint>>()
    const othersEndedCount = this.#endedCount - (before?.endedCount ?? 0)
    let endedCount = 0
    for (const recipient of recipients) {
      const room = Math.min(endedPerIntegrationMax, endedMax - othersEndedCount - endedCount)
      const ended = this.#endedToKeep(group, first, recipient, Math.max(0, room))
      endedCount += ended.length

      const { receiver, entry } = recipient
      const due = new Set([...firing, ...ended.map(({ identity }) => identity.hash)])
      const lacked = entry === null ? due : due.difference(new Set(openHashes(entry)))
      if (lacked.size > 0) hashes.set(destinationOf(receiver), lacked)
    }

    this.#store(key, { hashes, monotonicMs: first.monotonicMs, endedCount, alerts: [] })
    if (this.#failed.has(key)) this.#publish(group, first.atMs)
    this.#removeAbandoned(first.monotonicMs)
  }

  /** A change of the routes gives alerts a new group. Its integrations still lack what they lacked in the old one. */
  #ofFormerGroups(first: GroupSnapshot, recipients: readonly Recipient[]): Backlog | null {
    if (this.#failed.size === 0) return null
    const ended = new Set(first.notifiable.filter((alert) => isResolved(alert, first.atMs)).map(hashOf))
    if (ended.size === 0) return null

    const hashes = new Map<string, ReadonlySet<bigint>>()
    for (const { receiver, entry } of recipients) {
      if (entry !== null) continue
      const destination = destinationOf(receiver)
      const lackedByGroup = this.#failed.values().map((key) => this.#backlogs.get(key)!.hashes.get(destination))
      const lacked = new Set(lackedByGroup.flatMap((ofGroup) => ofGroup?.intersection(ended) ?? []))
      if (lacked.size > 0) hashes.set(destination, lacked)
    }
    return { hashes, monotonicMs: first.monotonicMs, endedCount: 0, alerts: [] }
  }

  /** The ended alerts that stay due for an integration: at most `room`, the latest first. */
  #endedToKeep(group: AlertGroup, first: GroupSnapshot, recipient: Recipient, room: number): Alert[] {
    const recent = this.#endedAlerts(group, first, recipient)
      .filter(({ endsAt }) => first.atMs - endsAt.ms < this.#retryForMs)
      .sort((a, b) => b.endsAt.ms - a.endsAt.ms)
    if (recent.length > room) {
      const fields = { aggrGroup: group.key, receiver: group.route.receiver, numAlerts: recent.length - room }
      this.#logger.warn(fields, 'Too many ended alerts wait for failing receivers: some will not be sent')
    }
    return recent.slice(0, room)
  }

  /** To be called after a failed attempt. From then on, the group's backlog outlasts a restart. */
  noteFailure(group: AlertGroup, nowMs: number): void {
    const key = keyOf(group)
    if (this.#failed.has(key) || !this.#backlogs.has(key)) return
    this.#failed.add(key)
    this.#publish(group, nowMs)
  }

  #publish(group: AlertGroup, nowMs: number): void {
    const key = keyOf(group)
    const lacked = this.lackedByAny(group)
    const alerts = [...group.alerts()].filter((alert) => !isResolved(alert, nowMs) || lacked.has(alert.identity.hash))
    const backlog = { ...this.#backlogs.get(key)!, alerts }
    this.#backlogs.set(key, backlog)
    this.onChange(key, backlog)
  }

  forget(group: AlertGroup, receiver: Receiver): void {
    const key = keyOf(group)
    const backlog = this.#backlogs.get(key)
    const destination = destinationOf(receiver)
    if (backlog?.hashes.has(destination) !== true) return

    // The empty set keeps the next flush from taking the destination for a new one
    backlog.hashes.set(destination, new Set())
    if (backlog.hashes.values().every(({ size }) => size === 0)) this.#store(key, null)
    else if (this.#failed.has(key)) this.onChange(key, backlog)
  }

  /** The hashes of the group's alerts that at least one integration lacks. */
  lackedByAny(group: AlertGroup): ReadonlySet<bigint> {
    const byDestination = this.#backlogs.get(keyOf(group))?.hashes.values() ?? []
    return new Set([...byDestination].flatMap((hashes) => [...hashes]))
  }

  /** The snapshot with the undelivered alerts as firing, unless they are muted. The same object if none has ended. */
  asFiring(group: AlertGroup, snapshot: GroupSnapshot, recipient: Recipient): GroupSnapshot {
    const ended = new Set(this.#endedAlerts(group, snapshot, recipient))
    if (ended.size === 0) return snapshot

    // Any time in the future will do, because receivers do not see the end of a firing alert
    const endsAt = momentOf(snapshot.atMs + hourMs)
    const notifiable = snapshot.notifiable.map((alert) => (ended.has(alert) ? { ...alert, endsAt } : alert))
    return { ...snapshot, notifiable }
  }

  #endedAlerts(group: AlertGroup, { notifiable, atMs }: GroupSnapshot, { receiver, entry }: Recipient): Alert[] {
    const backlog = this.#backlogs.get(keyOf(group))
    const lacked = backlog?.hashes.get(destinationOf(receiver))
    if (backlog === undefined || lacked === undefined) return []
    if (entry !== null && entry.sentMonotonicMs > backlog.monotonicMs) return []

    const isSentByPeer = sentAlerts(entry)
    return notifiable.filter(
      (alert) => isResolved(alert, atMs) && lacked.has(alert.identity.hash) && !isSentByPeer(alert),
    )
  }

  /** The backlogs that must outlast a restart. */
  toSave(): [string, Backlog][] {
    return Array.from(this.#failed, (key) => [key, this.#backlogs.get(key)!])
  }

  /** Takes a saved backlog, unless it is too old. Returns whether it was taken. */
  restore(key: string, backlog: Backlog, nowMonotonicMs: number): boolean {
    if (nowMonotonicMs - backlog.monotonicMs >= this.#retryForMs) return false
    this.#store(key, backlog)
    this.#failed.add(key)
    return true
  }

  /** Replaces a backlog. An empty one is removed. */
  #store(key: string, backlog: Backlog | null): void {
    this.#endedCount -= this.#backlogs.get(key)?.endedCount ?? 0
    this.#backlogs.delete(key)
    if (backlog !== null && backlog.hashes.size > 0) {
      this.#backlogs.set(key, backlog)
      this.#endedCount += backlog.endedCount
    } else if (this.#failed.delete(key)) {
      this.onChange(key, null)
    }
  }

  /** Removes the backlogs of groups that are no longer flushed, because their routes have changed. */
  #removeAbandoned(nowMonotonicMs: number): void {
    for (const [key, { monotonicMs }] of this.#backlogs) {
      if (nowMonotonicMs - monotonicMs < Math.max(this.#retryForMs, dayMs)) return
      this.#store(key, null)
    }
  }
}

const hashOf = ({ identity }: Alert): bigint => identity.hash
const keyOf = ({ key, route }: AlertGroup): string => `${route.receiver} ${key}`

/** Identifies an integration in its receiver, also after a reload has renumbered it. */
export function destinationOf({ integration, index, destination }: Receiver): string {
  return `${integration}[${destination ?? index}]`
}

/**
 * A failing integration is often repaired by a new one, which replaces it at once or later. So a new one gets the
 * alerts that removed ones lacked, and those that no integration has delivered.
 */
function passOnToNewDestinations({ hashes }: Backlog, recipients: readonly Recipient[]): void {
  const current = new Set(recipients.map(({ receiver }) => destinationOf(receiver)))
  const ofRemoved = [...hashes].flatMap(([destination, lacked]) => (current.has(destination) ? [] : [...lacked]))

  const lackedByEach = recipients
    .filter(({ receiver, entry }) => entry !== null || hashes.has(destinationOf(receiver)))
    .map(({ receiver }) => hashes.get(destinationOf(receiver)) ?? new Set<bigint>())
  const ofAll = lackedByEach.reduce((common, lacked) => common.intersection(lacked), lackedByEach[0] ?? new Set())
  if (ofRemoved.length === 0 && ofAll.size === 0) return

  for (const { receiver, entry } of recipients) {
    const destination = destinationOf(receiver)
    if (entry === null) hashes.set(destination, new Set([...(hashes.get(destination) ?? []), ...ofRemoved, ...ofAll]))
  }
}

/**
 * Returns a test for whether the entry shows an ended alert as sent. An entry that is older than a snapshot may still
 * be news, because a partition has delayed it, or because the clock of its peer is behind.
 */
function sentAlerts(entry: LastNotification | null): (alert: Alert) => boolean {
  if (entry === null) return () => false
  const open = new Set(openHashes(entry))
  const resolved = new Set(entry.resolved)
  // A resolution from before the alert's end belongs to an earlier time that it fired
  return ({ identity: { hash }, endsAt }) => open.has(hash) || (resolved.has(hash) && entry.sentAtMs >= endsAt.ms)
}
