// Keeps the groups of the embedded Pushgateways of a hive equal. A group is the metrics that were pushed with one set
// of labels. Each change gets a version from the clock, and the highest version wins.
// The requests take the nodes' HTTP route and need no lock, so pushes are accepted and replicated while NATS is down.
//
//   a change:  store it ─▶ let all reachable nodes pull the group ─▶ respond
//   a poll:    compare digests with each node ─▶ pull the groups that differ ─▶ let it pull those that still differ
//
// A node that was drained (removed from the hive) is outdated, because it may have missed deletions. It gives its
// groups to nobody until it is a member again and has reconciled them: it takes a member's groups in place of its own,
// and keeps only the changes that it has acknowledged while it could not reach any member.
//
//   digest      the checksum of a group's versions (versions.ts); `total` is the sum of a node's digests
//   tombstone   the versions that remain of a deleted group
//   offer       a request that another node pull some groups from this one
//   unshared    a change that was acknowledged although no other member has stored it
import { otherNodes } from '../../../protocols/http/node-states.ts'
import type { PushgatewayRequest, PushgatewayStep } from '../../../protocols/bus/peer-message.ts'
import type { PeerResponse, PushgatewayResponses, SendToPeer } from '../../../protocols/bus/peer-responses.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { smallest } from '../../core/base/extremes.ts'
import type { Logger } from '../../core/base/logger.ts'
import { Serial } from '../../core/base/serial.ts'
import { hourMs } from '../../core/base/time/units.ts'
import type { Clock, Timer } from '../../core/ports/clock.ts'
import type { DrainRecord, PushgatewayMembership } from './drains.ts'
import { groupKey, type GroupLabels } from './grouping.ts'
import { readVersionedGroups, writeGroups, type Persistence } from './persistence.ts'
import type { PushStore } from './store.ts'
import {
  initialVersions,
  lastChangeMs,
  lastVersion,
  mergeGroups,
  noVersions,
  versionsAfter,
  writtenBy,
  type GroupChange,
  type GroupVersions,
  type VersionedGroup,
} from './versions.ts'

export type PushgatewayPeers = Readonly<{
  membership: PushgatewayMembership
  request: SendToPeer<PushgatewayRequest>
}>
export type ReplicationDependencies = Readonly<{
  store: PushStore
  persistence: Persistence
  /** Stores the known drains, which nodes send each other, and `unsharedFrom`: the lowest unshared version. */
  record: DrainRecord
  peers: PushgatewayPeers
  clock: Clock
  logger: Logger
}>
type Peer = Readonly<{ number: number; name: string }>

const pollEveryMs = 5_000
/** A node that hangs delays pushes by this much, and is then skipped until it responds to a poll. */
const responseDeadlineMs = 3_000
const transferDeadlineMs = 60_000
const groupsPerTransfer = 100
const loggedGroupsMax = 20
/** After this time, a tombstone is dropped as soon as all members have been compared with this node. */
const tombstoneMs = hourMs
/** Equals the total of no node's digests. */
const impossibleTotal = -1

export class PushReplication {
  readonly #deps: ReplicationDependencies
  readonly #versions: Map<string, GroupVersions>
  readonly #digestCache = new WeakMap<GroupVersions, number>()
  /** Nodes whose last exchange has failed. Pushes skip them until either side's poll gets through. */
  readonly #unreachable = new Set<number>()
  /** The lowest version of each change that is being offered. It may end up unshared, so `#reconcile` must keep it. */
  readonly #pendingOffers = new Set<Readonly<{ version: number }>>()
  /** Counts the changes that were acknowledged although no member has stored them. */
  #unsharedChanges = 0
  #hasLoggedDrain = false
  #timer: Timer | null = null
  #isRunning = false

  constructor(deps: ReplicationDependencies) {
    this.#deps = deps
    this.#versions = deps.persistence.versions
  }

