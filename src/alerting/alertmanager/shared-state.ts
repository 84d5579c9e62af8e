/**
 * Interfaces of the state that Alertmanager peers share: silences, the notification log, and the peer itself.
 * silences.ts and notification-log.ts keep the first two; cluster/gossip/ shares them with the other peers. Times are
 * milliseconds since the epoch; the stores keep what peers compare to the nanosecond.
 */
import type { Labels } from '../../core/model/labels.ts'
import type { Notification, NotifiedReceiver } from '../../../protocols/alertmanager/notification.ts'
import type { Silence } from '../../../protocols/alertmanager/silence.ts'

export type { Notification, NotifiedReceiver } from '../../../protocols/alertmanager/notification.ts'
export type { Silence } from '../../../protocols/alertmanager/silence.ts'

// Silences ------------------------------------------------------------------------------------------------------------

export type SilenceState = 'pending' | 'active' | 'expired'

/** A silence as a user requests it. */
export type SilenceDraft = Readonly<
  Omit<Silence, 'id' | 'startsAtMs' | 'updatedAtMs'> & {
    /** The silence to change; '' for a new one. */
    id: string
    /** Null: from now on. */
    startsAtMs: number | null
  }
>

export interface Silences {
  get(id: string): Silence | null
  /** All silences in no order, including ended ones until their retention is over. */
  all(): Iterable<Silence>
  /**
   * Active and pending silences that match an alert. Costs a look-up per label and a test per candidate, however many
   * silences there are.
   * @param withExpired also those that have expired, as long as they are kept.
   */
  matching(labels: Labels, options?: Readonly<{ withExpired?: boolean }>): readonly Silence[]
  /**
   * Creates or changes a silence, by Alertmanager's rules. It is changed in place if its matchers stay the same and the
   * change does not affect the past. Otherwise the old silence ends and a new one begins. Resolves to the id when the
   * change is durable, or, if the disk fails, when it has taken effect in memory.
   * @throws PromhiveError NOT_FOUND where the id is not known, BAD_REQUEST with Alertmanager's text where the draft or
   * a limit forbids it
   */
  set(draft: SilenceDraft): Promise<string>
  /** Ends a silence now. Does nothing if it has already ended. @throws PromhiveError NOT_FOUND */
  expire(id: string): Promise<void>
  count(): Readonly<Record<SilenceState, number>>
  /** Calls the listener after each new or changed silence, also from peers. Returns a function that unsubscribes. */
  onChange(listener: (silence: Silence) => void): () => void
}

/**
 * The state of a silence at `nowMs`. A silence that was active at its last update, or that this update expired, keeps
 * that state even if the clock is set back.
 */
export function silenceState(
  silence: Pick<Silence, 'startsAtMs' | 'endsAtMs' | 'updatedAtMs'>,
  nowMs: number,
): SilenceState {
  const { startsAtMs, endsAtMs, updatedAtMs } = silence
  const wasExpiredByUpdate = endsAtMs === updatedAtMs
  if (nowMs >= endsAtMs || wasExpiredByUpdate) return 'expired'
  const hadStartedAtUpdate = updatedAtMs >= startsAtMs
  return nowMs >= startsAtMs || hadStartedAtUpdate ? 'active' : 'pending'
}

// Notification log ----------------------------------------------------------------------------------------------------

export type LoggedNotification = Notification &
  Readonly<{
    /** The timestamp by which peers order entries. The clock that wrote it may have been wrong. */
    sentAtMs: number
    /** When it was sent, on this process' monotonic clock. Never in the future. */
    sentMonotonicMs: number
    expiresAtMs: number
  }>

