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
import { versions as ownVersions } from '../../protocols/memberlist/messages.ts'
import type { NodeEntry, NodeState } from '../../protocols/memberlist/streams.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import { compareText } from '../../src/core/model/labels.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'

export type MemberNode = Readonly<{ name: string; address: NodeAddress }>

export interface MemberEvents {
  /** Passes a message on to the others; it replaces an earlier one about the same member. */
  broadcast(memberName: string, message: Message): void
  joined(member: MemberNode): void
  /** The metadata of a member has changed. */
  updated(): void
  /** A member is dead, or has left. */
  gone(member: MemberNode): void
  /** A member that was gone for long is removed from the list. */
  forgotten(name: string): void
  /** Two live members claim the same name. */
  conflict(name: string, knownAddress: NodeAddress, otherAddress: NodeAddress): void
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

/** The more members confirm a suspicion, the sooner the suspect counts as dead. */
type Suspicion = {
  /** Declares the suspect dead. */
  timer: Timer
  startMs: number
  /** The names of the member that has raised the suspicion, and of those that have confirmed it. */
  accusers: Set<string>
  /** With this many confirmations, the timeout has shrunk to `timeoutMsMin`. */
  expectedConfirmations: number
  timeoutMsMin: number
}

/** Narrows down the result of `shuffledOthers`, which by default has all other live members. */
type MemberFilter = Readonly<{ countMax?: number; includesSuspects?: boolean; exceptName?: string }>

/** How long a dead member is remembered, and still receives the message that it is dead. */
const deadRememberedMs = 30_000
/** The list is bounded because anyone who can reach the port can announce members. */
const membersMax = 10_000
/** The shortest timeout of a suspicion in a small cluster, in probe intervals (memberlist's SuspicionMult). */
const suspicionMult = 4
/**
 * Without confirmations, a suspicion lasts this many times its shortest timeout. A cluster of fewer than four members
 * expects no confirmations, and always uses the shortest timeout.
 */
const suspicionMaxMult = 6
/** How many other members are expected to confirm a suspicion, if the cluster has enough of them. */
const confirmationsMax = 2

export class Members {
  readonly #clock: Clock
  readonly #rng: Rng
  readonly #events: MemberEvents
  readonly #probeIntervalMs: number
  readonly #entries = new Map<string, Entry>()
  readonly #self: Entry
  #isLeaving = false

  constructor(self: MemberNode, clock: Clock, rng: Rng, probeIntervalMs: number, events: MemberEvents) {
    this.#clock = clock
    this.#rng = rng
    this.#probeIntervalMs = probeIntervalMs
    this.#events = events
    const entry = {
      ...self,
      meta: new Uint8Array(0),
      versions: ownVersions,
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

  /** Other live members, in random order. */
  shuffledOthers({ countMax = Infinity, includesSuspects = true, exceptName = '' }: MemberFilter = {}): MemberNode[] {
    const candidates = Array.from(this.#entries.values()).filter((entry) => {
      if (entry === this.#self || entry.name === exceptName) return false
      return includesSuspects ? isLive(entry) : entry.state === 'alive'
    })

    // Shuffles only as many places as are returned
    for (let i = 0; i < Math.min(countMax, candidates.length - 1); i++) {
      const j = i + this.#rng.below(candidates.length - i)
      ;[candidates[i], candidates[j]] = [candidates[j]!, candidates[i]!]
    }
    return candidates.slice(0, countMax)
  }

  /** Members that were recently declared dead: they still receive messages, so that they can refute this. */
  recentlyDead(): MemberNode[] {
    const nowMs = this.#clock.monotonicMs()
    return Array.from(this.#entries.values()).filter(
      ({ state, changedMs }) => state === 'dead' && nowMs - changedMs <= deadRememberedMs,
    )
  }

  /** All known members, for an exchange of the full state (a push-pull). */
  entries(): NodeEntry[] {
    return Array.from(this.#entries.values(), ({ name, address, meta, incarnation, state, versions }) => ({
      name,
      address,
      meta,
      incarnation,
      state,
      versions,
    }))
  }

