// Tracks the state of every member of the gossip cluster, by memberlist's rules. Messages about a member carry its
// incarnation number, and are ignored if that is outdated. A member that hears it is suspected or dead refutes this by
// announcing a higher number.
//
//   alive ──suspected──▶ suspect ──not refuted in time──▶ dead ──30 s──▶ forgotten
//     ▲  ◀──newer incarnation──┘ ◀────newer incarnation────┘        left: announced by the member itself
//
// Source: memberlist's state.go and suspicion.go.
import type {
  AliveMessage,
  DeadMessage,
  Message,
  NodeAddress,
  SuspectMessage,
} from '../../protocols/memberlist/messages.ts'
import { versions } from '../../protocols/memberlist/messages.ts'
import type { NodeEntry, NodeState } from '../../protocols/memberlist/streams.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import { compareText } from '../../src/core/model/labels.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'

export type MemberNode = Readonly<{ name: string; address: NodeAddress }>

export interface MemberEvents {
  /** Passes a message on to the others; it replaces an earlier one about the same member. */
  broadcast(about: string, message: Message): void
  joined(member: MemberNode): void
  /** The metadata of a member has changed. */
  updated(): void
  /** A member is dead, or has left. */
  gone(member: MemberNode): void
  /** A member that was gone for long is removed from the list. */
  forgotten(name: string): void
  /** Two live members claim the same name. */
  conflict(name: string, known: NodeAddress, other: NodeAddress): void
  /** This member had to refute a message about itself, which suggests that it is unhealthy. */
  refuted(): void
}

type Entry = {
  name: string
  address: NodeAddress
  /** memberlist's metadata of the member, which is only stored and passed on. */
  meta: Uint8Array
  /** The versions of the protocol that the member speaks. */
  versions: Uint8Array
  incarnation: number
  state: NodeState
  /** When `state` last changed, on the monotonic clock. */
  changedMs: number
  suspicion: Suspicion | null
}
/**
 * `from` has the members that suspect a member. The more there are, the sooner the suspect counts as dead: with
 * `wanted` confirmations, the timeout reaches its minimum, `leastMs`.
 */
type Suspicion = { timer: Timer; startMs: number; from: Set<string>; wanted: number; leastMs: number }

/** How long a dead member is remembered, and still receives the message that it is dead. */
const deadMs = 30_000
/** The list is bounded because anyone who can reach the port can announce members. */
const membersMax = 10_000
/** The shortest timeout of a suspicion in a small cluster, in probe intervals (memberlist's SuspicionMult). */
const suspicionMult = 4
/**
 * Without confirmations, a suspicion lasts this many times its shortest timeout. A cluster of fewer than four members
 * expects no confirmations, and always uses the shortest timeout.
 */
const suspicionMaxMult = 6

export class Members {
  readonly #clock: Clock
  readonly #rng: Rng
  readonly #events: MemberEvents
  readonly #probeIntervalMs: number
  readonly #entries = new Map<string, Entry>()
  readonly #self: Entry
  #leaving = false

  constructor(self: MemberNode, clock: Clock, rng: Rng, probeIntervalMs: number, events: MemberEvents) {
    this.#clock = clock
    this.#rng = rng
    this.#probeIntervalMs = probeIntervalMs
    this.#events = events
    const entry = {
      ...self,
      meta: new Uint8Array(0),
      versions,
      incarnation: 1,
      state: 'alive' as const,
      changedMs: clock.monotonicMs(),
      suspicion: null,
    }
    this.#self = entry
    this.#entries.set(self.name, entry)
  }

