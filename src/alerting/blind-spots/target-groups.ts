// Tells apart the agents that share a source (target-sources.ts), as behind a NAT, by grouping their targets.
//
// All targets on one channel come from one agent. A channel is the process of a Promhive agent, else a connection, and
// behind a proxy a single request. A target joins the oldest group on its channel, and brings that group to the next
// channel that carries it. So the targets of one agent end up in one group, which survives reconnections and restarts:
//
//   connection 1: a b ─┐
//   connection 2:   b c ┴─▶ group of a, b, c          connection 3: x y ──▶ group of x, y
//
// A target that moves to another agent would join two groups for ever, so groups expire and are formed anew.
import type { SubjectRecord, TargetGroup } from '../../../protocols/bus/blind-spot-records.ts'
import type { Channel } from '../../../protocols/remote/write-client.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { compareText, labelPairs } from '../../core/model/labels.ts'
import { isOnLoopback } from './sender-series.ts'

type GroupName = Pick<TargetGroup, 'id' | 'sinceMs'>
type ChannelState = { readonly sinceMs: number; group: GroupName | undefined }
/** `isOfSource` is false if the target has just come over from another source. */
type Arrival = Readonly<{ record: SubjectRecord; isOfSource: boolean }>

const groupLifetimeMs = dayMs
/** An agent may restart several times before the loss of one of its targets is judged. */
const formerIdsMax = 3
const processesMax = 100_000

export class TargetGroups {
  readonly #longestIntervalMs: number
  readonly #connections = new WeakMap<object, ChannelState>()
  readonly #processes = new Map<string, ChannelState>()
  /** When a channel of the target's group has last carried it to this process. */
  readonly #confirmedMs = new WeakMap<SubjectRecord, number>()
  #groupCount = 0

  /** @param longestIntervalMs an agent sends each of its targets at least once in this time. */
  constructor(longestIntervalMs: number) {
    this.#longestIntervalMs = longestIntervalMs
  }

  /** Returns the group of each target of one request. An unchanged group is the object that its record has. */
  assign(channel: Channel, arrivals: readonly Arrival[], nowMs: number): TargetGroup[] {
    if (arrivals.length === 0) return []
    const state = this.#stateOf(channel, nowMs)
    const isLasting = nowMs - state.sinceMs >= this.#longestIntervalMs

    const linking = arrivals.filter(({ record, isOfSource }) => isOfSource && !mayBeOfSeveralAgents(record))
    const known = [state.group, ...linking.map(({ record }) => record.source?.group)]
    const group = oldestUnexpired(known, nowMs) ?? { id: this.#newId(channel, arrivals[0]!, nowMs), sinceMs: nowMs }
    state.group = group

    return arrivals.map(({ record, isOfSource }) => {
      const previous = record.source?.group
      if (!mayBeOfSeveralAgents(record)) return joined(previous, group, isLasting)

      // Such a target stays in its group for as long as that group carries it, or each request would change its record
      if (previous?.id === group.id) this.#confirmedMs.set(record, nowMs)
      const unconfirmedMs = Math.abs(nowMs - (this.#confirmedMs.get(record) ?? record.version))
      const mayMove = !isOfSource || (isLasting && unconfirmedMs >= this.#longestIntervalMs)
      return previous === undefined || mayMove ? joined(previous, group, false) : previous
    })
  }

  #newId(channel: Channel, { record }: Arrival, nowMs: number): string {
    // The requests of a process may be spread over the nodes of a hive, which must then choose the same id
    if (typeof channel === 'string') return channel
    return sha256Hex(`${record.id} ${nowMs} ${this.#groupCount++}`).slice(0, 16)
  }

  #stateOf(channel: Channel, nowMs: number): ChannelState {
    const begin = (): ChannelState => ({ sinceMs: nowMs, group: undefined })
    if (typeof channel !== 'string') return this.#connections.getOrInsertComputed(channel, begin)

    if (this.#processes.size >= processesMax) this.#processes.delete(this.#processes.keys().next().value!)
    return this.#processes.getOrInsertComputed(channel, begin)
  }
}

/** Agents that scrape `localhost` and add no label send the same series, which must not join their groups. */
function mayBeOfSeveralAgents(record: SubjectRecord): boolean {
  return [...labelPairs(record.labels)].every(([name]) => name === 'job' || name === 'instance') && isOnLoopback(record)
}

function oldestUnexpired(groups: readonly (GroupName | undefined)[], nowMs: number): GroupName | undefined {
  let oldest: GroupName | undefined
  for (const group of groups) {
    // The clock may have been set back
    if (group === undefined || Math.abs(nowMs - group.sinceMs) >= groupLifetimeMs) continue
    if (oldest === undefined || (group.sinceMs - oldest.sinceMs || compareText(group.id, oldest.id)) < 0) oldest = group
  }
  return oldest
}

function joined(previous: TargetGroup | undefined, { id, sinceMs }: GroupName, isComplete: boolean): TargetGroup {
  if (previous?.id === id) return isComplete && !previous.isComplete ? { ...previous, isComplete } : previous
  const formerIds = previous === undefined ? [] : [previous.id, ...previous.formerIds].slice(0, formerIdsMax)
  return { id, sinceMs, formerIds, isComplete }
}
