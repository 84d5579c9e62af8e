// Lists as blind spots the faults that other parts already track: targets that no node scrapes, and failing receivers.
import type { Note, Report } from '../../../protocols/bus/blind-spot-records.ts'
import type { BlindSpotKind } from '../../../protocols/http/blind-spots.ts'
import { labelsFromObject, quote, withLabel, type Labels } from '../../core/model/labels.ts'
import { isReported, subjectId, type BlindSpotRecords, type Subject } from './records.ts'
import type { Round } from './round.ts'

/** `labels` identify the fault, and `report` has the texts of its entry. By default, it has begun just now. */
export type Fault = Readonly<{ labels: Labels; report: Report; sinceMs?: number }>

/** `reason` is a clause, and `advice` a sentence without its full stop. */
type UnscrapedTarget = Readonly<{ job: string; instance: string; reason: string; advice: string }>
/** `owner` is the tenant of a saved configuration. */
type FailingIntegration = Readonly<{ owner: string | null; receiver: string; integration: string }>

const heartbeatWarning = 'A heartbeat stops while all integrations of the top route’s receiver fail.'

/**
 * Opens an entry for each of `faults`, and ends the other entries of this kind. A dismissed entry stays dismissed for
 * as long as its fault lasts. An open entry gets a new report if its cause changes.
 */
export function listFaults(
  records: BlindSpotRecords,
  kind: BlindSpotKind,
  faults: readonly Fault[],
  round: Round,
): void {
  const ids = new Set<string>()
  for (const { labels, report, sinceMs } of faults) {
    const subject: Subject = { id: subjectId(kind, labels), kind, labels }
    ids.add(subject.id)
    const known = records.get(subject)
    // Nodes may describe a fault differently, so only the one that may end an entry changes its report
    if (known?.state === 'open' && known.report.message !== report.message && round.mayForget(known))
      records.set(subject, { state: 'open', sinceMs: known.sinceMs, report })
    else records.open(subject, report, sinceMs)
  }
  // `mayForget` is false if the entry may be about something that only another node knows
  for (const record of records.subjects(kind)) if (!ids.has(record.id) && round.mayForget(record)) records.end(record)
}

/**
 * Ends the entry of an integration that has delivered since the entry began. Any node may do that, because deliveries
 * are shared. `listFaults` would wait for the node that has opened the entry, which may be down.
 */
export function endAfterDelivery(records: BlindSpotRecords, { labels }: Fault, deliveredMs: number): void {
  const kind = 'failing-receiver'
  const record = records.get({ kind, id: subjectId(kind, labels) })
  if (isReported(record) && record.sinceMs < deliveredMs) records.end(record)
}

/**
 * Applies a dismissal to an integration that has failed since `failingSinceMs`. A dismissal ends the failure itself,
 * and covers no later one. If it only hid the entry, the heartbeat would stop while the list is empty.
 */
export function settleDismissal(
  records: BlindSpotRecords,
  { labels }: Fault,
  failingSinceMs: number,
  endFailure: () => void,
): void {
  const kind = 'failing-receiver'
  const record = records.get({ kind, id: subjectId(kind, labels) })
  if (record?.state !== 'dismissed') return
  // The version is the time of the dismissal
  if (failingSinceMs <= record.version) endFailure()
  else records.end(record)
}

/**
 * Notes for the receivers of the configuration file whose integrations are all failing and exempt. Such a receiver has
 * no entry, although it stops a heartbeat.
 */
export function exemptReceiverNotes(
  records: BlindSpotRecords,
  integrations: readonly (FailingIntegration & Readonly<{ isFailing: boolean; failure: { sinceMs: number } | null }>)[],
): (Note & Readonly<{ kind: BlindSpotKind }>)[] {
  const kind = 'failing-receiver'
  const isExempt = (integration: FailingIntegration): boolean => {
    const { labels } = failingReceiver(integration, '')
    return records.isExempt({ id: subjectId(kind, labels), kind, labels })
  }
  const ofFile = integrations.filter(({ owner }) => owner === null)
  return [...Map.groupBy(ofFile, ({ receiver }) => receiver)]
    .filter(([, all]) => all.every((integration) => integration.isFailing && isExempt(integration)))
    .map(([receiver, all]) => ({
      kind,
      labels: labelsFromObject({ receiver }),
      sinceMs: all.reduce((ms, { failure }) => Math.max(ms, failure!.sinceMs), 0),
      message: `Notifications to the exempt receiver ${quote(receiver)} are not delivered. ${heartbeatWarning}`,
    }))
}

export function unscrapedTarget({ job, instance, reason, advice }: UnscrapedTarget): Fault {
  const subject = `${instance} of job ${quote(job)}`
  const report = { subject, message: `Nobody scrapes ${subject}: ${reason}. ${advice}.` }
  return { labels: labelsFromObject({ job, instance }), report }
}

/** The message leaves out the error, which may quote alerts of any tenant. */
export function failingReceiver({ owner, receiver, integration }: FailingIntegration, tenantLabel: string): Fault {
  const labels = labelsFromObject({ receiver, integration })
  const hasTenant = owner !== null && owner !== '' && tenantLabel !== ''
  const subject = `${integration} of receiver ${quote(receiver)}${hasTenant ? ` of ${quote(owner)}` : ''}`
  return {
    labels: hasTenant ? withLabel(labels, tenantLabel, owner) : labels,
    report: {
      subject,
      message: `Notifications to ${subject} are not delivered. The page Notifications shows the error under Receivers. Correct it, and send a test there. ${heartbeatWarning}`,
    },
  }
}
