// The dependencies of notifying that do not depend on the configuration.
import type { Logger } from '../../base/logger.ts'
import type { Rng } from '../../base/rng.ts'
import type { Clock } from '../../ports/clock.ts'
import type { EventRecorder } from '../events/recorder.ts'
import type { NotificationLog, Peer } from '../shared-state.ts'
import type { Decisions } from './decisions.ts'
import type { NotificationMetrics } from './notification-metrics.ts'
import type { RunningSends } from './running-sends.ts'

export type PipelineDependencies = Readonly<{
  clock: Clock
  random: Pick<Rng, 'next'>
  logger: Logger
  metrics: NotificationMetrics
  log: NotificationLog
  peer: Pick<Peer, 'position' | 'turns' | 'sharesAlerts' | 'settled' | 'members'>
  /** How long this peer waits for each peer before it. */
  peerTimeoutMs: number
  /** Absent without peers. */
  sends?: RunningSends | undefined
  decisions: Decisions
  /** Entries of the notification log also name muted alerts. */
  mutedInLog?: boolean
  /** Null if events are not recorded. */
  events: EventRecorder | null
  /** Without a slash at the end. */
  externalUrl: string
}>

/** How long this peer leaves a notification to the peers before it. */
export function turnMs({ peer, peerTimeoutMs }: PipelineDependencies): number {
  return (peer.turns?.() ?? peer.position()) * peerTimeoutMs
}
