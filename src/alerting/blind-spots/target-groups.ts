// Tells apart the agents that share a source (target-sources.ts), as behind a NAT, by grouping their targets.
//
// All targets on one channel come from one agent. The process of a Promhive agent is a channel with a group of its own.
// Other agents have many channels: their connections, or single requests if a proxy hides those. A target joins the
// oldest group on such a channel, and brings that group to the next channel that carries it. So the targets of one
// agent end up in one group, which survives reconnections and restarts:
//
//   connection 1: a b ─┐
//   connection 2:   b c ┴─▶ group of a, b, c          connection 3: x y ──▶ group of x, y
//
// A target that moves to another agent would join two groups for ever, so groups expire and are formed anew. A target
// that several agents send joins no groups. It is known by its return to a process that it has left, or else by
// shared-targets.ts.
import type { SubjectRecord, TargetGroup } from '../../../protocols/bus/blind-spot-records.ts'
import type { Channel, WriteClient } from '../../../protocols/remote/write-client.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { compareText, labelPairs } from '../../core/model/labels.ts'
import { isOnLoopback } from './sender-series.ts'
import { SharedTargets } from './shared-targets.ts'

type GroupName = Pick<TargetGroup, 'id' | 'sinceMs'>
type ChannelState = {
  readonly sinceMs: number
  group: GroupName | undefined
  /** The latest time at which one of its targets was found to be shared. */
  sharedSinceMs: number
}
/** `isOfSource` is false if the target has just come over from another source. */
type Arrival = Readonly<{ record: SubjectRecord; isOfSource: boolean }>

const groupLifetimeMs = dayMs
/** An agent may restart several times before the loss of one of its targets is judged. */
const formerIdsMax = 8
const channelIdsMax = 100_000

export class TargetGroups {
  readonly #longestIntervalMs: number
  readonly #shared: SharedTargets
  readonly #byObject = new WeakMap<object, ChannelState>()
  readonly #byId = new Map<string, ChannelState>()
  /** When a channel of the target's group has last carried it to this process. */
  readonly #confirmedMs = new WeakMap<SubjectRecord, number>()
  #groupCount = 0

  /** @param longestIntervalMs an agent sends each of its targets at least once in this time. */
  constructor(longestIntervalMs: number) {
    this.#longestIntervalMs = longestIntervalMs
    this.#shared = new SharedTargets(longestIntervalMs)
  }

