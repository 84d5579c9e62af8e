// One integration of a configured receiver, such as `team/slack[0]`, and all that this peer knows about it.
//
//   until a reload    its gate, how long its requests take, which notifications it has redirected, and which
//                     resolutions it has got
//   across reloads    by group, the alerts that it may have, or lacks, although the notification log does not say so:
//                       unsure        a failed attempt may have delivered them
//                       unshared      it has got them during a partition, so another peer's entry may omit them
//                       undelivered   they were due, but it has not got them yet (undelivered.ts)
import type { Cancellation } from '../../../core/base/cancel.ts'
import type { Receiver } from '../notification.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import { standingOf, type LoggedNotification, type NotifiedReceiver } from '../shared-state.ts'
import { hashesOf, notifiedHashes, type Unsure } from './decide.ts'
import type { PipelineDependencies } from './dependencies.ts'
import { Gate } from './gate.ts'
import type { GroupSnapshot } from './group-snapshot.ts'
import { IntegrationLog } from './integration-log.ts'
import { RedirectBackoff } from './redirect-backoff.ts'
import { RequestTimes } from './request-times.ts'
import { SentResolutions } from './sent-resolutions.ts'
import { destinationOf } from './undelivered.ts'

/**
 * The unsure and unshared alerts of all destinations and groups. A reload shares these maps instead of copying them,
 * because requests of the previous configuration may still be running.
 */
export type UnloggedAlerts = Readonly<{ unsure: Map<string, Unsure>; unshared: Map<string, ReadonlySet<bigint>> }>

export class Destination {
  readonly receiver: Receiver
  /** `groupName` is the name of the configured receiver. */
  readonly name: NotifiedReceiver
  /** `team/slack[0]` */
  readonly printedName: string
  readonly log: IntegrationLog
  readonly gate: Gate
  readonly requestTimes: RequestTimes
  readonly redirects = new RedirectBackoff()
  readonly resolutions = new SentResolutions()
  readonly #deps: PipelineDependencies
  readonly #unlogged: UnloggedAlerts

  constructor(
    deps: PipelineDependencies,
    receiverName: string,
    receiver: Receiver,
    unlogged: UnloggedAlerts,
    stopSignal: Cancellation,
  ) {
    const { integration, index } = receiver
    this.receiver = receiver
    this.name = { groupName: receiverName, integration, index }
    this.printedName = `${receiverName}/${integration}[${index}]`
    this.log = new IntegrationLog(deps, receiver, this.name)
    this.gate = new Gate(deps.clock, stopSignal)
    this.requestTimes = new RequestTimes(integration, deps.retryForMs ?? 0)
    this.#deps = deps
    this.#unlogged = unlogged
  }

  unsure(group: AlertGroup): Unsure | undefined {
    return this.#unlogged.unsure.get(this.#keyOf(group))
  }

  unshared(group: AlertGroup): ReadonlySet<bigint> | undefined {
    return this.#unlogged.unshared.get(this.#keyOf(group))
  }

  /** The hashes of the alerts that it may have been paged for, and whose resolution it therefore needs. */
  pagedHashes(group: AlertGroup): ReadonlySet<bigint> {
    const notified = notifiedHashes(this.log.lookUp(group.key), this.unsure(group))
    return new Set([...notified, ...(this.unshared(group) ?? [])])
  }

  /** The snapshot with the undelivered alerts as firing. The same object if none of them has ended. */
  withUndelivered(group: AlertGroup, snapshot: GroupSnapshot, entry: LoggedNotification | null): GroupSnapshot {
    const { receiver } = this
    // A receiver that redirects may have accepted the page, and would get it again for days after the alert has ended.
    // It gets the resolution instead, which also tells it what it may have missed.
    if (receiver.sendResolved && this.redirects.has(group.key)) return snapshot
    return this.#deps.undelivered.asFiring(group, snapshot, { receiver, entry })
  }

  noteDelivered(group: AlertGroup, snapshot: GroupSnapshot): void {
    this.forget(group)
    // On either side of a partition, the other side's log entry may later replace that of this notification
    if (snapshot.hasUnsharedAlerts || !standingOf(this.#deps.peer).hasAllNodes)
      this.#unlogged.unshared.set(this.#keyOf(group), new Set(hashesOf(snapshot).firing))
  }

  /** Notes that it may have accepted these alerts, although the attempt has failed. */
  noteUnsure(group: AlertGroup, snapshot: GroupSnapshot): void {
    const { firing, resolved } = hashesOf(snapshot)
    const before = this.unsure(group)
    this.#unlogged.unsure.set(this.#keyOf(group), {
      firing: new Set([...(before?.firing ?? []), ...firing]),
      resolved: new Set([...(before?.resolved ?? []), ...resolved]),
      monotonicMs: Math.floor(this.#deps.clock.monotonicMs()),
    })
  }

  forgetUnsure(group: AlertGroup): void {
    this.#unlogged.unsure.delete(this.#keyOf(group))
  }

  forgetUndelivered(group: AlertGroup): void {
    this.#deps.undelivered.forget(group, this.receiver)
  }

  /** Releases all state of a group. */
  forget(group: AlertGroup): void {
    this.forgetUnsure(group)
    this.#unlogged.unshared.delete(this.#keyOf(group))
    this.forgetUndelivered(group)
    this.redirects.forget(group.key)
  }

  /** Stays the same if a reload renumbers the integration. */
  #keyOf(group: AlertGroup): string {
    return `${this.name.groupName}/${destinationOf(this.receiver)} ${group.key}`
  }
}
