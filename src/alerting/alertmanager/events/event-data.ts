// What the event recorder writes of each event: the JSON of Alertmanager's events/v2/events.proto, as protobuf's own
// encoder writes it. Integers of 64 bits are strings, and empty fields are left out.
import { labelsToObject, type Labels } from '../../../core/model/labels.ts'
import { printMoment, momentOf, type Moment } from '../../../core/model/moment.ts'
import type { Matcher, MatchKind } from '../../../core/model/matcher.ts'
import { isResolved, type Alert, type AlertIdentity } from '../alerts/alert.ts'
import { printMatcher } from '../matching/matchers.ts'
import type { Inhibition } from '../muting/inhibition.ts'
import type { NotificationReason } from '../notification.ts'
import { omitEmpty } from '../receivers/exchange.ts'
import { sha256Hex } from '../../../core/base/digests.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import type { Silence } from '../shared-state.ts'

type Json = Readonly<Record<string, unknown>>
/** An object with a single key, which names the kind of event. */
export type EventData = Json

/** Prints a time in UTC as protobuf's JSON does: with 0, 3, 6 or 9 fractional digits. */
export function timestamp(moment: Moment): string {
  const padToTriples = (digits: string): string => digits.padEnd(Math.ceil(digits.length / 3) * 3, '0')
  const utcText = printMoment({ ...moment, offsetMinutes: 0 })
  return utcText.replace(/\.(\d+)Z$/, (_, fraction: string) => `.${padToTriples(fraction)}Z`)
}

/** Returns undefined for empty labels, so that the field is left out. */
const labelMap = (labels: Labels): Json | undefined => (labels.length === 0 ? undefined : labelsToObject(labels))
/** Converts a fingerprint to the decimal text of a 64-bit integer. */
const decimalFingerprint = (hexadecimal: string): string => BigInt(`0x${hexadecimal}`).toString()

function alertJson({ identity, annotations, startsAt, endsAt }: Alert, resolved: boolean): Json {
  return omitEmpty({
    fingerprint: decimalFingerprint(identity.fingerprint),
    name: identity.name,
    labels: labelMap(identity.labels),
    annotations: labelMap(annotations),
    startsAt: timestamp(startsAt),
    endsAt: timestamp(endsAt),
    resolved,
  })
}

const fingerprintJson = ({ fingerprint }: AlertIdentity): Json => ({ fingerprint: decimalFingerprint(fingerprint) })
/** The message `GroupedAlert`: an alert's fingerprint and its details. */
const groupedAlertJson = (alert: Alert, atMs: number): Json => ({
  ...fingerprintJson(alert.identity),
  details: alertJson(alert, isResolved(alert, atMs)),
})

function groupInfoJson({ key, labels, route }: AlertGroup): Json {
  return omitEmpty({
    groupKey: key,
    groupLabels: labelMap(labels),
    groupId: sha256Hex(key),
    receiverName: route.receiver,
  })
}

const matcherTypes: Readonly<Record<MatchKind, string>> = {
  '=': 'TYPE_EQUAL',
  '=~': 'TYPE_REGEXP',
  '!=': 'TYPE_NOT_EQUAL',
  '!~': 'TYPE_NOT_REGEXP',
}
const matcherJson = (matcher: Matcher): Json =>
  omitEmpty({
    type: matcherTypes[matcher.kind],
    name: matcher.name,
    pattern: matcher.value,
    rendered: printMatcher(matcher),
  })

function silenceJson({
  id,
  matcherSets,
  startsAtMs,
  endsAtMs,
  updatedAtMs,
  createdBy,
  comment,
  annotations,
}: Silence): Json {
  const sets = matcherSets.map((set) => ({ matchers: set.map(matcherJson) }))
  const startsAt = timestamp(momentOf(startsAtMs))
  const endsAt = timestamp(momentOf(endsAtMs))
  const updatedAt = timestamp(momentOf(updatedAtMs))
  return omitEmpty({
    id,
    matchers: sets[0]?.matchers,
    annotations: Object.keys(annotations).length === 0 ? undefined : annotations,
    startsAt,
    endsAt,
    updatedAt,
    createdBy,
    comment,
    matcherSets: sets,
  })
}

const mutedAlertJson = ({ labels, fingerprint }: AlertIdentity): Json =>
  omitEmpty({ labels: labelMap(labels), fingerprint: decimalFingerprint(fingerprint) })

