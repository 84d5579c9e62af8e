// What the notification pipeline needs from the rest of the Alertmanager. These objects outlive a reload of the
// configuration. Peers are the Alertmanagers of a cluster, which notify in turns to avoid duplicates.
import type { Logger } from '../../../core/base/logger.ts'
import type { Rng } from '../../../core/base/rng.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Alert } from '../alerts/alert.ts'
import type { EventRecorder } from '../events/recorder.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import type { NotificationLog, Peer } from '../shared-state.ts'
import type { Decisions } from './decisions.ts'
import type { DeliveryLog } from './delivery-log.ts'
import type { GroupSnapshot } from './group-snapshot.ts'
import type { NotificationMetrics } from './notification-metrics.ts'
import type { RunningSends } from './running-sends.ts'
import type { UndeliveredAlerts } from './undelivered.ts'

export type NotificationResult = Readonly<{
  atMs: number
  groupKey: string
  receiver: string
  /** Such as `slack[0]`. */
  integration: string
  outcome: 'sent' | 'failed'
  /** Why it was sent; '' if it has failed. */
  reason: string
  /** Why it has failed, or was sent as plain text; otherwise ''. */
  error: string
}>

/** Adds notifications to the history of incidents (periods in which an alert fires). It never waits or throws. */
export interface NotificationRecorder {
  /** @param alerts the alerts in the notification, with their state at `snapshotMs`. */
  notified(alerts: readonly Alert[], snapshotMs: number, result: NotificationResult): void
  /**
   * Called once per flush (one pass of a group through the pipeline), to record the inhibited, silenced and muted
   * alerts of the snapshot.
   */
  suppressed(group: AlertGroup, snapshot: GroupSnapshot): void
  /** Resolved alerts that the group's receiver may never have been notified of, although nothing mutes them. */
  missed(group: AlertGroup, alerts: readonly Alert[]): void
  /** Whether the incident says that the alert was resolved only because its target was lost. */
  hasDataEnded(alert: Alert): boolean
}

export type PipelineDependencies = Readonly<{
  clock: Clock
  random: Pick<Rng, 'next'>
  logger: Logger
  metrics: NotificationMetrics
  /** The notification log: what each receiver was last told. */
  log: NotificationLog
  /** This Alertmanager as a member of its cluster. */
  peer: Pick<Peer, 'position' | 'turns' | 'sharesAlerts' | 'settled' | 'members' | 'standing'>
  /** How long this peer waits for each peer before it. */
  peerTimeoutMs: number
  /** The notifications that peers are still sending. Absent without peers. */
  sends?: RunningSends | undefined
  /** Records why alerts were or were not notified, so that users can look it up. */
  decisions: Decisions
  /** Records whether each integration delivers or is failing. */
  deliveries: DeliveryLog
  /** The alerts that were due and that receivers still lack. */
  undelivered: UndeliveredAlerts
  /** Only in the Alertmanager that is embedded in the server. */
  incidents?: NotificationRecorder | undefined
  /** Whether entries of the notification log also list muted alerts. */
  mutedInLog?: boolean
  /** --notify.retry-for, which also gives slow receivers more time (request-times.ts). Default: 0. */
  retryForMs?: number
  /** Null if events are not recorded. */
  events: EventRecorder | null
  /** The URL of this Alertmanager for users, without a slash at the end. */
  externalUrl: string
}>

/** How long this peer leaves a notification to the peers before it. */
export function turnMs({ peer, peerTimeoutMs }: PipelineDependencies): number {
  // Unless the cluster says otherwise, a peer waits one timeout for each peer before it
  return (peer.turns?.() ?? peer.position()) * peerTimeoutMs
}
