// What the pipeline passes to a receiver, and the result that the receiver returns. The pipeline decides when to send,
// whether to try again and what to write into the notification log; a receiver makes one attempt.
import type { Cancellation } from '../../core/base/cancel.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { Moment } from '../../core/model/moment.ts'

/** One alert of a notification. */
export type NotifiedAlert = Readonly<{
  status: 'firing' | 'resolved'
  labels: Labels
  annotations: Labels
  /** 16 hexadecimal digits: FNV-1a of the labels. */
  fingerprint: string
  generatorUrl: string
  startsAt: Moment
  /** End of the alert, which may be in the future. Receivers show the end only of resolved alerts. */
  endsAt: Moment
  /** Whether the alert was resolved only because its target was lost. It reads the disk. Default: false. */
  hasDataEnded?: () => boolean
  /** Whether an earlier notification has delivered this resolution to the same destination. Default: false. */
  isRepeatedResolution?: boolean
}>

/** Why a notification is sent, as templates and webhooks see the reason. */
export type NotificationReason =
  | 'none'
  | 'first notification'
  | 'new alerts added'
  | 'some alerts resolved'
  | 'all alerts resolved'
  | 'repeat interval elapsed'
  | 'unknown'

/**
 * Data that a receiver keeps in the notification log for the group's next notification, such as the id of the last
 * message. A bigint is stored as an integer, a number as a double.
 */
export type ReceiverData = Readonly<Record<string, string | number | bigint>>

/** A group's alerts on their way to one integration of a receiver. Frozen. */
export type Notification = Readonly<{
  /** `{}/{team="a"}:{alertname="Down"}` */
  groupKey: string
  /** The name in the configuration, not escaped. */
  receiver: string
  groupLabels: Labels
  /** The route's labels, with their templates executed. */
  routeLabels: Labels
  /** In the order of the notification; without resolved alerts if the integration's `sendResolved` is false. */
  alerts: readonly NotifiedAlert[]
  reason: NotificationReason
  /** URL of this Alertmanager for users, without a slash at the end. */
  externalUrl: string
  /** Data from the integration's last notification of the group; empty for a first notification. */
  data: ReceiverData
  /**
   * The time of the last notification in the notification log, which is the same for all peers; null if it has none.
   */
  previousAtMs: number | null
  /** After this time, alerts that still fire are sent again. */
  repeatIntervalMs: number
  nowMs: number
}>

/** Label `reason` of alertmanager_notifications_failed_total. */
export const failureReasons = [
  'other',
  'clientError',
  'serverError',
  'contextCanceled',
  'contextDeadlineExceeded',
  'authError',
  'rateLimited',
  'templateError',
  'fileReadError',
  'configError',
  'encodingError',
  'requestError',
  'missingContext',
] as const
export type FailureReason = (typeof failureReasons)[number]

/**
 * Label `reason` of promhive_alertmanager_notification_fallbacks_total. A fallback is a plain text that is sent because
 * the service has refused the configured message, or its template has failed.
 */
export const fallbackReasons = ['refused', 'templateError'] as const
/** Why a plain text was sent instead of the configured message. `message` contains no secret. */
export type Fallback = Readonly<{ reason: (typeof fallbackReasons)[number]; message: string }>

export type SendResult =
  /** `data` goes into the notification log; if absent, the previous data stays. */
  | Readonly<{ kind: 'sent'; data?: ReceiverData; fallback?: Fallback }>
  /**
   * `retry`: another attempt before the group's next flush may succeed.
   * `waitMs`: the receiver has asked for a pause of this length, which applies to all groups.
   * `unsure`: the response was lost, so the notification may have arrived.
   * `isContent`: the failure is due to these alerts, so a notification of others may succeed.
   * `isRedirected`: a redirect has dropped the message.
   * `message` contains no secret.
   */
  | Readonly<{
      kind: 'failed'
      retry: boolean
      reason: FailureReason
      message: string
      waitMs?: number
      unsure?: boolean
      isContent?: boolean
      isRedirected?: boolean
    }>

/** One integration of a receiver: the first `slack_configs` entry of `team-a`, say. */
export interface Receiver {
  /** `webhook`, `slack`, …: the label of metrics and the name in the notification log. */
  readonly integration: string
  /** Index among the receiver's entries of the same kind. */
  readonly index: number
  readonly sendResolved: boolean
  /** Changes with the integration's settings. Absent if it is not from a configuration. */
  readonly settingsDigest?: number
  /** Changes only with where its messages go (destination-digest.ts). Absent if it is not from a configuration. */
  readonly destination?: string
  /** Makes one attempt. Never rejects; ends soon after `signal` aborts. */
  send(notification: Notification, signal: Cancellation): Promise<SendResult>
  /** Closes idle connections. Notifications that are being sent complete. */
  close(): Promise<void>
}