export const started = (version: string, buildContext: string): EventData => ({
  alertmanagerStartupEvent: { version, buildContext },
})
export const stopped = (): EventData => ({ alertmanagerShutdownEvent: {} })

export const alertCreated = (alert: Alert, atMs: number): EventData => ({
  alertCreated: { alert: alertJson(alert, isResolved(alert, atMs)) },
})
export const alertGrouped = (group: AlertGroup, alert: Alert, atMs: number): EventData => ({
  alertGrouped: { alert: groupedAlertJson(alert, atMs), groupInfo: groupInfoJson(group) },
})
/** The alert has left its group, and all receivers that want resolved alerts were notified of its end. */
export const alertResolved = (group: AlertGroup, alert: Alert, atMs: number): EventData => ({
  alertResolved: { alert: groupedAlertJson(alert, atMs), groupInfo: groupInfoJson(group) },
})

const reasons: Readonly<Partial<Record<NotificationReason, string>>> = {
  'first notification': 'NOTIFY_REASON_FIRST_NOTIFICATION',
  'new alerts added': 'NOTIFY_REASON_NEW_ALERTS_IN_GROUP',
  'some alerts resolved': 'NOTIFY_REASON_NEW_RESOLVED_ALERTS',
  'all alerts resolved': 'NOTIFY_REASON_ALL_ALERTS_RESOLVED',
  'repeat interval elapsed': 'NOTIFY_REASON_REPEAT_INTERVAL_ELAPSED',
}

export type SentNotification = Readonly<{
  group: AlertGroup
  /** Distinguishes this group from later ones of the same key. */
  groupId: string
  /** Alerts in the notification. */
  alerts: readonly Alert[]
  /** Inhibited and silenced alerts. */
  muted: readonly Alert[]
  reason: NotificationReason
  /** The kind of integration, such as `slack`. */
  integration: string
  /** Its position among the receiver's integrations of that kind. */
  index: number
  atMs: number
}>

export function notified({
  group,
  groupId,
  alerts,
  muted,
  reason,
  integration,
  index,
  atMs,
}: SentNotification): EventData {
  const firing = alerts.filter((alert) => !isResolved(alert, atMs))
  const resolved = alerts.filter((alert) => isResolved(alert, atMs))
  return {
    notification: omitEmpty({
      alerts: [...alerts, ...muted].map((alert) => groupedAlertJson(alert, atMs)),
      firingAlerts: firing.map(({ identity }) => fingerprintJson(identity)),
      resolvedAlerts: resolved.map(({ identity }) => fingerprintJson(identity)),
      mutedAlerts: muted.map(({ identity }) => fingerprintJson(identity)),
      groupInfo: omitEmpty({
        ...groupInfoJson(group),
        matchers: group.route.matchers.map(matcherJson),
        groupUuid: groupId,
      }),
      repeatInterval: `${group.route.repeatIntervalMs / 1000}s`,
      reason: reasons[reason],
      flushId: String(group.flushes),
      // Protobuf leaves out an index of 0, and `omitEmpty` removes the empty text
      integration: omitEmpty({ name: integration, index: index === 0 ? '' : String(index) }),
    }),
  }
}

export const silenceCreated = (silence: Silence): EventData => ({ silenceCreated: { silence: silenceJson(silence) } })
export const silenceUpdated = (silence: Silence): EventData => ({ silenceUpdated: { silence: silenceJson(silence) } })
export const silenceMutedAlert = (silence: Silence, alert: AlertIdentity): EventData => ({
  silenceMutedAlert: { silence: silenceJson(silence), mutedAlert: mutedAlertJson(alert) },
})
export const inhibitionMutedAlert = ({ source, rule }: Inhibition, alert: AlertIdentity): EventData => ({
  inhibitionMutedAlert: {
    inhibitRules: [
      omitEmpty({
        sourceMatchers: rule.sourceMatchers.map(matcherJson),
        targetMatchers: rule.targetMatchers.map(matcherJson),
        equalLabels: [...rule.equal].sort(),
        name: rule.name,
      }),
    ],
    mutedAlert: mutedAlertJson(alert),
    inhibitingFingerprints: [decimalFingerprint(source.fingerprint)],
  },
})
