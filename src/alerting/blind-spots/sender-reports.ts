// The texts about senders that have stopped: entries for those whose agent has stopped too, and notes for the others.
import type { Report } from '../../../protocols/bus/blind-spot-records.ts'
import { printUtcMinutes } from '../../core/base/time/text.ts'
import { labelPairs, labelValue, printLabels, quote, valuesKey, type Labels } from '../../core/model/labels.ts'
import type { SampledTarget } from './live-agents.ts'
import { isTarget } from './sender-series.ts'
import { podLabels } from './successors.ts'

/** The most labels in a name, besides `job` and `instance`. Pods may have dozens. */
const namingLabelsMax = 4

/**
 * Divides senders into those that share an alert or a note, which have the same job, tenant and agent labels, and
 * names each group.
 * @param placeLabels the tenant's label and the agent labels.
 */
export function* namedGroups<Sender extends SampledTarget>(
  senders: readonly Sender[],
  placeLabels: readonly string[],
): Iterable<Readonly<{ subject: string; members: readonly Sender[] }>> {
  // With one agent on each machine, a site that dies must still give one alert
  const groupLabels = ['job', ...placeLabels.filter((name) => name !== 'instance')]
  const groups = Map.groupBy(senders, ({ record }) => `${isTarget(record)} ${valuesKey(record.labels, groupLabels)}`)
  for (const members of groups.values()) yield { subject: nameOf(members, placeLabels), members }
}

function nameOf(senders: readonly SampledTarget[], placeLabels: readonly string[]): string {
  const { record } = senders[0]!
  const job = `job ${quote(labelValue(record.labels, 'job'))}`
  const place = commonLabels(senders, placeLabels)
  const placedJob = place.length === 0 ? job : `${job} ${printLabels(place)}`
  if (!isTarget(record)) return placedJob
  return `${senders.length === 1 ? labelValue(record.labels, 'instance') : 'several targets'} of ${placedJob}`
}

/** The labels that all these senders have in common, such as external labels. `placeLabels` come first. */
function commonLabels(senders: readonly SampledTarget[], placeLabels: readonly string[]): Labels {
  const common = [...labelPairs(senders[0]!.record.labels)]
    .filter(([name]) => name !== 'job' && name !== 'instance')
    .filter(([name, value]) => senders.every(({ record }) => labelValue(record.labels, name) === value))
  const places = common.filter(([name]) => placeLabels.includes(name))
  const others = common.filter(([name]) => !placeLabels.includes(name) && !podLabels.has(name))
  return [...places, ...others.slice(0, Math.max(0, namingLabelsMax - places.length))].flat()
}

/** @param subject the name of the sender's group. */
export function silentSenderReport(sender: SampledTarget, subject: string, placeLabels: readonly string[]): Report {
  const name = nameOf([sender], placeLabels)
  const since = `since ${printUtcMinutes(sender.lastMs)}`
  const advice = 'or dismiss this entry if it is gone on purpose.'
  const message = isTarget(sender.record)
    ? `No sample of ${name} has arrived ${since}, so its alerts cannot fire. Check the agent that sends it, ${advice}`
    : `No instance of ${name} has sent samples ${since}, so its alerts cannot fire. Check the service and its collector, ${advice}`
  return { subject, message }
}

export function stoppedTargetsNote(subject: string): string {
  return (
    `Samples of ${subject} have stopped, but the same agent still sends other targets, so nobody is notified. ` +
    'If several agents share a relay, or an address behind a proxy, one of them may be dead: name the labels that tell them apart in blind_spots.agent_labels.'
  )
}
