// An alert as an Alertmanager holds it. Its labels identify the alert; all other fields are from its senders' last
// updates. The embedded Alertmanager is the one that runs inside the server, and gets the alerts of its rules directly.
import { fnv1a } from '../../../core/model/label-bytes.ts'
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { xxhash64 } from '../../../core/base/xxhash64.ts'
import { compareText, labelsKey, labelValue, type Labels } from '../../../core/model/labels.ts'
import type { AlertOrigin } from '../../../core/model/alerts/origin.ts'
import type { Moment } from '../../../core/model/moment.ts'

export type Alert = Readonly<{
  identity: AlertIdentity
  annotations: Labels
  startsAt: Moment
  /** Do not read this field directly: call `latestStartMs()`. Absent if the sender's update had no start. */
  latestStartMs?: number
  /**
   * The start that followed a resolution of the alert, or the time at which its `problemAnnotation` changed. It is
   * later than `startsAt` then, and if the other side of a partition has missed that resolution. Only in an embedded
   * Alertmanager, and only while the alert fires.
   */
  refiredAtMs?: number
  /** The alert is resolved from this time on. */
  endsAt: Moment
  /** The sender gave no end, so the alert ends `resolve_timeout` after its last update. */
  endsByTimeout: boolean
  updatedAtMs: number
  generatorUrl: string
  /**
   * Do not read this field directly: call `confirmedUntilMs()`. Absent in alerts of release 0.4.0, and where nothing
   * can have extended `endsAt`.
   */
  confirmedUntilMs?: number
  /** Orders the updates of the alert (versions.ts). Only in an embedded Alertmanager. */
  version?: number
  /** The alert has ended because its sender stopped repeating it. Only in an embedded Alertmanager. */
  hasExpired?: boolean
  /** Only for alerts of the server's own rules. */
  origin?: AlertOrigin | undefined
}>

/**
 * The labels of an alert, which never change. All its versions share this object, so that its hashes are computed once.
 */
