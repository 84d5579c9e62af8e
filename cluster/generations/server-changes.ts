// Moves NATS to another set of nodes after a join or a drain. Each such set is a generation.
//
//   the planner announces it in the table ─▶ all stop appending ─▶ all save their records ─▶ each adopts it
//
// A node adopts the announced generation, `table.nats`, by putting it in its roster (roster.ts), which the node's NATS
// server and client follow. Nodes see each other's progress in greetings.
//
// The new servers are empty, so the hive then restores its table and begins new logs, as it does whenever NATS has lost
// its storage. takeover.ts changes the servers when the table cannot be written.
import { nodeOf, type ClusterTable } from '../../protocols/bus/cluster-table.ts'
import type { Greeting } from '../../protocols/bus/member-messages.ts'
import { relationOf, type Generation } from '../../protocols/bus/nats-generation.ts'
import { currentNodes } from '../../protocols/http/node-states.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Random } from '../../src/core/ports/random.ts'
import { chooseServers, needsNewServers } from '../placement/plan-nats.ts'
import type { Greetings } from './greetings.ts'
import { nextGeneration } from './new-generation.ts'
import type { HiveMember } from './ports.ts'
import type { Roster } from './roster.ts'
import { namesOf } from './secret-steps.ts'
import { prepareMsMax } from './timers.ts'

export type ChangeDependencies = Readonly<{
  member: HiveMember
  roster: Roster
  greetings: Greetings
  clock: Clock
  random: Random
}>

/** This node's progress in saving the records of the old logs to disk, before it adopts the generation `id`. */
type RecordSaving = { readonly id: string; readonly sinceMs: number; state: 'due' | 'saving' | 'saved' }

const isMember = (table: ClusterTable, node: NodeId): boolean => nodeOf(table, node)?.state === 'member'

export class ServerChanges {
  readonly #deps: ChangeDependencies
  #recordSaving: RecordSaving | null = null
  /** True from the first preparation until this node has contact with the hive through the new servers. */
  #isSwitching = false
  /** When `#prepare` last ran. Its last run for a generation is about when this node leaves the old servers. */
  #lastPreparedMs = -Infinity

  constructor(deps: ChangeDependencies) {
    this.#deps = deps
  }

  /**
   * This node's progress towards the next generation, for its greetings; null if no change is announced. While this is
   * set, the node keeps new records on its own disk. The old logs then stop growing, so that all replicas can reach
   * their ends.
   */
  get preparation(): Greeting['preparation'] {
    const next = this.#announced
    if (next === null) return null

    const isSaved = this.#recordSaving?.id === next.id && this.#recordSaving.state === 'saved'
    return { id: next.id, isSaved }
  }

