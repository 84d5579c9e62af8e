// Queries to the whole hive: each shard is read from its leader, the first living node with an in-sync replica. That node applies a record before the record's writer gets the
// acknowledgement, so its response contains all acknowledged samples; any other node first requests the end of the log. If no node answers for a shard, all nodes
// are asked for their knowledge of the hive. Only then may nodes without contact to the NATS servers answer too, if their replicas have all known records.
// Shards without a response, and samples that this part of the hive may lack, are gaps in the response (actors/storage-shard/shared/gaps.ts), which the caller receives.
import { appendAll } from '../../src/base/append-all.ts'
import type { Cancellation } from '../../src/base/cancel.ts'
import { PromhiveError } from '../../src/base/errors.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { owedUntilMs } from '../../cluster/placement/later-logs.ts'
import { decodeTable, type ClusterNode } from '../../protocols/bus/cluster-table.ts'
import type { SpooledId, PeerView } from '../../protocols/bus/peer-message.ts'
import type { Gaps } from '../storage-shard/shared/gaps.ts'
import { operations, type Operation, type SeriesHolders } from '../storage-shard/shared/operations.ts'
import { leaderOf, type Membership } from '../membership/membership.ts'
import { quietMsMax } from './hive-log.ts'
import type { Peers } from './peers.ts'

/** This node's own replicas, and its knowledge of the logs. */
export interface OwnReplicas {
  request<Q, A>(operation: Operation<Q, A>, request: Q, about: ReadOptions, signal?: Cancellation): Promise<A[]>
  /** Offset of the last record this node has written to a shard. */
  written(shard: number): number
  /** For how long the NATS servers have answered nothing about the logs, or taken no records. */
  readonly quietMs: number
  /** Requests the end of a log from the NATS servers, to check whether they answer. Never rejects. */
  probe(): Promise<void>
  /** The shards in which queries here do not see one of these records. */
  lacks(spooled: readonly SpooledId[]): Promise<number[]>
  /** This node's knowledge of some shards, and of the hive. */
  view(shards: readonly number[], revision: number): Promise<PeerView>
}
/** `isLookedUp`: first request the ends of the logs from the servers. `isPatient`: no other node could answer. `isPartial`: replicas without the oldest records may answer. */
export type ReadOptions = Readonly<{
  shards: readonly number[]
  offsets: readonly number[]
  isLookedUp: boolean
  isPatient: boolean
  isPartial?: boolean
}>

/** Longer than any query may take. */
const deadlineMs = 600_000
const viewDeadlineMs = 3_000
/** For how long a shard's new leader may lack records that the one before it has acknowledged to writers. */
export const settledMs = 10_000
/** The wait before all nodes are asked again for a shard without a response: most broken connections are restored immediately. */
const againMs = 250
/** How long an unreachable node is asked only after the others. */
const unresponsiveMs = 10_000
/** How often an unreachable node is still asked for its knowledge. Otherwise, a node without contact might consider its own replica complete. */
const pollAgainMs = 5_000
/** Longer than a node waits for the servers before it answers (replica-responder.ts). */
const pollUnresponsiveMs = 1_300
const probeMs = 500
/** How often the unresponsive nodes of a lost shard are pinged, and how long a query waits for that: a node whose machine is gone takes seconds to fail. */
const pingEveryMs = 5_000
const pingWaitMs = 250

type Share = { readonly node: number; readonly shards: number[]; isLookedUp: boolean }
/** What all nodes that were reached know together. */
type View = Readonly<{
  /** By shard: last offset that some query may have seen already. */
  ends: ReadonlyMap<number, number>
  /** Nodes that are partitioned from the NATS servers. */
  partitioned: ReadonlySet<number>
  /** Shards whose logs' ends the NATS servers have confirmed. */
  sure: ReadonlySet<number>
  /** Shards whose logs the servers have lost: another replica may have more records, even that of a node that the table does not name any more. */
  lost: ReadonlySet<number>
  /** Shards whose last records may be known to no node, because both the writer and the node that acknowledged them may have crashed since. */
  forgotten: ReadonlySet<number>
  /** By shard and node: wall time until which the replica had received all records. */
  completeMs: ReadonlyMap<number, ReadonlyMap<number, number>>
  /** Shards with records that no reached node may know of. */
  outdated: ReadonlySet<number>
  /** By node: shards in which its replica lacks records that wait on the disks of their writers. */
  lacksSpooled: ReadonlyMap<number, readonly number[]>
}>