  /** The alive and suspected members, including this one, sorted by name. */
  live(): MemberNode[] {
    return Array.from(this.#entries.values())
      .filter(isLive)
      .sort((a, b) => compareText(a.name, b.name))
  }
  get liveCount(): number {
    let count = 0
    for (const entry of this.#entries.values()) if (isLive(entry)) count++
    return count
  }
  find(name: string): (MemberNode & Readonly<{ state: NodeState; incarnation: number }>) | undefined {
    return this.#entries.get(name)
  }
  /**
   * Up to `most` other members in random order, without the one named `but`. 'live' includes suspected members; 'alive'
   * does not.
   */
  others(most: number, which: 'alive' | 'live' = 'live', but = ''): MemberNode[] {
    const wanted = Array.from(this.#entries.values()).filter(
      (entry) =>
        entry !== this.#self && entry.name !== but && (which === 'alive' ? entry.state === 'alive' : isLive(entry)),
    )
    // Shuffles only as many places as are returned
    for (let i = 0; i < Math.min(most, wanted.length - 1); i++) {
      const j = i + this.#rng.below(wanted.length - i)
      ;[wanted[i], wanted[j]] = [wanted[j]!, wanted[i]!]
    }
    return wanted.slice(0, most)
  }
  /** Members that were recently declared dead: they still receive messages, so that they can refute this. */
  lateDead(): MemberNode[] {
    const nowMs = this.#clock.monotonicMs()
    return Array.from(this.#entries.values()).filter(
      ({ state, changedMs }) => state === 'dead' && nowMs - changedMs <= deadMs,
    )
  }
  /** All known members, for an exchange of the full state (a push-pull). */
  entries(): NodeEntry[] {
    return Array.from(this.#entries.values(), ({ name, address, meta, incarnation, state, versions: vsn }) => ({
      name,
      address,
      meta,
      incarnation,
      state,
      versions: vsn,
    }))
  }

