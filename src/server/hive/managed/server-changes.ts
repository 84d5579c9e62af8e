// Moves NATS to another set of nodes. Each such set is a generation, and a node adopts one by putting it in its roster.
// Nodes see each other's progress in greetings, which work without NATS. A takeover is a change without a quorum, which
// `drain --dead` forces.
//
//   after a join or a drain:   the planner writes it to the table ─▶ all stop appending ─▶ all save their records ─▶ they adopt it
//   by `drain --dead`:         one node writes it to its own copy of the table, and adopts it ─▶ greetings spread it
//
// The new servers are empty. The hive then restores its table and begins new logs, as it does whenever NATS has lost
// its storage.
//
// In the table, `nats` is the planned generation. For each shard, `ready` lists the in-sync replicas and `learning`
// those being built, and `verified` is set while a replica is about to be dropped.
import { withDraining } from '../../../../actors/membership/drains.ts'
import { randomHex } from '../../../../actors/membership/joining.ts'
import { revisionsAhead } from '../../../../actors/membership/local-table.ts'
import { isPlanner, plannedRows } from '../../../../actors/membership/membership.ts'
import type { NodeMembership } from '../../../../actors/membership/node-membership.ts'
import { unresponsiveMs } from '../../../../actors/membership/timers.ts'
import { chooseServers, needsNewServers } from '../../../../cluster/placement/plan-nats.ts'
import { nodeOf, type ClusterTable } from '../../../../protocols/bus/cluster-table.ts'
import type { Contact, Greeting } from '../../../../protocols/bus/member-messages.ts'
import { relationOf, runsNats, type Generation } from '../../../../protocols/bus/nats-generation.ts'
import { currentNodes } from '../../../../protocols/http/node-states.ts'
import { PromhiveError } from '../../../base/errors.ts'
import type { NodeId } from '../../../model/ids.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Random } from '../../../ports/random.ts'
import type { MemberStorage } from '../member-storage.ts'
import { tableOf } from './admission.ts'
import type { Greetings } from './greetings.ts'
import type { MemberClient } from './member-client.ts'
import type { Roster } from './roster.ts'

export type ChangeDependencies = Readonly<{
  membership: NodeMembership
  storage: Pick<MemberStorage, 'saveRecords' | 'isOpen'>
  roster: Roster
  greetings: Greetings
  client: MemberClient
  clock: Clock
  random: Random
}>

/** This node's progress in saving the records of the old logs to disk, before it adopts the generation `id`. */
type Preparation = { readonly id: string; readonly sinceMs: number; state: 'due' | 'saving' | 'saved' }

/** How long a change waits for nodes to save their records. The old servers may have failed meanwhile. */
const prepareMsMax = 15_000
/**
 * Added to the table's revision by a takeover. The highest revision wins, and nodes that were given up may still be
 * running and add `revisionsAhead` each time they restore their table.
 */
const takeoverRevisions = 1000 * revisionsAhead

export class ServerChanges {
  readonly #deps: ChangeDependencies
  #preparation: Preparation | null = null
  /** When this node last prepared for new servers; null once it has contact with the hive through them. */
  #movingMs: number | null = null

  constructor(deps: ChangeDependencies) {
    this.#deps = deps
  }