  /** Returns the group of each target of one request. An unchanged group is the object that its record has. */
  assign(client: WriteClient, arrivals: readonly Arrival[], nowMs: number): TargetGroup[] {
    if (arrivals.length === 0) return []
    const { channel, isProcess } = client
    const state = this.#stateOf(channel, nowMs)
    const isLasting = nowMs - state.sinceMs >= this.#longestIntervalMs

    const targets = arrivals.map(({ record, isOfSource }) => {
      const sharedSinceMs = this.#sharedSinceMs(record, client, state, nowMs)
      state.sharedSinceMs = Math.max(state.sharedSinceMs, sharedSinceMs ?? -Infinity)
      return { record, isOfSource, sharedSinceMs, isOwn: sharedSinceMs === undefined && !isAlikeEverywhere(record) }
    })

    const linked = targets.flatMap(
      ({ record, isOfSource, isOwn }) => (isOfSource && isOwn && record.source?.group) || [],
    )
    // An agent's connection must not bring targets back to a group that its other connections have given up
    const isGivenUp = !isProcess && linked.some(({ formerIds }) => formerIds.some((id) => id === state.group?.id))
    const known = state.group === undefined || isGivenUp ? linked : [state.group, ...linked]
    // A shared target may have joined the groups from before it was found. The clock may have been set back since
    const formedFromMs = state.sharedSinceMs <= nowMs ? state.sharedSinceMs : -Infinity
    const usable = known.filter(({ id, sinceMs }) =>
      isProcess ? id === channel : sinceMs >= formedFromMs && isUnexpired(sinceMs, nowMs),
    )
    const group = oldest(usable) ?? { id: this.#newId(client, arrivals[0]!, nowMs), sinceMs: nowMs }
    state.group = group

    return targets.map(({ record, isOfSource, sharedSinceMs, isOwn }) => {
      const previous = record.source?.group
      if (isOwn) return joined(previous, group, isLasting)

      // Such a target stays in its group for as long as that group carries it, or each request would change its record
      if (previous?.id === group.id) this.#confirmedMs.set(record, nowMs)
      const unconfirmedMs = Math.abs(nowMs - (this.#confirmedMs.get(record) ?? record.version))
      const mayMove = !isOfSource || (isLasting && unconfirmedMs >= this.#longestIntervalMs)
      const isComplete = isLasting && !isAlikeEverywhere(record)
      const next = previous === undefined || mayMove ? joined(previous, group, isComplete) : previous
      return sharedSinceMs === undefined || sharedSinceMs === next.sharedSinceMs ? next : { ...next, sharedSinceMs }
    })
  }

  /** Since when several agents are known to send a target that has just arrived. That expires like a group. */
  #sharedSinceMs(record: SubjectRecord, client: WriteClient, state: ChannelState, nowMs: number): number | undefined {
    if (isAlikeEverywhere(record)) return undefined
    const { id, formerIds = [], sharedSinceMs } = record.source?.group ?? {}
    const isShared = client.isProcess
      ? id !== client.channel && formerIds.some((formerId) => formerId === client.channel)
      : this.#shared.noteArrival(record.id, state, nowMs)
    if (sharedSinceMs !== undefined && isUnexpired(sharedSinceMs, nowMs)) return sharedSinceMs
    return isShared ? nowMs : undefined
  }

  #newId({ channel, isProcess }: WriteClient, { record }: Arrival, nowMs: number): string {
    // The requests of a process may be spread over the nodes of a hive, which must then choose the same id
    if (isProcess && typeof channel === 'string') return channel
    return sha256Hex(`${record.id} ${nowMs} ${this.#groupCount++}`).slice(0, 16)
  }

  #stateOf(channel: Channel, nowMs: number): ChannelState {
    const begin = (): ChannelState => ({ sinceMs: nowMs, group: undefined, sharedSinceMs: -Infinity })
    if (typeof channel !== 'string') return this.#byObject.getOrInsertComputed(channel, begin)

    if (this.#byId.size >= channelIdsMax) this.#byId.delete(this.#byId.keys().next().value!)
    return this.#byId.getOrInsertComputed(channel, begin)
  }
}

export function mayBeOfSeveralAgents(record: SubjectRecord): boolean {
  return record.source?.group?.sharedSinceMs !== undefined || isAlikeEverywhere(record)
}

/** Agents that scrape `localhost` and add no label send the same series, which must not join their groups. */
function isAlikeEverywhere(record: SubjectRecord): boolean {
  return [...labelPairs(record.labels)].every(([name]) => name === 'job' || name === 'instance') && isOnLoopback(record)
}

function isUnexpired(sinceMs: number, nowMs: number): boolean {
  // The clock may have been set back
  return Math.abs(nowMs - sinceMs) < groupLifetimeMs
}

function oldest(groups: readonly GroupName[]): GroupName | undefined {
  return groups.toSorted((a, b) => a.sinceMs - b.sinceMs || compareText(a.id, b.id))[0]
}

function joined(previous: TargetGroup | undefined, { id, sinceMs }: GroupName, isComplete: boolean): TargetGroup {
  if (previous?.id === id) return isComplete && !previous.isComplete ? { ...previous, isComplete } : previous
  const formerIds = previous === undefined ? [] : [previous.id, ...previous.formerIds].slice(0, formerIdsMax)
  return { id, sinceMs, formerIds, isComplete }
}