  /**
   * Merges another member's list. Members that it considers dead are only suspected here, so that they can still refute
   * it.
   */
  merge(nodes: readonly NodeEntry[]): void {
    for (const node of nodes) {
      const { name, incarnation, state } = node
      if (state === 'alive') this.alive({ kind: 'alive', node: name, ...node })
      else if (state === 'left') this.dead({ kind: 'dead', node: name, incarnation, from: name })
      else this.suspect({ kind: 'suspect', node: name, incarnation, from: this.#self.name })
    }
  }

  alive(message: AliveMessage): void {
    const { node, incarnation, address, meta, versions: spoken } = message
    if (node === this.#self.name) return this.#heardOfSelf(message)
    let entry = this.#entries.get(node)
    const isMoved = entry !== undefined && (entry.address.host !== address.host || entry.address.port !== address.port)
    if (entry !== undefined && isMoved && isLive(entry)) return this.#events.conflict(node, entry.address, address)
    if (entry !== undefined && incarnation <= entry.incarnation && !isMoved) return
    const wasLive = entry !== undefined && isLive(entry)
    if (entry === undefined) {
      if (this.#entries.size >= membersMax) return
      entry = {
        name: node,
        address,
        meta,
        versions: spoken,
        incarnation,
        state: 'alive',
        changedMs: 0,
        suspicion: null,
      }
      this.#entries.set(node, entry)
    }
    this.#cancelSuspicion(entry)
    if (wasLive && Buffer.compare(entry.meta, meta) !== 0) this.#events.updated()
    Object.assign(entry, { address, meta, versions: spoken, incarnation })
    this.#become(entry, 'alive')
    this.#events.broadcast(node, message)
    if (!wasLive) this.#events.joined(entry)
  }

  /** Handles an alive message with this member's name, from another member of that name or from before a restart. */
  #heardOfSelf({ incarnation, address }: AliveMessage): void {
    const self = this.#self
    if (this.#leaving || incarnation < self.incarnation) return
    if (address.host !== self.address.host || address.port !== self.address.port)
      this.#events.conflict(self.name, self.address, address)
    else if (incarnation > self.incarnation) this.#refute(incarnation)
  }

  #refute(incarnation: number): void {
    const self = this.#self
    self.incarnation = Math.max(incarnation, self.incarnation) + 1
    this.#events.refuted()
    const { name, address, meta } = self
    this.#events.broadcast(name, { kind: 'alive', node: name, incarnation: self.incarnation, address, meta, versions })
  }

  suspect(message: SuspectMessage): void {
    const entry = this.#entries.get(message.node)
    if (entry === undefined || message.incarnation < entry.incarnation) return
    if (entry.suspicion !== null) {
      if (this.#confirm(entry, entry.suspicion, message.from)) this.#events.broadcast(entry.name, message)
      return
    }
    if (entry.state !== 'alive') return
    if (entry === this.#self) return this.#leaving ? undefined : this.#refute(message.incarnation)
    this.#events.broadcast(entry.name, message)
    entry.incarnation = message.incarnation
    this.#become(entry, 'suspect')
    const count = this.#entries.size
    // Two confirmations are expected, unless there are fewer than two members besides this one and the suspect
    const wanted = count - 2 < suspicionMult - 2 ? 0 : suspicionMult - 2
    const leastMs = suspicionMult * Math.max(1, Math.log10(count)) * this.#probeIntervalMs
    entry.suspicion = {
      timer: this.#clock.after(wanted === 0 ? leastMs : leastMs * suspicionMaxMult, () => this.#giveUp(entry)),
      startMs: this.#clock.monotonicMs(),
      from: new Set([message.from]),
      wanted,
      leastMs,
    }
  }

  /**
   * Counts another member's suspicion, which shortens the timeout. Returns false if it was already counted, or enough
   * have been.
   */
  #confirm(entry: Entry, suspicion: Suspicion, from: string): boolean {
    const { wanted, leastMs, startMs } = suspicion
    // Counts the confirmations including this one, because the set's first entry is the original suspicion
    const count = suspicion.from.size
    if (count > wanted || suspicion.from.has(from)) return false
    suspicion.from.add(from)
    const part = Math.log(count + 1) / Math.log(wanted + 1)
    const wholeMs = Math.max(leastMs, leastMs * (suspicionMaxMult - part * (suspicionMaxMult - 1)))
    suspicion.timer.cancel()
    suspicion.timer = this.#clock.after(wholeMs - (this.#clock.monotonicMs() - startMs), () => this.#giveUp(entry))
    return true
  }

  #giveUp({ name, incarnation }: Entry): void {
    this.dead({ kind: 'dead', node: name, incarnation, from: this.#self.name })
  }

  dead(message: DeadMessage): void {
    const entry = this.#entries.get(message.node)
    if (entry === undefined || message.incarnation < entry.incarnation) return
    this.#cancelSuspicion(entry)
    if (!isLive(entry)) return
    if (entry === this.#self) return this.#leaving ? undefined : this.#refute(message.incarnation)
    this.#events.broadcast(entry.name, message)
    entry.incarnation = message.incarnation
    // A member that declares itself dead has left on purpose
    this.#become(entry, message.from === message.node ? 'left' : 'dead')
    this.#events.gone(entry)
  }

  /** Marks this member as leaving. Returns the message for all others. */
  leave(): DeadMessage {
    this.#leaving = true
    const { name, incarnation } = this.#self
    this.#become(this.#self, 'left')
    return { kind: 'dead', node: name, incarnation, from: name }
  }

  /** Removes members that have been gone for long. */
  forgetDead(): void {
    const nowMs = this.#clock.monotonicMs()
    for (const entry of this.#entries.values()) {
      if (isLive(entry) || entry === this.#self || nowMs - entry.changedMs <= deadMs) continue
      this.#entries.delete(entry.name)
      this.#events.forgotten(entry.name)
    }
  }

  close(): void {
    for (const entry of this.#entries.values()) this.#cancelSuspicion(entry)
  }
  #cancelSuspicion(entry: Entry): void {
    entry.suspicion?.timer.cancel()
    entry.suspicion = null
  }
  #become(entry: Entry, state: NodeState): void {
    if (entry.state !== state) entry.changedMs = this.#clock.monotonicMs()
    entry.state = state
  }
}

function isLive({ state }: Entry): boolean {
  return state === 'alive' || state === 'suspect'
}