  /** Call it once the persistence file is open. Resolves when this node has the groups of all nodes that respond. */
  start(): Promise<void> {
    const { store, peers } = this.#deps
    for (const group of store.groups) {
      const key = groupKey(group.labels)
      if (!this.#versions.has(key)) this.#versions.set(key, initialVersions(group, peers.membership.number))
    }
    this.#isRunning = true
    return this.#poll()
  }

  stop(): void {
    this.#isRunning = false
    this.#timer?.cancel()
  }

  /** Whether this node may have groups that were deleted while it was drained. */
  get isOutdated(): boolean {
    return this.#deps.record.isOutdated
  }

  /** Throws UNAVAILABLE on a drained node: its groups may be outdated, and no member would take its changes. */
  checkMember(): void {
    if (this.#isDrained)
      throw new PromhiveError('UNAVAILABLE', 'this node was drained: use the Pushgateway of a member of the hive')
  }

  /**
   * Call it right after a change of the store, and before that is persisted, because it sets the versions.
   * Resolves when all reachable nodes have the change. If none has stored it, the change is recorded as unshared; only
   * a drained node rejects, with UNAVAILABLE.
   */
  async changed(groups: readonly GroupLabels[], change: GroupChange): Promise<void> {
    const { peers, record: drainRecord, clock } = this.#deps
    if (groups.length === 0) return
    const changed = groups.map((labels) =>
      versionsAfter(this.#versionsOf(labels), change, clock.nowMs(), peers.membership.number),
    )
    const keys = groups.map(groupKey)
    for (const [i, key] of keys.entries()) this.#versions.set(key, changed[i]!)

    const offer = { version: smallest(changed.map(lastVersion)) }
    this.#pendingOffers.add(offer)
    const reachable = this.#otherMembers().filter(({ number }) => !this.#unreachable.has(number))
    const stored = await Promise.all(
      reachable.map((node) => this.#tryExchange(node, () => this.#offer(node.number, keys, responseDeadlineMs))),
    )
    this.#pendingOffers.delete(offer)
    if (stored.includes(true)) return

    this.checkMember()
    this.#unsharedChanges++
    drainRecord.unsharedFrom = Math.min(drainRecord.unsharedFrom ?? Infinity, offer.version)
  }

  /**
   * Handles another node's request: `digests` lists this node's digests (null if there is nothing to pull), `read`
   * returns groups, and `pull` is an offer, whose response is null on success.
   */
  async respond(request: PushgatewayRequest): Promise<PeerResponse<PushgatewayRequest>> {
    const { record: drainRecord, store } = this.#deps
    this.#checkRunning()
    drainRecord.learn(request.drains)
    switch (request.step) {
      case 'digests': {
        // A node that has just started must be offered every change after this response
        this.#unreachable.delete(request.from)
        const digests = this.#digests()
        const hasNothingToPull = drainRecord.isOutdated || sumDigests(digests) === request.total
        return { groups: hasNothingToPull ? null : [...digests], drains: drainRecord.drains }
      }
      case 'read': {
        if (drainRecord.isOutdated)
          throw new PromhiveError('UNAVAILABLE', 'the node was drained, so its pushed metrics may be outdated')
        const versions = request.keys.flatMap((key) => this.#versions.get(key) ?? [])
        const groups = versions.flatMap(({ labels }) => store.find(new Map(labels)) ?? [])
        return writeGroups(groups, versions)
      }
      case 'pull':
        // If either node was drained, refuse the offer and report the drains
        if (this.#isDrained || drainRecord.isDrained(request.from)) return { groups: null, drains: drainRecord.drains }
        await this.#pull(request.from, request.keys)
        return null
    }
  }

  async #poll(): Promise<void> {
    const { record: drainRecord, logger, clock } = this.#deps
    if (!this.#isDrained) await this.#compareWithAll()
    if (this.#isDrained && !this.#hasLoggedDrain) {
      logger.warn({}, 'This node was drained: its Pushgateway responds with status 503')
      if (drainRecord.unsharedFrom !== undefined && this.#versions.size > 0)
        logger.error(
          {},
          'This drained node has acknowledged pushes that no member has: run promhive cluster restore to hand them over',
        )
    }
    this.#hasLoggedDrain = this.#isDrained
    if (this.#isRunning) this.#timer = clock.after(pollEveryMs, () => void this.#poll())
  }

  async #compareWithAll(): Promise<void> {
    const { peers, record: drainRecord } = this.#deps
    const { number: localNode, table } = peers.membership
    const { revision } = table
    const expired = [...this.#versions].filter(([, versions]) => this.#isExpired(versions))
    const unsharedChangesBefore = this.#unsharedChanges
    // A node lists its digests only if its total differs. Reconciling and clearing `unsharedFrom` need the list anyway.
    const needsDigestList = drainRecord.isOutdated || drainRecord.unsharedFrom !== undefined
    const total = needsDigestList ? impossibleTotal : sumDigests(this.#digests())

    // Transfers run one at a time, so that a new node fetches each group only once
    const transfers = new Serial()
    /** Resolves with whether the exchange with the node was completed. */
    const compare = async (node: number): Promise<boolean> => {
      const { groups, drains } = await this.#request(
        node,
        { step: 'digests', from: localNode, total },
        responseDeadlineMs,
      )
      drainRecord.learn(drains)
      this.#unreachable.delete(node)
      if (groups === null) return true

      const peerDigests = new Map(groups)
      return transfers.run(async () => {
        // Stop if either node has turned out to be drained
        if (drainRecord.wasDrainedSince(revision) || drainRecord.isDrained(node)) return false
        if (drainRecord.isOutdated) await this.#reconcile(peerDigests, revision)
        await this.#pull(node, this.#differingKeys(peerDigests))
        const isStoredThere = await this.#offer(node, this.#differingKeys(peerDigests), transferDeadlineMs)
        if (!isStoredThere) return false
        // The node now has the unshared changes, unless more were made during the exchange
        if (unsharedChangesBefore === this.#unsharedChanges) drainRecord.unsharedFrom = undefined
        return true
      })
    }

    const compared = await Promise.all(
      this.#otherMembers().map((node) => this.#tryExchange(node, () => compare(node.number))),
    )
    if (compared.includes(false)) return

    // If this node is still outdated, no member has listed its digests, so there is nothing to reconcile with
    drainRecord.markReconciled(revision)
    // All members have been compared, so drop the expired tombstones that have not changed meanwhile
    for (const [key, versions] of expired) if (this.#versions.get(key) === versions) this.#versions.delete(key)
  }

  /**
   * Drops what differs from a member's groups, except the changes that only this node has. The next pull fetches the
   * member's groups. `peerDigests` has the member's digests by group key.
   */
  async #reconcile(peerDigests: ReadonlyMap<string, number>, revision: number): Promise<void> {
    const { store, peers, record: drainRecord, logger } = this.#deps
    this.#checkRunning()
    const keptVersionMin = smallest([
      drainRecord.unsharedFrom ?? Infinity,
      ...Array.from(this.#pendingOffers, ({ version }) => version),
    ])
    // Reduce each differing group to what this node has written from the version `keptVersionMin` on
    const reduced = this.#differingKeys(peerDigests).flatMap((key) => {
      const versions = this.#versions.get(key)
      if (versions === undefined || isTombstone(versions)) return []
      const group = store.find(new Map(versions.labels))
      return writtenBy({ group, versions }, peers.membership.number, keptVersionMin)
    })

    const dropped = reduced.filter(
      ({ group, versions }) => group === null && !peerDigests.has(groupKey(new Map(versions.labels))),
    )
    if (dropped.length > 0) {
      const first = dropped.slice(0, loggedGroupsMax).map(({ versions }) => Object.fromEntries(versions.labels))
      logger.warn(
        { count: dropped.length, first: JSON.stringify(first) },
        'This node was drained: it drops pushed groups that the hive lacks',
      )
    }

    await Promise.all(reduced.map((versioned) => this.#storeGroup(versioned)))
    drainRecord.markReconciled(revision)
  }

  /** Returns the result of an exchange with a node; false if it has failed. */
  async #tryExchange({ number, name }: Peer, exchange: () => Promise<boolean>): Promise<boolean> {
    try {
      return await exchange()
    } catch (thrown) {
      if (this.#isRunning && !this.#unreachable.has(number))
        this.#deps.logger.warn(
          { node: name, err: messageOf(thrown) },
          'Cannot replicate pushed metrics to a node: it will catch up later',
        )
      this.#unreachable.add(number)
      return false
    }
  }

  #request<Step extends PushgatewayStep>(
    node: number,
    step: Step,
    deadlineMs: number,
  ): Promise<PushgatewayResponses[Step['step']]>
  #request(node: number, step: PushgatewayStep, deadlineMs: number): Promise<PeerResponse<PushgatewayRequest>> {
    const { peers, record: drainRecord } = this.#deps
    return peers.request(node, { kind: 'pushgateway', drains: drainRecord.drains, ...step }, deadlineMs)
  }

  /**
   * Returns whether the node has stored the groups. It has not if it runs no Pushgateway, or if either node was
   * drained.
   */
  async #offer(node: number, allKeys: readonly string[], deadlineMs: number): Promise<boolean> {
    const { peers, record: drainRecord } = this.#deps
    for (const keys of batchesOf(allKeys)) {
      const refusal = await this.#request(node, { step: 'pull', from: peers.membership.number, keys }, deadlineMs)
      if (refusal === null) continue
      drainRecord.learn(refusal.drains)
      return false
    }
    return true
  }

  async #pull(node: number, allKeys: readonly string[]): Promise<void> {
    for (const keys of batchesOf(allKeys)) {
      const bytes = await this.#request(node, { step: 'read', keys }, transferDeadlineMs)
      this.#checkRunning()
      if (this.#deps.record.isDrained(node))
        throw new PromhiveError('UNAVAILABLE', `cannot accept pushed metrics from node ${node}: it was drained`)
      await Promise.all(readVersionedGroups(bytes).map((other) => this.#merge(other)))
    }
  }

  async #merge(other: VersionedGroup): Promise<void> {
    const labels = new Map(other.versions.labels)
    const before = this.#versionsOf(labels)
    const merged = mergeGroups({ group: this.#deps.store.find(labels), versions: before }, other)
    if (JSON.stringify(merged.versions) !== JSON.stringify(before)) await this.#storeGroup(merged)
  }

  async #storeGroup({ group, versions }: VersionedGroup): Promise<void> {
    const { store, persistence } = this.#deps
    const labels = new Map(versions.labels)
    this.#versions.set(groupKey(labels), versions)
    if (group === null) store.delete(labels)
    else store.restore(group)
    // A node with a full disk must still serve the newest groups. The next save retries, and reports the error
    await persistence.changed(labels, group).catch(() => {})
  }

  get #isDrained(): boolean {
    return this.#deps.record.isDrained(this.#deps.peers.membership.number)
  }

  /** The other members, including those that are down. */
  #otherMembers(): Peer[] {
    const { number: localNode, table } = this.#deps.peers.membership
    return otherNodes(table, localNode)
  }

  #versionsOf(labels: GroupLabels): GroupVersions {
    return this.#versions.get(groupKey(labels)) ?? noVersions(labels)
  }

  /**
   * This node's digests by group key. Expired tombstones are left out, or nodes that have dropped them would keep
   * fetching them. A node that still has the deleted group lists a digest for it, and so gets the tombstone anyway.
   */
  #digests(): Map<string, number> {
    const digests = new Map<string, number>()
    for (const [key, versions] of this.#versions) {
      if (!this.#digestCache.has(versions)) this.#digestCache.set(versions, crc32c(utf8Bytes(JSON.stringify(versions))))
      if (!this.#isExpired(versions)) digests.set(key, this.#digestCache.get(versions)!)
    }
    return digests
  }

  /** The keys of the groups whose digests differ, or that only one side has. */
  #differingKeys(peerDigests: ReadonlyMap<string, number>): string[] {
    const localDigests = this.#digests()
    const keys = new Set([...localDigests.keys(), ...peerDigests.keys()])
    return [...keys].filter((key) => localDigests.get(key) !== peerDigests.get(key))
  }

  #isExpired(versions: GroupVersions): boolean {
    return isTombstone(versions) && lastChangeMs(versions) + tombstoneMs < this.#deps.clock.nowMs()
  }

  #checkRunning(): void {
    if (!this.#isRunning) throw new PromhiveError('UNAVAILABLE', 'the Pushgateway is starting or stopping')
  }
}

const isTombstone = (versions: GroupVersions): boolean => versions.names.length === 0

/** Adds the digests as unsigned 32-bit numbers. */
const sumDigests = (digests: ReadonlyMap<string, number>): number =>
  [...digests.values()].reduce((sum, digest) => (sum + digest) >>> 0, 0)

function* batchesOf(keys: readonly string[]): Iterable<readonly string[]> {
  for (let start = 0; start < keys.length; start += groupsPerTransfer)
    yield keys.slice(start, start + groupsPerTransfer)
}
