// Keeps the groups of the embedded Pushgateways of a hive equal, by digests and pulls like those of saved documents. The requests take
// the nodes' HTTP route and need no lock, so pushes are accepted and replicated while NATS is down.
//
//   a change:  store it ─▶ let all reachable nodes pull the group ─▶ respond
//   a poll:    compare digests with each node ─▶ pull the groups that differ ─▶ let it pull those that still differ
import type { PushgatewayRequest } from '../../protocols/bus/peer-message.ts'
import { utf8Bytes } from '../base/bytes.ts'
import { crc32c } from '../base/crc32c.ts'
import { messageOf, PromhiveError } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { Serial } from '../base/serial.ts'
import type { Clock, Timer } from '../ports/clock.ts'
import { groupKey, type GroupLabels } from './grouping.ts'
import { readGroups, writeGroups, type Persistence } from './persistence.ts'
import type { PushStore } from './store.ts'
import {
  initialVersions,
  lastChangeMs,
  mergeGroups,
  noVersions,
  versionsAfter,
  type GroupChange,
  type GroupVersions,
  type VersionedGroup,
} from './versions.ts'

export type PushgatewayPeers = Readonly<{
  number: number
  /** Whether this node was no member before its start, so that no tombstones were kept for it. */
  wasDrained: boolean
  /** The other members, including those that are down. */
  others(): readonly Readonly<{ number: number; name: string }>[]
  request(node: number, request: PushgatewayRequest, timeoutMs: number): Promise<unknown>
}>
export type ReplicationDependencies = Readonly<{
  store: PushStore
  persistence: Persistence
  peers: PushgatewayPeers
  clock: Clock
  logger: Logger
}>
/** `groups` is null if the digests are equal, the node runs no Pushgateway, or its groups may be outdated. */
type Digests = Readonly<{ groups: readonly (readonly [key: string, digest: number])[] | null }>

const pollEveryMs = 5_000
/** A node that hangs delays pushes by this much, and is then skipped until it responds to a poll. */
const responseDeadlineMs = 3_000
const transferDeadlineMs = 60_000
const groupsPerTransfer = 100
/** After this time, a tombstone is dropped as soon as all members have been compared with this node. */
const tombstoneMs = 3_600_000

export class PushReplication {
  readonly #deps: ReplicationDependencies
  readonly #versions: Map<string, GroupVersions>
  readonly #digestCache = new WeakMap<GroupVersions, number>()
  readonly #unreachable = new Set<number>()
  /** The keys of the replicated groups that a drained node has loaded, until it has reached another Pushgateway. */
  #fromBeforeDrain: string[] = []
  #timer: Timer | null = null
  #isRunning = false

  constructor(deps: ReplicationDependencies) {
    this.#deps = deps
    this.#versions = deps.persistence.versions
  }