export interface NotificationLog {
  /** How long entries are kept: `--data.retention`. An entry is kept longer if its group is checked less often. */
  readonly retentionMs: number
  /** The highest `receiver.index` of its entries. */
  readonly indexMax: number
  lookUp(groupKey: string, receiver: NotifiedReceiver): LoggedNotification | null
  /**
   * Records a notification that was just sent. `lookUp` and the other peers see the entry at once; resolves when it is
   * durable. Never rejects: the notification has been sent, and disk errors are logged and counted.
   * @param keepMs how long the entry is kept, from now
   */
  record(notification: Notification, keepMs: number): Promise<void>
  /** Like `record`, but changes an entry although nothing was sent. An existing entry keeps its time of sending. */
  amend(notification: Notification, keepMs: number): Promise<void>
  /** Stores an entry under another name too, with its times. Does nothing if that name has a newer one. */
  copy(groupKey: string, from: NotifiedReceiver, to: NotifiedReceiver): void
}

// Peer ----------------------------------------------------------------------------------------------------------------

export type Member = Readonly<{ name: string; address: string }>

export interface Peer {
  /** '' where there is no cluster. */
  readonly name: string
  /**
   * `settling` until the list of members stops changing. Meanwhile alerts are accepted, but notifications wait. Also
   * while the state of a gossip cluster cannot be read, for which notifications do not wait.
   */
  status(): 'ready' | 'settling' | 'disabled'
  /** Resolves when notifications may be sent. */
  readonly settled: Promise<void>
  /** Live members by name, this one among them. */
  members(): readonly Member[]
  /** Addresses of configured peers that are not members now. */
  missing(): readonly string[]
  /** Index of this peer in `members`: the number of peers that notify before this one. */
  position(): number
  /** How many peer timeouts this peer waits before it notifies. Default: its position. */
  turns?(): number
  /** Whether all members have the same alerts. Default: that depends on the senders. */
  readonly sharesAlerts?: boolean
  /** Only the peer of an embedded Alertmanager has one, so use `standingOf`. */
  standing?(): Standing
  /** Announces to the other peers that this one leaves, and closes. */
  close(): Promise<void>
}

/**
 * Whether a node may notify now, and what it knows about partitions. `reason` is shown to users.
 * - `ready`: it notifies once it has settled. So does a node that is cut off.
 * - `hold`: its flushes wait, after a partition or in a minority.
 * - `leave-to-others`: it begins no request, because it is drained or another process has taken its place.
 */
export type Standing = Readonly<
  ({ kind: 'ready' } | { kind: 'hold' | 'leave-to-others'; reason: string }) & {
    /** Whether this node reaches no other node of its hive. */
    isCutOff: boolean
    /** Whether it has just returned from a partition, and is fetching the state of the others. */
    isRejoining: boolean
    /** Changes at each such return. Notifications that were due before must then be decided again. */
    rejoinedMs: number | undefined
    /** When it last got state from a node that it had no contact with, on the monotonic clock. */
    reconnectedMs: number
    /** Whether every other node gets its changes. */
    hasAllNodes: boolean
    /** Whether it evaluates no rules while it is cut off, and so never has alerts that the others lack. */
    waitsInMinority: boolean
    /** Whether most members run with another secret. That lasts until an operator ends it. */
    isLockedOut: boolean
    /** When the server started, or resumed after a freeze. Set only while its rules may still confirm stored alerts. */
    resumedMs: number | undefined
  }
>

const alwaysReady: Standing = {
  kind: 'ready',
  isCutOff: false,
  isRejoining: false,
  rejoinedMs: undefined,
  reconnectedMs: -Infinity,
  hasAllNodes: true,
  waitsInMinority: false,
  isLockedOut: false,
  resumedMs: undefined,
}

export function standingOf(peer: Pick<Peer, 'standing'>): Standing {
  return peer.standing?.() ?? alwaysReady
}

/** The peer of an Alertmanager without a cluster. */
export const lonePeer: Peer = {
  name: '',
  status: () => 'disabled',
  settled: Promise.resolve(),
  members: () => [],
  missing: () => [],
  position: () => 0,
  close: () => Promise.resolve(),
}