export class AlertIdentity {
  readonly labels: Labels
  /** Two keys are equal exactly if the labels are. */
  readonly key: string
  #fingerprint: string | null = null
  #hash: bigint | null = null
  constructor(labels: Labels, key = labelsKey(labels)) {
    this.labels = labels
    this.key = key
  }
  get name(): string {
    return labelValue(this.labels, 'alertname')
  }
  /** 16 hexadecimal digits, FNV-1a: identifies the alert in the API and in notifications. */
  get fingerprint(): string {
    return (this.#fingerprint ??= fnv1a(hashedBytes(this.labels)))
  }
  /** Identifies the alert in the notification log. */
  get hash(): bigint {
    return (this.#hash ??= xxhash64(hashedBytes(this.labels)))
  }
}

/**
 * Encodes labels as `name\xffvalue\xff…`. The result is a view of a shared buffer, which the next call overwrites. Most
 * labels are ASCII, which needs no encoder.
 * @see prometheus/common model.LabelSet.Fingerprint, alertmanager notify.hashAlert
 */
function hashedBytes(labels: Labels): Uint8Array {
  // A UTF-16 code unit takes at most three bytes of UTF-8, and each text is followed by a separator
  const bytesMax = labels.reduce((sum, text) => sum + 3 * text.length + 1, 0)
  if (scratch.length < bytesMax) scratch = new Uint8Array(2 * bytesMax)
  let offset = 0
  for (const text of labels) {
    const textStart = offset
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      if (code >= 0x80) {
        const bytes = utf8Bytes(text)
        scratch.set(bytes, textStart)
        offset = textStart + bytes.length
        break
      }
      scratch[offset++] = code
    }
    scratch[offset++] = 0xff
  }
  return scratch.subarray(0, offset)
}
let scratch = new Uint8Array(1024)

export function isResolved({ endsAt }: Alert, atMs: number): boolean {
  return endsAt.ms <= atMs
}

/**
 * The time until which the alert is known to fire. Only a confirmation advances it: a post of the alert, or an
 * evaluation of its rule that returned it. `endsAt` can be later, because it is also extended while the state of the
 * alert is unknown.
 */
export function confirmedUntilMs({ confirmedUntilMs: recordedMs, endsAt, updatedAtMs, origin }: Alert): number {
  if (recordedMs !== undefined) return Math.min(recordedMs, endsAt.ms)
  // Each update of a rule's alert extends `endsAt`. Take off the time by which the update came after the last
  // evaluation that confirmed the alert (`seenAtMs`).
  return origin === undefined ? endsAt.ms : endsAt.ms - Math.max(0, updatedAtMs - origin.seenAtMs)
}

/**
 * Whether the alert is held: it has not ended, but its last confirmation has run out, so its state is unknown. A held
 * alert is not resolved. Its notification is not repeated either, so that a heartbeat alert stops when its rule is no
 * longer evaluated.
 */
export function isHeld(alert: Alert, atMs: number): boolean {
  return !isResolved(alert, atMs) && confirmedUntilMs(alert) <= atMs
}

/**
 * The latest start that a sender has reported while the alert was firing; `startsAt` is the earliest. It advances if
 * the alert fires again after a resolution that never arrived.
 */
export function latestStartMs(alert: Alert): number {
  return alert.latestStartMs ?? alert.startsAt.ms
}

/** The start of the current incident. Unlike `latestStartMs`, it does not advance when a sender merely restarts. */
export function incidentStartMs({ startsAt, refiredAtMs = -Infinity }: Alert): number {
  return Math.max(startsAt.ms, refiredAtMs)
}

/** The alert's `latestStartMs` after the update `next`. */
function latestStartAfter(before: Alert, next: Alert, nowMs: number): number {
  if (isResolved(before, nowMs)) return latestStartMs(next)
  // An update without a start continues the incident, unless the alert was held because its sender was unreachable
  const isContinued = next.latestStartMs === undefined && !isHeld(before, nowMs)
  return isContinued ? latestStartMs(before) : Math.max(latestStartMs(before), latestStartMs(next))
}

function compareMoments(a: Moment, b: Moment): number {
  return a.ms - b.ms || a.nanos - b.nanos
}

/**
 * Merges an update of an alert with the known version. If their times overlap, both describe the same incident,
 * reported by two senders or repeatedly. Then the earliest start is kept, and the latest end unless that was only a
 * timeout.
 * @see alertmanager provider/mem Put, alert.Merge
 */
export function mergeAlert(before: Alert, next: Alert, nowMs: number): Alert {
  // Whether a moment is between the start and the end of the known version
  const isWithin = (moment: Moment): boolean =>
    compareMoments(moment, before.startsAt) > 0 && compareMoments(moment, before.endsAt) < 0
  const latestMs = latestStartAfter(before, next, nowMs)
  const overlaps = isWithin(next.endsAt) || isWithin(next.startsAt)
  if (!overlaps) return latestMs === latestStartMs(next) ? next : { ...next, latestStartMs: latestMs }

  const startsAt = compareMoments(before.startsAt, next.startsAt) < 0 ? before.startsAt : next.startsAt
  // A later end of the known version is kept if both versions are resolved. If the update is firing, that end is kept
  // only if a sender has set it, and it is not just a timeout.
  const mayKeepOldEnd = isResolved(next, nowMs) ? isResolved(before, nowMs) : !before.endsByTimeout
  const endsAt = mayKeepOldEnd && compareMoments(before.endsAt, next.endsAt) > 0 ? before.endsAt : next.endsAt
  return { ...next, startsAt, endsAt, latestStartMs: latestMs }
}

/** The order of alerts in notifications: by job, by instance, then by their labels. */
export function compareAlerts(a: Alert, b: Alert): number {
  const aLabels = a.identity.labels
  const bLabels = b.identity.labels
  for (const name of ['job', 'instance']) {
    const left = labelValue(aLabels, name)
    const right = labelValue(bLabels, name)
    if (left === right) continue
    // An alert without the label comes last
    if (left === '') return 1
    if (right === '') return -1
    return compareText(left, right)
  }
  return compareLabelSets(aLabels, bLabels)
}

/**
 * Fewer labels first, then by the first name that only one has, or whose value differs.
 * @see prometheus/common model.LabelSet.Before
 */
export function compareLabelSets(a: Labels, b: Labels): number {
  if (a.length !== b.length) return a.length - b.length
  for (let i = 0; i < a.length; i += 2) {
    const nameOrder = compareText(a[i]!, b[i]!)
    if (nameOrder !== 0) return -nameOrder // the set that lacks the earlier name comes first
    const valueOrder = compareText(a[i + 1]!, b[i + 1]!)
    if (valueOrder !== 0) return valueOrder
  }
  return 0
}