  /** Describes a change that is due or in progress; null if there is none. */
  get progress(): string | null {
    const { member, roster } = this.#deps
    const { generation } = roster
    const { nodes, nats: generationInTable } = member.table()

    const isMoving = generationInTable?.id !== generation.id || member.awaitsTable() || this.#isSwitching
    if (isMoving) return `NATS is starting on ${namesOf((this.#announced ?? generation).servers)}`

    if (!needsNewServers(nodes, generation)) return null
    const hasEnoughAbleNodes = chooseServers(nodes, generation, this.#canRunNats) !== null
    if (hasEnoughAbleNodes) return 'NATS will move when all replicas are in sync'

    const unableMembers = nodes.filter(({ number, state }) => state === 'member' && !this.#canRunNats(number))
    return `NATS waits for ${namesOf(unableMembers)} before it moves`
  }

  /** Advances an announced change, and on the planner announces one that is due. Throws UNAVAILABLE. */
  async poll(): Promise<void> {
    const { member, clock } = this.#deps
    if (!member.isActive()) return

    // A node takes some seconds to notice that the old servers are gone, and must not seem settled meanwhile
    const hadTimeToNotice = this.#isSwitching && clock.monotonicMs() - this.#lastPreparedMs > member.unresponsiveMs
    if (hadTimeToNotice && !member.isPartitioned()) this.#isSwitching = false

    const next = this.#announced
    if (next !== null) this.#prepare(next)

    const mayAnnounce = member.isPlanner() && !member.isPartitioned()
    if (mayAnnounce && this.#generationToAnnounce(member.table()) !== null)
      await member.announce((table) => this.#generationToAnnounce(table))
  }

  readonly #isResponding = (node: NodeId): boolean => this.#deps.greetings.latestFrom(node) !== undefined
  /** A node's greeting has an empty `problem` if the node can run a server. */
  readonly #canRunNats = (node: NodeId): boolean => this.#deps.greetings.latestFrom(node)?.problem === ''

  /** The generation that the table announces, until this node has adopted it. */
  get #announced(): Generation | null {
    const { member, roster } = this.#deps
    const { nats } = member.table()
    return nats !== undefined && relationOf(nats, roster.generation) === 'newer' ? nats : null
  }

  /** The generation to write to the table; null if the table should stay as it is. */
  #generationToAnnounce(table: ClusterTable): Generation | null {
    const { roster, random } = this.#deps
    const { generation } = roster
    // The table lacks the generation in use if it is new, or was restored by a node that had missed a change
    if (table.nats === undefined || relationOf(table.nats, generation) === 'older') return generation

    const isChangeAnnounced = relationOf(table.nats, generation) === 'newer'
    if (isChangeAnnounced) return this.#replacementFor(table.nats, table)

    const isDue = table.nats.id === generation.id && needsNewServers(table.nodes, generation)
    if (!isDue || this.#mustWaitForReplicas(table)) return null

    const servers = chooseServers(table.nodes, generation, this.#canRunNats)
    return servers === null ? null : nextGeneration(generation, servers, random)
  }

  /**
   * Replaces an announced generation that has lost one of its nodes; null if it has not. A generation needs all its
   * servers to create its streams, so otherwise the hive would give up working servers for ones that cannot work.
   */
  #replacementFor(announced: Generation, table: ClusterTable): Generation | null {
    const { member, random } = this.#deps
    const isPresent = (node: NodeId): boolean =>
      isMember(table, node) && (this.#isResponding(node) || member.isAlive(node))
    if (announced.servers.every(({ node }) => isPresent(node))) return null

    const presentNodes = table.nodes.filter(({ number }) => isPresent(number))
    const servers = chooseServers(presentNodes, announced, this.#canRunNats)
    return servers === null ? null : nextGeneration(announced, servers, random)
  }

  #mustWaitForReplicas(table: ClusterTable): boolean {
    const { member, roster } = this.#deps

    // If no in-sync replica (`ready`) of a shard responds, the old servers may have the only copy of its newest records
    const areShardsAvailable = table.rows.every(({ ready }) => ready.some(this.#isResponding))
    if (!areShardsAvailable) return true

    // With a server missing, the next failure would end the quorum, so the change is urgent
    const isServerMissing = roster.generation.servers.some(({ node }) => !this.#isResponding(node))
    if (isServerMissing) return false

    // New logs would make the nodes that are building a replica (`learning`) start over. They would also drop the
    // replicas of a draining node before the other nodes have verified that their own replicas are intact
    const isCopying = table.rows.some(({ learning }) => learning.some(this.#isResponding))
    // A row has `verified` only while the planner waits for such a verification
    const isVerifying = table.rows.some(({ verified }) => verified !== undefined)
    return isCopying || isVerifying || member.plansReplicaMoves(table)
  }

  /** Saves the records once all nodes have stopped appending, and adopts `next` once all have saved theirs. */
  #prepare(next: Generation): void {
    const { member, roster, greetings, clock } = this.#deps
    const nowMs = clock.monotonicMs()
    this.#isSwitching = true
    this.#lastPreparedMs = nowMs
    if (this.#recordSaving?.id !== next.id) this.#recordSaving = { id: next.id, sinceMs: nowMs, state: 'due' }

    const latestGreetings = currentNodes(member.table()).flatMap(({ number }) => greetings.latestFrom(number) ?? [])
    const haveStoppedAppending = latestGreetings.every(({ preparation }) => preparation?.id === next.id)
    if (haveStoppedAppending && this.#recordSaving.state === 'due') void this.#saveRecords(this.#recordSaving)

    const haveSaved = haveStoppedAppending && latestGreetings.every(({ preparation }) => preparation?.isSaved === true)
    // If a server is missing, the planner needs some seconds to notice that, and to replace `next`
    const hasAllServers = next.servers.every(({ node }) => isMember(member.table(), node) && this.#isResponding(node))
    const isOverdue = nowMs - this.#recordSaving.sinceMs > prepareMsMax
    if ((haveSaved && hasAllServers) || isOverdue) roster.adopt(next)
  }

  async #saveRecords(saving: RecordSaving): Promise<void> {
    saving.state = 'saving'
    try {
      await this.#deps.member.saveRecords()
      saving.state = 'saved'
    } catch {
      // The next poll tries again
      saving.state = 'due'
    }
  }
}