  /** Call it once the persistence file is open. Resolves when this node has the groups of all nodes that respond. */
  start(): Promise<void> {
    const { store, peers } = this.#deps
    if (peers.wasDrained) this.#fromBeforeDrain = [...this.#versions.keys()]
    for (const group of store.groups) {
      const key = groupKey(group.labels)
      if (!this.#versions.has(key)) this.#versions.set(key, initialVersions(group, peers.number))
    }
    this.#isRunning = true
    return this.#poll()
  }

  stop(): void {
    this.#isRunning = false
    this.#timer?.cancel()
  }

  /**
   * Call it right after a change of the store, and before that is persisted, because it sets the versions.
   * Resolves when all reachable nodes have the change. Never rejects.
   */
  async changed(groups: readonly GroupLabels[], change: GroupChange): Promise<void> {
    const { peers, clock } = this.#deps
    for (const labels of groups)
      this.#versions.set(groupKey(labels), versionsAfter(this.#versionsOf(labels), change, clock.nowMs(), peers.number))
    const reachable = peers.others().filter(({ number }) => !this.#unreachable.has(number))
    await Promise.all(
      reachable.map((node) => this.#attempt(node, () => this.#offer(node.number, groups.map(groupKey), responseDeadlineMs))),
    )
  }

  async respond(request: PushgatewayRequest): Promise<Digests | Uint8Array | null> {
    this.#checkRunning()
    switch (request.step) {
      case 'digests': {
        // A node that has just started must be offered every change after this response
        this.#unreachable.delete(request.from)
        const digests = this.#digests()
        return { groups: this.#fromBeforeDrain.length > 0 || totalOf(digests) === request.total ? null : [...digests] }
      }
      case 'read': {
        const versions = request.keys.flatMap((key) => this.#versions.get(key) ?? [])
        const groups = versions.flatMap(({ labels }) => this.#deps.store.find(new Map(labels)) ?? [])
        return writeGroups(groups, versions)
      }
      case 'pull':
        await this.#pull(request.from, request.keys)
        return null
    }
  }

  async #poll(): Promise<void> {
    const { peers, clock } = this.#deps
    const expired = [...this.#versions].filter(([, versions]) => this.#isExpired(versions))
    // No sum is negative, so a drained node gets a list from every Pushgateway
    const total = this.#fromBeforeDrain.length > 0 ? -1 : totalOf(this.#digests())
    const request = { kind: 'pushgateway', step: 'digests', from: peers.number, total } as const
    // Transfers take turns, so that a new node fetches each group only once
    const transfers = new Serial()
    const compare = async (node: number): Promise<void> => {
      const response = (await peers.request(node, request, responseDeadlineMs)) as Digests
      this.#unreachable.delete(node)
      if (response.groups === null) return
      const theirs = new Map(response.groups)
      await transfers.run(async () => {
        await this.#dropOutdated(theirs)
        await this.#pull(node, this.#differing(theirs))
        await this.#offer(node, this.#differing(theirs), transferDeadlineMs)
      })
    }
    const compared = await Promise.all(peers.others().map((node) => this.#attempt(node, () => compare(node.number))))
    if (!compared.includes(false)) {
      this.#fromBeforeDrain = []
      for (const [key, versions] of expired) if (this.#versions.get(key) === versions) this.#versions.delete(key)
    }
    if (this.#isRunning) this.#timer = clock.after(pollEveryMs, () => void this.#poll())
  }

  /** Drops the groups from before a drain that differ on a member, and are so old that their tombstones may be gone. */
  async #dropOutdated(theirs: ReadonlyMap<string, number>): Promise<void> {
    const { store, persistence } = this.#deps
    this.#checkRunning()
    const own = this.#digests()
    const dropped = this.#fromBeforeDrain.splice(0).map(async (key) => {
      const versions = this.#versions.get(key)!
      if (own.get(key) === theirs.get(key) || !this.#isOld(versions)) return
      const labels = new Map(versions.labels)
      this.#versions.delete(key)
      store.delete(labels)
      await persistence.changed(labels, null).catch(() => {})
    })
    await Promise.all(dropped)
  }

  /** Returns whether an exchange with a node has succeeded. */
  async #attempt({ number, name }: Readonly<{ number: number; name: string }>, exchange: () => Promise<void>): Promise<boolean> {
    try {
      await exchange()
      return true
    } catch (thrown) {
      if (this.#isRunning && !this.#unreachable.has(number))
        this.#deps.logger.warn({ node: name, err: messageOf(thrown) }, 'Cannot replicate pushed metrics to a node: it will catch up later')
      this.#unreachable.add(number)
      return false
    }
  }

  async #offer(node: number, all: readonly string[], deadlineMs: number): Promise<void> {
    const { peers } = this.#deps
    for (const keys of batchesOf(all))
      await peers.request(node, { kind: 'pushgateway', step: 'pull', from: peers.number, keys }, deadlineMs)
  }

  async #pull(node: number, all: readonly string[]): Promise<void> {
    for (const keys of batchesOf(all)) {
      const bytes = await this.#deps.peers.request(node, { kind: 'pushgateway', step: 'read', keys }, transferDeadlineMs)
      this.#checkRunning()
      const { groups, versions } = readGroups(bytes as Uint8Array)
      const byKey = new Map(groups.map((group) => [groupKey(group.labels), group]))
      await Promise.all(Array.from(versions, ([key, one]) => this.#merge({ group: byKey.get(key) ?? null, versions: one })))
    }
  }

  async #merge(other: VersionedGroup): Promise<void> {
    const { store, persistence } = this.#deps
    const labels = new Map(other.versions.labels)
    const before = this.#versionsOf(labels)
    const { group, versions } = mergeGroups({ group: store.find(labels), versions: before }, other)
    if (JSON.stringify(versions) === JSON.stringify(before)) return
    this.#versions.set(groupKey(labels), versions)
    if (group === null) store.delete(labels)
    else store.restore(group)
    // A node with a full disk must still serve the newest groups. The next save retries, and reports the error
    await persistence.changed(labels, group).catch(() => {})
  }

  #versionsOf(labels: GroupLabels): GroupVersions {
    return this.#versions.get(groupKey(labels)) ?? noVersions(labels)
  }

  /**
   * Leaves out expired tombstones, or nodes would keep fetching those that they have dropped.
   * A node that still has the group lists it, and so gets the tombstone.
   */
  #digests(): Map<string, number> {
    const digests = new Map<string, number>()
    for (const [key, versions] of this.#versions) {
      if (!this.#digestCache.has(versions)) this.#digestCache.set(versions, crc32c(utf8Bytes(JSON.stringify(versions))))
      if (!this.#isExpired(versions)) digests.set(key, this.#digestCache.get(versions)!)
    }
    return digests
  }

  #differing(theirs: ReadonlyMap<string, number>): string[] {
    const own = this.#digests()
    return [...new Set([...own.keys(), ...theirs.keys()])].filter((key) => own.get(key) !== theirs.get(key))
  }

  #isExpired(versions: GroupVersions): boolean {
    return versions.names.length === 0 && this.#isOld(versions)
  }

  #isOld(versions: GroupVersions): boolean {
    return lastChangeMs(versions) + tombstoneMs < this.#deps.clock.nowMs()
  }

  #checkRunning(): void {
    if (!this.#isRunning) throw new PromhiveError('UNAVAILABLE', 'the Pushgateway is starting or stopping')
  }
}

const totalOf = (digests: ReadonlyMap<string, number>): number => [...digests.values()].reduce((sum, digest) => (sum + digest) >>> 0, 0)

function* batchesOf(keys: readonly string[]): Iterable<readonly string[]> {
  for (let at = 0; at < keys.length; at += groupsPerTransfer) yield keys.slice(at, at + groupsPerTransfer)
}