export class HiveHolders implements SeriesHolders {
  readonly #membership: Membership
  readonly #own: OwnReplicas
  readonly #peers: Peers
  readonly #clock: Clock
  /** By shard: its leader, and since when that is so. */
  readonly #leaders: { node: number; sinceMs: number }[] = []
  /** By shard: the nodes with in-sync replicas, and the wall time at which one last lost leadership. The others may have lacked records that it had. */
  readonly #replicas: Readonly<{ ready: readonly number[]; droppedMs: number }>[] = []
  readonly #unresponsiveUntilMs = new Map<number, number>()
  /** For each node, when it last failed to answer what it knows. */
  readonly #polledMs = new Map<number, number>()
  /** Shards that no node answered for. While their nodes are unresponsive, queries do not ask for them until one of these nodes answers a ping. */
  readonly #lost = new Set<number>()
  #pingedMs = -Infinity
  #probedMs = -Infinity
  #probing: Promise<void> = Promise.resolve()

  constructor(deps: Readonly<{ membership: Membership; own: OwnReplicas; peers: Peers; clock: Clock }>) {
    this.#membership = deps.membership
    this.#own = deps.own
    this.#peers = deps.peers
    this.#clock = deps.clock
    this.#membership.table.rows.forEach(({ ready }, shard) => {
      this.#leaders[shard] = { node: ready[0] ?? 0, sinceMs: -Infinity }
      this.#replicas[shard] = { ready, droppedMs: -Infinity }
    })
    // a leader that was briefly down must settle again, even if there was no query in the meantime
    this.#membership.onChange(() => {
      for (const shard of this.#leaders.keys()) {
        this.#leaderOf(shard)
        this.#replicasOf(shard)
        if (!this.#isLost(shard)) this.#lost.delete(shard)
      }
    })
  }

  async requestAll<Q, A>(operation: Operation<Q, A>, request: Q, signal?: Cancellation, gaps?: Gaps): Promise<A[]> {
    const responses: A[] = []
    /** Shards that no node with an in-sync replica answers for. */
    const lost: number[] = []
    let why: PromhiveError | null = null
    const failures = new Map<number, string>()
    const hasFailed = (shard: number): boolean => this.#membership.table.rows[shard]!.ready.every((node) => failures.has(node))
    let open = this.#membership.table.rows.map((_, shard) => shard)
    if (gaps !== undefined) {
      gaps.shards = open.length
      if (this.#lost.size > 0) await this.#pingLost()
      appendAll(
        lost,
        open.filter((shard) => this.#isLost(shard)),
      )
      open = open.filter((shard) => !lost.includes(shard))
    }
    if (this.#own.quietMs > quietMsMax && !this.#membership.isPartitioned) await this.#probe()
    let view: View | null = null
    while (open.length > 0) {
      if (gaps !== undefined) open = open.filter((shard) => !this.#isOwed(shard, gaps))
      if (view === null && failures.size > 0 && open.some(hasFailed)) {
        failures.clear()
        if (!this.#membership.isPartitioned) await this.#clock.sleep(againMs)
        view = await this.#poll(open)
      }
      const { shares, without } = this.#shares(open, failures, view)
      if (without.length > 0) {
        why = this.#unreadable(without[0]!, failures)
        if (gaps === undefined) throw why
        for (const shard of without) this.#lost.add(shard)
        appendAll(lost, without)
      }
      open = []
      const outcomes = await Promise.allSettled(shares.map((share) => this.#request(share, view, operation, request, signal)))
      outcomes.forEach((outcome, i) => {
        const { node, shards } = shares[i]!
        if (outcome.status === 'fulfilled') {
          // a new log may have begun in the meantime
          const owed = gaps === undefined ? [] : shards.filter((shard) => this.#isOwed(shard, gaps))
          if (owed.length > 0) return appendAll(open, shards)
          for (const shard of gaps === undefined || view === null ? [] : shards) {
            if (view!.lacksSpooled.get(node)?.includes(shard) === true) gaps!.lacksSpooled(shard)
            if (view!.lost.has(shard)) gaps!.lacksLog(shard)
            else if (view!.sure.has(shard)) continue
            else if (view!.forgotten.has(shard)) gaps!.lacksNewest(shard)
            else if (view!.outdated.has(shard)) gaps!.lacksSince(shard, view!.completeMs.get(shard)?.get(node) ?? 0)
          }
          return appendAll(responses, outcome.value)
        }
        const reason: unknown = outcome.reason
        if (signal?.aborted === true || !(reason instanceof PromhiveError) || reason.code !== 'UNAVAILABLE') throw reason
        failures.set(node, reason.message)
        if ('node' in reason.detail) this.#unresponsiveUntilMs.set(node, this.#clock.monotonicMs() + unresponsiveMs)
        appendAll(open, shards)
      })
    }
    if (gaps !== undefined && lost.length > 0) appendAll(responses, await this.#requestPartial(lost, operation, request, gaps, signal))
    if (responses.length === 0) throw why ?? new PromhiveError('UNAVAILABLE', 'cannot read anything: no node that has samples answers')
    return responses
  }

  /** Asks whether the servers are there, where little is written; one response serves all queries of the next seconds. */
  #probe(): Promise<void> {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#probedMs > quietMsMax) {
      this.#probedMs = nowMs
      this.#probing = Promise.race([this.#own.probe(), this.#clock.sleep(probeMs)])
    }
    return this.#probing
  }

  /** Adds a gap for samples that another node has yet to write to a shard's new log. @returns whether the query cannot use the rest of the shard. */
  #isOwed(shard: number, gaps: Gaps): boolean {
    const untilMs = owedUntilMs(this.#membership, shard)
    if (untilMs <= gaps.startMs) return false
    if (gaps.needsWholeRange) gaps.lacksAll(shard)
    else gaps.lacksBefore(shard, untilMs)
    return gaps.needsWholeRange
  }

  /** Reads shards that no node has whole from living nodes with partial replicas. */
  async #requestPartial<Q, A>(
    lost: readonly number[],
    operation: Operation<Q, A>,
    request: Q,
    gaps: Gaps,
    signal?: Cancellation,
  ): Promise<A[]> {
    const { table, number } = this.#membership
    const byNode = new Map<number, number[]>()
    for (const shard of lost) {
      const node = table.rows[shard]!.partial?.find((one) => one === number || this.#membership.isAlive(one))
      if (node === undefined) gaps.lacksAll(shard)
      else byNode.set(node, [...(byNode.get(node) ?? []), shard])
    }
    const sendRequest = async ([node, shards]: [number, number[]]): Promise<A[]> => {
      const lacking = async (): Promise<Map<number, number>> =>
        new Map((await this.#request({ node, shards, isLookedUp: true }, null, operations.lacking, null, signal, true)).flat())
      try {
        const before = gaps.needsWholeRange ? await lacking() : new Map<number, number>()
        const used = shards.filter((shard) => (before.get(shard) ?? -Infinity) <= gaps.startMs)
        const found =
          used.length === 0 ? [] : await this.#request({ node, shards: used, isLookedUp: true }, null, operation, request, signal, true)
        const after = await lacking()
        for (const shard of shards) {
          if (!used.includes(shard)) gaps.lacksAll(shard)
          else gaps.lacksBefore(shard, after.get(shard) ?? -Infinity)
        }
        return found
      } catch (thrown) {
        if (signal?.aborted === true || !(thrown instanceof PromhiveError) || thrown.code !== 'UNAVAILABLE') throw thrown
        for (const shard of shards) gaps.lacksAll(shard)
        return []
      }
    }
    return (await Promise.all(Array.from(byNode, sendRequest))).flat()
  }

  /** An unresponsive node may still answer by HTTP, for example if it has moved to other servers. */
  async #pingLost(): Promise<void> {
    const { rows } = this.#membership.table
    for (const shard of this.#lost) if (!this.#isLost(shard)) this.#lost.delete(shard)
    if (this.#lost.size === 0 || this.#clock.monotonicMs() - this.#pingedMs < pingEveryMs) return
    this.#pingedMs = this.#clock.monotonicMs()
    const ping = async (node: number): Promise<void> => {
      await this.#peers.request(node, { kind: 'ping' }, viewDeadlineMs)
      for (const shard of this.#lost) if (rows[shard]!.ready.includes(node)) this.#lost.delete(shard)
    }
    const unresponsive = new Set([...this.#lost].flatMap((shard) => rows[shard]!.ready))
    await Promise.race([Promise.allSettled(Array.from(unresponsive, ping)), this.#clock.sleep(pingWaitMs)])
  }

  #isLost(shard: number): boolean {
    const { ready } = this.#membership.table.rows[shard]!
    const { number, isPartitioned } = this.#membership
    return !isPartitioned && this.#lost.has(shard) && !ready.some((node) => node === number || this.#membership.isAlive(node))
  }

  #request<Q, A>(
    { node, shards, isLookedUp }: Share,
    view: View | null,
    operation: Operation<Q, A>,
    request: Q,
    signal?: Cancellation,
    isPartial = false,
  ): Promise<A[]> {
    const offsets = shards.map((shard) => Math.max(this.#own.written(shard), view?.ends.get(shard) ?? 0))
    const about = { shards, offsets, isLookedUp, isPatient: view !== null, isPartial }
    if (node === this.#membership.number) return this.#own.request(operation, request, about, signal)
    return this.#peers.request(
      node,
      { kind: 'ask', operation: operation.name, question: request, ...about },
      deadlineMs,
      signal,
    ) as Promise<A[]>
  }

  /** Asks all reachable nodes for their knowledge: this node may have missed changes of replicas, and the ends of the logs. */
  async #poll(shards: readonly number[]): Promise<View> {
    const { table, number } = this.#membership
    const ends = new Map<number, number>()
    const partitioned = new Set<number>()
    const sure = new Set<number>()
    const lost = new Set<number>()
    const completeMs = new Map(shards.map((shard) => [shard, new Map<number, number>()]))
    const reached = new Set<number>()
    const spooled: SpooledId[] = []
    const forgetful = shards.map((): number[] => [])
    const sendRequest = async (node: number): Promise<void> => {
      const request = { kind: 'look', shards, revision: table.revision } as const
      const own = node === number
      const deadlineMs = this.#isReached(node) ? viewDeadlineMs : pollUnresponsiveMs
      const known = await (own ? this.#own.view(shards, table.revision) : this.#peers.request(node, request, deadlineMs)).catch(
        (thrown: unknown) => {
          this.#polledMs.set(node, this.#clock.monotonicMs())
          throw thrown
        },
      )
      this.#unresponsiveUntilMs.delete(node)
      reached.add(node)
      // nodes with an older version do not know this request
      if (known === null || known === undefined) return
      const {
        isCutOff: isPartitioned,
        ends: heard,
        isSure = [],
        isLost = [],
        isForgotten = [],
        completeMs: untilMs,
        heardMs = 0,
        kept: newest = [],
        table: newer,
      } = known as PeerView
      if (isPartitioned) partitioned.add(node)
      appendAll(spooled, newest)
      shards.forEach((shard, i) => {
        ends.set(shard, Math.max(heard[i]!, ends.get(shard) ?? 0))
        completeMs.get(shard)!.set(node, untilMs?.[i] ?? heardMs)
        if (isSure[i] === true) sure.add(shard)
        if (isLost[i] === true) lost.add(shard)
        if (isForgotten[i] === true) forgetful[i]!.push(node)
      })
      if (newer !== null) this.#membership.learn(decodeTable(newer))
    }
    const isWorthIt = (node: number): boolean =>
      this.#isReached(node) || this.#clock.monotonicMs() - (this.#polledMs.get(node) ?? -Infinity) > pollAgainMs
    const members = table.nodes.filter((one) => one.state !== 'left')
    const nodes = members.filter((one) => one.number === number || isWorthIt(one.number))
    // a node that does not answer adds nothing
    await Promise.allSettled(nodes.map((one) => sendRequest(one.number)))
    // even a node that was unresponsive before may write: it may have returned behind a split
    const isUnreached = ({ number: node, state }: ClusterNode): boolean => state !== 'left' && !reached.has(node)
    // the table that was just learned may name more nodes
    const isAnyUnreached = table.nodes.some(isUnreached) || this.#membership.table.nodes.some(isUnreached)
    const isOutdated = (shard: number): boolean => {
      const { ready, droppedMs } = this.#replicasOf(shard)
      return isAnyUnreached || ready.every((node) => (completeMs.get(shard)!.get(node) ?? 0) < droppedMs)
    }
    const isForgotten = (shard: number, i: number): boolean => {
      const { ready } = table.rows[shard]!
      return forgetful[i]!.length >= Math.min(2, ready.length) && forgetful[i]!.some((node) => ready.includes(node))
    }
    const lacksSpooled = await this.#lacksSpooled(reached, spooled)
    return {
      lacksSpooled,
      ends,
      partitioned,
      sure,
      lost,
      forgotten: new Set(shards.filter(isForgotten)),
      completeMs,
      outdated: new Set(shards.filter(isOutdated)),
    }
  }

  /** Asks nodes whether their replicas show the last records that writers keep: a node that has restarted, or could not be reached, gets these a little later. */
  async #lacksSpooled(reached: ReadonlySet<number>, spooled: readonly SpooledId[]): Promise<Map<number, readonly number[]>> {
    const { table, number } = this.#membership
    const request = async (node: number): Promise<[number, readonly number[]]> => {
      const after = spooled.filter(({ shard }) => table.rows[shard]!.ready.includes(node))
      const all = after.map(({ shard }) => shard)
      if (after.length === 0 || !reached.has(node)) return [node, all]
      const response =
        node === number ? this.#own.lacks(after) : this.#peers.request(node, { kind: 'early', records: [], after }, viewDeadlineMs)
      return [node, ((await response.catch(() => all)) as number[] | null) ?? []]
    }
    return new Map(await Promise.all(table.nodes.map((one) => request(one.number))))
  }

  /** Assigns shards to nodes. `without`: shards for which no node remains. */
  #shares(
    shards: readonly number[],
    failures: ReadonlyMap<number, string>,
    view: View | null,
  ): Readonly<{ shares: Share[]; without: number[] }> {
    const membership = this.#membership
    const shares = new Map<number, Share>()
    const without: number[] = []
    for (const shard of shards) {
      const { ready } = membership.table.rows[shard]!
      const unfailed = ready.filter((node) => !failures.has(node))
      const inSync = unfailed.filter((node) => view?.lacksSpooled.get(node)?.includes(shard) !== true)
      const left = inSync.length > 0 ? inSync : unfailed
      const hearing = left.filter((one) => view?.partitioned.has(one) !== true)
      const node = this.#best(hearing.length > 0 ? hearing : left)
      if (node === undefined) {
        without.push(shard)
        continue
      }
      const share = shares.get(node) ?? { node, shards: [], isLookedUp: false }
      shares.set(node, share)
      share.shards.push(shard)
      if (!this.#isLeader(shard, node)) share.isLookedUp = true
    }
    return { shares: [...shares.values()], without }
  }

  #unreadable(shard: number, failures: ReadonlyMap<number, string>): PromhiveError {
    const why = this.#membership.table.rows[shard]!.ready.map((one) => failures.get(one)).join('; ')
    return new PromhiveError('UNAVAILABLE', `cannot read shard ${shard}: no node that has it answers: ${why}`, { shard })
  }

  /** The node to ask, of those with a shard. A node that was recently unreachable comes last, because it may take seconds again. */
  #best(nodes: readonly number[]): number | undefined {
    const { isPartitioned, number } = this.#membership
    const isReached = (node: number): boolean => this.#isReached(node)
    // this node has no contact and lacks samples that others write: their replicas are better
    if (isPartitioned) return nodes.find((node) => node !== number && isReached(node)) ?? nodes.find((node) => node === number) ?? nodes[0]
    const alive = nodes.filter((node) => this.#membership.isAlive(node))
    return alive.find(isReached) ?? alive[0] ?? nodes[0]
  }

  #isReached(node: number): boolean {
    return this.#clock.monotonicMs() > (this.#unresponsiveUntilMs.get(node) ?? -Infinity)
  }

  #replicasOf(shard: number): Readonly<{ ready: readonly number[]; droppedMs: number }> {
    const known = this.#replicas[shard]!
    const { ready } = this.#membership.table.rows[shard]!
    const droppedMs = known.ready.every((node) => ready.includes(node)) ? known.droppedMs : this.#clock.nowMs()
    return (this.#replicas[shard] = { ready, droppedMs })
  }

  #leaderOf(shard: number): Readonly<{ node: number; sinceMs: number }> {
    const known = this.#leaders[shard]!
    const node = leaderOf(this.#membership, shard)
    return known.node === node ? known : (this.#leaders[shard] = { node, sinceMs: this.#clock.monotonicMs() })
  }

  /** Whether the node may have lost leadership in the meantime: if it has just lost contact, it does not know this yet, and others write without it. */
  #mayMove(shard: number, node: number): boolean {
    const { rows, nodes, copies: replicas } = this.#membership.table
    const { ready, learning } = rows[shard]!
    return learning.length > 0 || ready.length > replicas || nodes.find(({ number }) => number === node)?.state === 'draining'
  }

  #isLeader(shard: number, node: number): boolean {
    const leader = this.#leaderOf(shard)
    if (this.#own.quietMs > quietMsMax || this.#mayMove(shard, node)) return false
    // a node that recently had no contact does not know whether another one was the first in the meantime
    return node === leader.node && Math.min(this.#clock.monotonicMs() - leader.sinceMs, this.#membership.hearingMs) > settledMs
  }
}
