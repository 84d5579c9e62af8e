// Tells whether the agent of a target that has stopped still sends other targets.
//
// The agents of one source (target-sources.ts) differ in their groups of targets (target-groups.ts). Those behind a
// relay, which mixes their samples, differ only in the values of `blind_spots.agent_labels`. A source together with
// these values is called an origin here.
//
// The evidence is a stored `up`, and not a mere request: an agent whose samples are refused, or arrive too late for
// rules, is as silent as a dead one.
import type { SubjectRecord } from '../../../protocols/bus/blind-spot-records.ts'
import { labelsKey, labelValue, valuesKey, type Labels } from '../../core/model/labels.ts'
import { isOnLoopback } from './sender-series.ts'
import { mayBeOfSeveralAgents } from './target-groups.ts'

/** A target with the time of its last sample. */
export type SampledTarget = Readonly<{ record: SubjectRecord; lastMs: number }>

/** Some live targets: the time of their newest sample, and when the first and the last of them began. */
type Activity = Readonly<{ newestMs: number; firstBeganMs: number; lastBeganMs: number }>

/** Stands for the group of the targets that only release 0.11 has recorded. */
const noGroup = ''

/** Live targets, summed up by a key. */
class Activities {
  readonly #byKey = new Map<string, Activity>()

  add(key: readonly string[], lastMs: number, beganMs: number): void {
    const known = this.get(key)
    this.#byKey.set(labelsKey(key), {
      newestMs: Math.max(lastMs, known?.newestMs ?? -Infinity),
      firstBeganMs: Math.min(beganMs, known?.firstBeganMs ?? Infinity),
      lastBeganMs: Math.max(beganMs, known?.lastBeganMs ?? -Infinity),
    })
  }

  get(key: readonly string[]): Activity | undefined {
    return this.#byKey.get(labelsKey(key))
  }
}

export class LiveAgents {
  readonly #agentLabels: readonly string[]
  readonly #bySource = new Activities()
  readonly #byOrigin = new Activities()
  // The keys of all the following begin with an origin.
  readonly #byGroup = new Activities()
  readonly #byJob = new Activities()
  readonly #byInstance = new Activities()
  // Targets that have been taken over count as begun with their new source or group.
  readonly #byFormerOrigin = new Activities()
  readonly #byFormerGroup = new Activities()
  /** The groups whose own targets show which group they continue. A target of several agents adds nothing to that. */
  readonly #continuingGroupIds = new Set<string>()

  /** @param targets all that have a current sample. */
  constructor(targets: readonly SampledTarget[], agentLabels: readonly string[]) {
    this.#agentLabels = agentLabels
    for (const { record } of targets) {
      const group = record.source?.group
      if (group && group.formerIds.length > 0 && !mayBeOfSeveralAgents(record)) this.#continuingGroupIds.add(group.id)
    }
    for (const target of targets) this.#add(target)
  }

  #add({ record, lastMs }: SampledTarget): void {
    const { source, labels, firstSeenMs } = record
    if (source === undefined) return
    const origin = this.#originOf(source.id, labels)
    const job = labelValue(labels, 'job')
    const { id: groupId = noGroup, sinceMs: groupSinceMs = 0, formerIds = [] } = source.group ?? {}

    this.#bySource.add([source.id], lastMs, firstSeenMs)
    this.#byOrigin.add([origin], lastMs, firstSeenMs)
    this.#byGroup.add([origin, groupId], lastMs, firstSeenMs)
    this.#byJob.add([origin, job], lastMs, firstSeenMs)
    if (!mayBeOfSeveralAgents(record) || !this.#continuingGroupIds.has(groupId))
      for (const id of formerIds) this.#byFormerGroup.add([origin, id], lastMs, groupSinceMs)

    // A target on loopback is another one on each machine, so it shows no replacement
    if (isOnLoopback(record)) return
    this.#byInstance.add([origin, labelValue(labels, 'instance')], lastMs, firstSeenMs)
    if (source.formerId === undefined) return
    const formerOrigin = this.#originOf(source.formerId, labels)
    this.#byFormerOrigin.add([formerOrigin], lastMs, source.sinceMs)
    this.#byJob.add([formerOrigin, job], lastMs, firstSeenMs)
    for (const id of formerIds) this.#byFormerGroup.add([formerOrigin, id], lastMs, source.sinceMs)
  }

  /**
   * The time of the newest current sample from the agent of a stopped target; null if it has none, or is unknown.
   * @param replacedFromMs a source that is older has run beside the agent, as in an HA pair, and has not replaced it.
   */
  newestSampleMs({ record: { source, labels }, lastMs }: SampledTarget, replacedFromMs: number): number | null {
    if (source === undefined) return null
    const origin = this.#originOf(source.id, labels)
    const groupId = source.group?.id ?? noGroup
    const signsOfLife = [this.#byGroup.get([origin, groupId])]

    // The agent has changed its external labels, if all that its source sends now began after the target's end
    const ofSource = this.#bySource.get([source.id])
    if (ofSource !== undefined && ofSource.firstBeganMs > lastMs) signsOfLife.push(ofSource)

    // The target was renamed, if its instance has begun again with other labels
    const ofInstance = this.#byInstance.get([origin, labelValue(labels, 'instance')])
    if (ofInstance !== undefined && ofInstance.lastBeganMs > lastMs) signsOfLife.push(ofInstance)

    // The agent was replaced or has a new address, if a new source or group has some of its targets
    const ifNew = (activity?: Activity) => (activity && activity.lastBeganMs >= replacedFromMs ? activity : undefined)
    signsOfLife.push(ifNew(this.#byFormerGroup.get([origin, groupId])))

    // Without a complete group, the other targets of the origin may or may not be of the same agent. A job that has
    // ended as a whole was probably removed. If the job goes on, an agent has probably died, because a live one writes
    // a staleness marker for a target that leaves a job, unless it restarts for that
    const ofJob = this.#byJob.get([origin, labelValue(labels, 'job')])
    const hasJobEnded = ofJob === undefined || ofJob.firstBeganMs > lastMs
    // Without any group, all targets of the origin count as one agent's, as they did when the record was written
    if (source.group === undefined || (!source.group.isComplete && hasJobEnded))
      signsOfLife.push(this.#byOrigin.get([origin]), ifNew(this.#byFormerOrigin.get([origin])))

    const times = signsOfLife.flatMap((activity) => activity?.newestMs ?? [])
    return times.length === 0 ? null : times.reduce((a, b) => Math.max(a, b))
  }

  #originOf(sourceId: string, labels: Labels): string {
    return labelsKey([sourceId, valuesKey(labels, this.#agentLabels)])
  }
}
