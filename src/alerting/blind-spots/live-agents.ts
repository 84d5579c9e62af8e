// Tells whether the agent of a target that has stopped still sends other targets.
//
// An agent is a source (target-sources.ts) together with the values of `blind_spots.agent_labels`, which tell apart the
// agents behind a relay or a shared address. The evidence is a stored `up`, and not a mere request: an agent whose
// samples are refused, or arrive too late for rules, is as silent as a dead one.
import type { SubjectRecord } from '../../../protocols/bus/blind-spot-records.ts'
import { labelsKey, labelValue, valuesKey, type Labels } from '../../core/model/labels.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'

/** A target with the time of its last sample. */
export type SampledTarget = Readonly<{ record: SubjectRecord; lastMs: number }>

export class LiveAgents {
  readonly #agentLabels: readonly string[]
  /** By agent: the time of its newest sample. */
  readonly #newestMs = new Map<string, number>()
  /** By source: the time of its newest sample, of its first request, and when its oldest live target began. */
  readonly #sources = new Map<string, Readonly<{ newestMs: number; sinceMs: number; firstTargetMs: number }>>()
  /** By agent: the sources that have taken over some of its targets. */
  readonly #laterSourceIds = new Map<string, Set<string>>()

  /** @param targets all that have a current sample. */
  constructor(targets: Iterable<SampledTarget>, agentLabels: readonly string[]) {
    this.#agentLabels = agentLabels
    for (const { record, lastMs } of targets) {
      const { source, labels, firstSeenMs } = record
      if (source === undefined) continue

      const agent = this.#agentKey(source.id, labels)
      this.#newestMs.set(agent, Math.max(lastMs, this.#newestMs.get(agent) ?? -Infinity))

      const known = this.#sources.get(source.id)
      this.#sources.set(source.id, {
        newestMs: Math.max(lastMs, known?.newestMs ?? -Infinity),
        sinceMs: Math.min(source.sinceMs, known?.sinceMs ?? Infinity),
        firstTargetMs: Math.min(firstSeenMs, known?.firstTargetMs ?? Infinity),
      })

      // A target on loopback is another one on each machine, so it shows no replacement
      if (source.formerId === undefined || isLoopbackUrl(`http://${labelValue(labels, 'instance')}`)) continue
      const formerAgent = this.#agentKey(source.formerId, labels)
      this.#laterSourceIds.set(formerAgent, (this.#laterSourceIds.get(formerAgent) ?? new Set<string>()).add(source.id))
    }
  }

  /**
   * The time of the newest current sample from the agent of a stopped target; null if it has none, or is unknown.
   * @param replacedFromMs a source that is older has run beside the agent, as in an HA pair, and has not replaced it.
   */
  newestSampleMs({ record: { source, labels }, lastMs }: SampledTarget, replacedFromMs: number): number | null {
    if (source === undefined) return null
    const agent = this.#agentKey(source.id, labels)
    const times = [this.#newestMs.get(agent) ?? -Infinity]

    // The agent has changed its external labels, if all that its source sends now began after the target's end
    const sameSource = this.#sources.get(source.id)
    if (sameSource !== undefined && sameSource.firstTargetMs > lastMs) times.push(sameSource.newestMs)

    // The agent was replaced or has a new address, if a new source sends some of its targets
    for (const id of this.#laterSourceIds.get(agent) ?? []) {
      const { sinceMs, newestMs } = this.#sources.get(id)!
      if (sinceMs >= replacedFromMs) times.push(newestMs)
    }

    const newestMs = times.reduce((a, b) => Math.max(a, b))
    return newestMs === -Infinity ? null : newestMs
  }

  #agentKey(sourceId: string, labels: Labels): string {
    return labelsKey([sourceId, valuesKey(labels, this.#agentLabels)])
  }
}