  /**
   * Merges another member's list. Members that it considers dead are only suspected here, so that they can still refute
   * it.
   */
  merge(nodes: readonly NodeEntry[]): void {
    for (const node of nodes) {
      const { name, incarnation, state } = node
      if (state === 'alive') this.onAlive({ kind: 'alive', node: name, ...node })
      else if (state === 'left') this.onDead({ kind: 'dead', node: name, incarnation, from: name })
      else this.onSuspect({ kind: 'suspect', node: name, incarnation, from: this.#self.name })
    }
  }

  onAlive(message: AliveMessage): void {
    const { node, incarnation, address, meta, versions } = message
    if (node === this.#self.name) return this.#onAliveAboutSelf(message)

    let entry = this.#entries.get(node)
    const wasLive = entry !== undefined && isLive(entry)
    if (entry === undefined) {
      if (this.#entries.size >= membersMax) return
      entry = { name: node, address, meta, versions, incarnation, state: 'alive', changedMs: 0, suspicion: null }
      this.#entries.set(node, entry)
    } else {
      // Only a member that is gone may return at another address, and then with any incarnation
      const hasMoved = !isSameAddress(entry.address, address)
      if (hasMoved && wasLive) return this.#events.conflict(node, entry.address, address)
      if (!hasMoved && incarnation <= entry.incarnation) return
    }

    this.#cancelSuspicion(entry)
    if (wasLive && Buffer.compare(entry.meta, meta) !== 0) this.#events.updated()
    Object.assign(entry, { address, meta, versions, incarnation })
    this.#setState(entry, 'alive')
    this.#events.broadcast(node, message)
    if (!wasLive) this.#events.joined(entry)
  }

  /** Handles an alive message with this member's name, from another member of that name or from before a restart. */
  #onAliveAboutSelf({ incarnation, address }: AliveMessage): void {
    const self = this.#self
    if (this.#isLeaving || incarnation < self.incarnation) return
    if (!isSameAddress(address, self.address)) this.#events.conflict(self.name, self.address, address)
    else if (incarnation > self.incarnation) this.#refute(incarnation)
  }

  /** Announces that this member is alive, with a higher incarnation than that of the refuted message. */
  #refute(incarnation: number): void {
    const self = this.#self
    self.incarnation = Math.max(incarnation, self.incarnation) + 1
    this.#events.refuted()
    const { name, address, meta, versions } = self
    this.#events.broadcast(name, { kind: 'alive', node: name, incarnation: self.incarnation, address, meta, versions })
  }

  onSuspect(message: SuspectMessage): void {
    const entry = this.#entries.get(message.node)
    if (entry === undefined || message.incarnation < entry.incarnation) return

    if (entry.suspicion !== null) {
      const isNewConfirmation = this.#addConfirmation(entry, entry.suspicion, message.from)
      if (isNewConfirmation) this.#events.broadcast(entry.name, message)
      return
    }
    if (entry.state !== 'alive') return
    if (entry === this.#self) {
      if (!this.#isLeaving) this.#refute(message.incarnation)
      return
    }

    this.#events.broadcast(entry.name, message)
    entry.incarnation = message.incarnation
    this.#setState(entry, 'suspect')
    this.#startSuspicion(entry, message.from)
  }

  #startSuspicion(entry: Entry, accuser: string): void {
    const memberCount = this.#entries.size
    // Neither this member nor the suspect can confirm
    const possibleConfirmations = memberCount - 2
    const expectedConfirmations = possibleConfirmations < confirmationsMax ? 0 : confirmationsMax
    const timeoutMsMin = suspicionMult * Math.max(1, Math.log10(memberCount)) * this.#probeIntervalMs
    const timeoutMs = expectedConfirmations === 0 ? timeoutMsMin : timeoutMsMin * suspicionMaxMult

    entry.suspicion = {
      timer: this.#clock.after(timeoutMs, () => this.#declareDead(entry)),
      startMs: this.#clock.monotonicMs(),
      accusers: new Set([accuser]),
      expectedConfirmations,
      timeoutMsMin,
    }
  }

  /**
   * Counts another member's suspicion, which shortens the timeout. Returns false if it was already counted, or enough
   * have been.
   */
  #addConfirmation(entry: Entry, suspicion: Suspicion, accuser: string): boolean {
    const { accusers, expectedConfirmations, timeoutMsMin, startMs } = suspicion
    // The first accuser is no confirmation, so the size is the number of confirmations including the new one
    const confirmations = accusers.size
    if (confirmations > expectedConfirmations || accusers.has(accuser)) return false
    accusers.add(accuser)

    // As `progress` goes from 0 to 1, the factor falls from `suspicionMaxMult` to 1
    const progress = Math.log(confirmations + 1) / Math.log(expectedConfirmations + 1)
    const factor = suspicionMaxMult - progress * (suspicionMaxMult - 1)
    const timeoutMs = Math.max(timeoutMsMin, timeoutMsMin * factor)

    suspicion.timer.cancel()
    const elapsedMs = this.#clock.monotonicMs() - startMs
    suspicion.timer = this.#clock.after(timeoutMs - elapsedMs, () => this.#declareDead(entry))
    return true
  }

  #declareDead({ name, incarnation }: Entry): void {
    this.onDead({ kind: 'dead', node: name, incarnation, from: this.#self.name })
  }

  onDead(message: DeadMessage): void {
    const entry = this.#entries.get(message.node)
    if (entry === undefined || message.incarnation < entry.incarnation) return
    this.#cancelSuspicion(entry)
    if (!isLive(entry)) return
    if (entry === this.#self) {
      if (!this.#isLeaving) this.#refute(message.incarnation)
      return
    }

    this.#events.broadcast(entry.name, message)
    entry.incarnation = message.incarnation
    // A member that declares itself dead has left on purpose
    this.#setState(entry, message.from === message.node ? 'left' : 'dead')
    this.#events.gone(entry)
  }

  /** Marks this member as leaving. Returns the message for all others. */
  leave(): DeadMessage {
    this.#isLeaving = true
    const { name, incarnation } = this.#self
    this.#setState(this.#self, 'left')
    return { kind: 'dead', node: name, incarnation, from: name }
  }

  /** Removes members that have been gone for long. */
  forgetDead(): void {
    const nowMs = this.#clock.monotonicMs()
    for (const entry of this.#entries.values()) {
      if (isLive(entry) || entry === this.#self || nowMs - entry.changedMs <= deadRememberedMs) continue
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

  #setState(entry: Entry, state: NodeState): void {
    if (entry.state !== state) entry.changedMs = this.#clock.monotonicMs()
    entry.state = state
  }
}

function isSameAddress(a: NodeAddress, b: NodeAddress): boolean {
  return a.host === b.host && a.port === b.port
}

function isLive({ state }: Entry): boolean {
  return state === 'alive' || state === 'suspect'
}