  /**
   * This node's progress towards the next generation, for its greetings; null if no change is announced. While this is
   * set, the node spools its records. The old logs then stop growing, so that all replicas can reach their ends.
   */
  get preparation(): Greeting['preparation'] {
    const next = this.#next
    return next && { id: next.id, isSaved: this.#preparation?.id === next.id && this.#preparation.state === 'saved' }
  }

  /** Describes a change that is due or in progress; null if there is none. */
  get progress(): string | null {
    const { membership, roster } = this.#deps
    const { nodes, nats } = membership.table
    // `here` is set while this node's NATS servers do not have the table yet
    if (nats?.id !== roster.generation.id || membership.here !== undefined || this.#movingMs !== null)
      return `NATS is starting on ${(this.#next ?? roster.generation).servers.map(({ name }) => name).join(', ')}`
    if (!needsNewServers(nodes, nats)) return null
    if (chooseServers(nodes, nats, this.#canRunNats) !== null) return 'NATS will move when the copies are complete'

    const unable = nodes.filter(({ number, state }) => state === 'member' && !this.#canRunNats(number))
    return `NATS waits for ${unable.map(({ name }) => name).join(', ')} before it moves`
  }

  /**
   * Advances an announced change, or on the planner announces one that is due. To be called every second. Throws
   * UNAVAILABLE.
   */
  async poll(): Promise<void> {
    const { membership, storage, clock } = this.#deps
    const next = this.#next
    if (!storage.isOpen || membership.fence !== null) return

    // A node takes some seconds to notice that the old servers are gone, and must not seem settled meanwhile
    const hasNoticed = this.#movingMs !== null && clock.monotonicMs() - this.#movingMs > unresponsiveMs
    if (hasNoticed && !membership.isPartitioned) this.#movingMs = null

    if (next !== null) this.#prepare(next)
    else if (isPlanner(membership) && !membership.isPartitioned && this.#planned(membership.table) !== null)
      await membership.changeServers((table) => this.#planned(table))
  }

  /**
   * Drains nodes that are gone for good. If the quorum of NATS is gone with them, new servers start on the remaining
   * nodes.
   */
  async drainDead(dead: readonly NodeId[]): Promise<void> {
    const { membership, roster, greetings } = this.#deps
    const namesOf = (nodes: readonly NodeId[]): string =>
      nodes.map((node) => nodeOf(membership.table, node)?.name ?? node).join(', ')
    const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', `cannot give up ${namesOf(dead)}: ${why}`)

    const alive = await greetings.survey()
    const responding = dead.filter((node) => alive.has(node))
    if (responding.length > 0) throw refusal(`${namesOf(responding)} still responds. Drain a live node without --dead`)

    // While most servers are alive, an ordinary drain through the table should work
    const { generation } = roster
    const missing = generation.servers.map(({ node }) => node).filter((node) => !alive.has(node))
    const hasMajority = 2 * missing.length < generation.servers.length
    if (!dead.some((node) => runsNats(generation, node)) && hasMajority) return membership.drain(dead)
    if (hasMajority && (await this.#drainsByTable(dead))) return

    // A takeover could split the hive, so first rule out that the old servers still work for any node
    const unnamed = missing.filter((node) => !dead.includes(node))
    if (unnamed.length > 0)
      throw refusal(
        `NATS also runs on ${namesOf(unnamed)}, which does not respond. Bring it back, or name it too if it is gone for good`,
      )

    const connected = await this.#learnFrom(roster.others.filter(({ node }) => alive.has(node)))
    if (connected.length > 0)
      throw refusal(`NATS still works for ${namesOf(connected)}. Check the network, or run this command there`)
    if (roster.generation !== generation) throw refusal('NATS has just moved. Run this command again')

    // Choose only among nodes that respond and report no problem with running NATS, so that those that are down do not
    // delay the takeover. When they return, they may cause another change
    const present = membership.table.nodes.filter(({ number }) => alive.get(number)?.problem === '')
    const servers = chooseServers(present, generation, () => true)
    if (servers === null) throw refusal('no remaining member can run NATS. `promhive cluster status` says why')
    this.#takeOver(dead, servers)
  }

  readonly #responds = (node: NodeId): boolean => this.#deps.greetings.of(node) !== undefined
  readonly #canRunNats = (node: NodeId): boolean => this.#deps.greetings.of(node)?.problem === ''

  /** The generation that the table announces, until this node has adopted it. */
  get #next(): Generation | null {
    const { nats } = this.#deps.membership.table
    return nats !== undefined && relationOf(nats, this.#deps.roster.generation) === 'newer' ? nats : null
  }

  /** The generation to write to the table; null if it should stay as it is. */
  #planned(table: ClusterTable): Pick<ClusterTable, 'nats'> | null {
    const { membership, roster } = this.#deps
    const { generation } = roster
    // The table is new, or was restored by a node that had missed a change
    if (table.nats === undefined || relationOf(table.nats, generation) === 'older') return { nats: generation }
    if (table.nats.id !== generation.id || !needsNewServers(table.nodes, generation)) return null

    // If no in-sync replica of a shard responds, the old servers may have the only copy of its newest records
    if (table.rows.some(({ ready }) => !ready.some(this.#responds))) return null

    // Wait while replicas are moving or about to move. New logs would restart their copying, and drop a draining node's
    // replicas before the remaining ones are verified
    const isCopying =
      plannedRows(membership, table) !== table.rows ||
      table.rows.some(({ learning, verified }) => verified !== undefined || learning.some(this.#responds))
    // Do not wait if a server is already missing, because the next failure would end the quorum
    if (isCopying && generation.servers.every(({ node }) => this.#responds(node))) return null

    const servers = chooseServers(table.nodes, generation, this.#canRunNats)
    return servers === null ? null : { nats: this.#successor(servers) }
  }

  #successor(servers: Generation['servers']): Generation {
    const { generation } = this.#deps.roster
    return { ...generation, id: randomHex(this.#deps.random, 8), number: generation.number + 1, servers }
  }

  /**
   * Advances the change at each poll: saves the records once all nodes have stopped appending, and then adopts `next`.
   */
  #prepare(next: Generation): void {
    const { membership, storage, roster, greetings, clock } = this.#deps
    if (this.#preparation?.id !== next.id)
      this.#preparation = { id: next.id, sinceMs: clock.monotonicMs(), state: 'due' }
    const preparation = this.#preparation
    this.#movingMs = clock.monotonicMs()

    const responding = currentNodes(membership.table).flatMap(({ number }) => greetings.of(number) ?? [])
    const haveStopped = responding.every((greeting) => greeting.preparation?.id === next.id)
    if (haveStopped && preparation.state === 'due') {
      preparation.state = 'saving'
      storage.saveRecords().then(
        () => (preparation.state = 'saved'),
        () => (preparation.state = 'due'),
      )
    }

    const haveSaved = haveStopped && responding.every((greeting) => greeting.preparation!.isSaved)
    if (haveSaved || clock.monotonicMs() - preparation.sinceMs > prepareMsMax) roster.adopt(next)
  }

  /**
   * Tries an ordinary drain. Returns false if NATS does not work although most servers are alive, as when one has died
   * before the streams were created.
   */
  async #drainsByTable(dead: readonly NodeId[]): Promise<boolean> {
    try {
      await this.#deps.membership.drain(dead)
      return true
    } catch (thrown) {
      if (thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE') return false
      throw thrown
    }
  }

  /** Adopts the newest table of these nodes. Returns those for which NATS works. */
  async #learnFrom(others: readonly Contact[]): Promise<NodeId[]> {
    const { membership, client } = this.#deps
    const introductions = await Promise.all(
      others.map((contact) => client.send(contact, 'introduce', { dialed: contact.host })),
    )

    for (const introduction of introductions) membership.learn(tableOf(introduction))
    return introductions.filter(({ hasQuorum }) => hasQuorum).map(({ greeting }) => greeting.node)
  }

  /** The table is saved first, so that the takeover continues after a crash. */
  #takeOver(dead: readonly NodeId[], servers: Generation['servers']): void {
    const { membership, roster } = this.#deps
    const { table } = membership
    const successor = this.#successor(servers)
    const nats = { ...successor, takeovers: [...successor.takeovers, { id: successor.id, dead }] }

    membership.learn({ ...table, ...withDraining(table, dead), nats, revision: table.revision + takeoverRevisions })
    roster.adopt(nats)
  }
}
