// The series that show that a sender is alive: `up` for each target of an agent, and `target_info` for OTLP. The
// instances of an OTLP service come and go, so all series of its job stand for one sender.
// A sender that stops is listed as a blind spot of the kind `silent-sender`. A `Subject` identifies it in that list.
import { hasBytesAt } from '../../core/base/bytes.ts'
import { decodeLabels, labelBytes, labelEnd } from '../../core/model/label-bytes.ts'
import {
  labelValue,
  metricName,
  metricNameLabel,
  onlyLabels,
  withoutLabels,
  type Labels,
} from '../../core/model/labels.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'
import { untagged } from '../../core/model/senders/replica-tag.ts'
import { subjectId, type Subject } from './records.ts'

export const senderMetrics = ['up', 'target_info'] as const

/** The usual labels of the servers of an HA pair. Without them, a target is alive while either server sends it. */
const ignoredLabels = new Set([metricNameLabel, 'replica', 'prometheus_replica', '__replica__'])
const encodedNames = senderMetrics.map((name) => labelBytes([metricNameLabel, name]))
const lowercaseA = 0x61

/** Whether the sender is a target, and not an OTLP job. */
export const isTarget = ({ labels }: Subject): boolean => labelValue(labels, 'instance') !== ''

export const isOnLoopback = ({ labels }: Subject): boolean => isLoopbackUrl(`http://${labelValue(labels, 'instance')}`)

/**
 * The sender for which a series stands; null if it lacks the labels that name one.
 * @param tenantLabel '' if there are no tenants.
 */
export function senderOf(series: Labels, tenantLabel: string): Subject | null {
  const isUp = metricName(series) === 'up'
  if (labelValue(series, isUp ? 'instance' : 'job') === '') return null
  const labels = isUp ? withoutLabels(series, ignoredLabels) : onlyLabels(series, otlpSenderLabelNames(tenantLabel))
  return { id: subjectId('silent-sender', labels), kind: 'silent-sender', labels }
}

/**
 * An OTLP sender is named by its job and tenant. `instance` is left out even if it is the tenant label, because
 * `isTarget` would then take the sender for a target.
 */
function otlpSenderLabelNames(tenantLabel: string): Set<string> {
  return new Set(tenantLabel === 'instance' ? ['job'] : ['job', tenantLabel])
}

/**
 * Decodes the label bytes of a received series if it has one of `senderMetrics`; null for all others. No strings are
 * created for the others, because a first request may have a million new series.
 */
export function senderSeries(bytes: Uint8Array): Labels | null {
  // Skips the tag that precedes the labels of a series from an HA pair
  const start = untagged(bytes, 0, bytes.length)
  // Labels are sorted, and `__name__` precedes all names that begin with a lowercase letter, so the search ends there.
  // Each label begins with the length of its name, so the name's first byte is at `offset + 1`.
  let offset = start
  while (offset < bytes.length && bytes[offset + 1]! < lowercaseA) {
    for (const name of encodedNames) if (hasBytesAt(bytes, offset, name)) return decodeLabels(bytes.subarray(start))
    offset = labelEnd(bytes, offset)
  }
  return null
}
