// Tracks the foreign blocks of a hive until they are divided into shards (docs/internals/repair.md#imports). A node that has one announces
// it, every replica notes it as a loss, and replica-repair.ts fetches the replica's series from it. The node then removes the block.
import type { BatchDeletion } from '../../protocols/bus/batch-parts.ts'
import { allRead, recordFormats } from '../../protocols/bus/cluster-table.ts'
import type { ForeignBlock, ImportState } from '../../protocols/bus/repair-messages.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { NodeId } from '../../src/model/ids.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { Peers } from '../hive/peers.ts'
import type { Membership } from '../membership/membership.ts'
import { longDeadlineMs, requestDeadlineMs } from '../membership/timers.ts'
import type { StorageWorkers } from '../storage-shard/main/workers.ts'
import { operations } from '../storage-shard/shared/operations.ts'
import { repairOperations } from '../storage-shard/shared/repair-operations.ts'
import { foreignBlocksWorker } from '../storage-shard/shared/worker-protocol.ts'
import { modulusOf } from '../../protocols/bus/shard-numbers.ts'

export type BlockImportsDependencies = Readonly<{
  membership: Membership
  workers: StorageWorkers
  peers: Pick<Peers, 'request'>
  clock: Clock
  logger: Logger
  /** The size above which retention deletes history; 0 if there is none. */
  limitBytes: () => number
}>

export type Holder = Readonly<{ node: NodeId; block: ForeignBlock }>

/** How long replicas remember an import after its block is gone, so that a late announcement does not start it again. */
const rememberMs = 4 * requestDeadlineMs
/** Without imports in progress, only a node without replicas can have a foreign block that no loss shows. */
const idleMs = 60_000
/** How long imports that do not fit wait for the next node to join. */
export const growingMs = 15 * 60_000
/** Leaves room for the head to grow until the shards have moved. */
const limitShare = 0.9

export class BlockImports {
  readonly #deps: BlockImportsDependencies
  /** The newest state of each node, including this one. */
  readonly #states = new Map<NodeId, ImportState>()
  /** For imported and pending blocks that no member has: since when. */
  #goneSinceMs = new Map<string, number>()
  #idleUntilMs = -Infinity
  #grown = { nodes: 0, atMs: -Infinity }
  #isWaiting = false

  constructor(deps: BlockImportsDependencies) {
    this.#deps = deps
  }

  /** Replicas of older releases need the foreign blocks themselves. */
  get isOn(): boolean {
    return allRead(this.#deps.membership.table, recordFormats.repairs)
  }

  /** The live nodes that have a block: those with an intact one first, and among these this node. */
  holders(key: string): Holder[] {
    const { membership } = this.#deps
    const rank = ({ node, block }: Holder): number => 2 * Number(block.isDamaged) + Number(node !== membership.number)
    return [...this.#states]
      .flatMap(([node, { blocks }]) => blocks.filter((block) => block.key === key).map((block) => ({ node, block })))
      .filter(({ node }) => membership.isAlive(node))
      .sort((a, b) => rank(a) - rank(b))
  }

  /** Whether all members have said that they do not have a block. */
  isGone(key: string): boolean {
    return this.#goneSinceMs.has(key)
  }

  /** Whether a live node that is leaving has a block that replicas still need. */
  get holdsUpDrain(): boolean {
    const { membership } = this.#deps
    const isNeeded = (node: NodeId): boolean => this.#states.get(node)?.blocks.some(({ key }) => !this.#isImported(key)) === true
    return membership.table.nodes.some(({ number, state }) => state === 'draining' && membership.isAlive(number) && isNeeded(number))
  }

  /**
   * Whether imports wait for more nodes. The first nodes of a restored hive have more shards than they will keep, and if they imported
   * these now, retention by size would delete history that fits in the end.
   */
  async awaitsRoom(): Promise<boolean> {
    const { logger } = this.#deps
    const isOver = this.#growingLeftMs < 0
    const isWaiting = !isOver && (await this.#lacksRoom())
    if (this.isOn && isWaiting && !this.#isWaiting)
      logger.warn(
        { minutes: Math.ceil(this.#growingLeftMs / 60_000) },
        'Foreign blocks may not fit: their import waits for more nodes or a higher retention size. Then retention deletes the oldest',
      )
    if (isOver && this.#isWaiting)
      logger.warn({}, 'No node has joined: foreign blocks are imported, and retention deletes what does not fit')
    this.#isWaiting = this.isOn && isWaiting
    return isWaiting
  }

  /** How much longer imports wait for room; 0 if they do not. */
  get waitMs(): number {
    return this.#isWaiting ? Math.max(0, this.#growingLeftMs) : 0
  }

  get #growingLeftMs(): number {
    return this.#grown.atMs + growingMs - this.#deps.clock.monotonicMs()
  }

  async #lacksRoom(): Promise<boolean> {
    const { membership, workers, limitBytes } = this.#deps
    const pending = workers.losses.all.filter(({ isImport }) => isImport)
    if (pending.length === 0 || limitBytes() === 0) return false
    const sizes = (await workers.requestAll(operations.replicaSizes, null)).flat()
    const { rows, nodes, copies } = membership.table
    let bytes = sizes.reduce((sum, [, size]) => sum + size, 0)
    for (const { id, shard } of pending) bytes += (this.holders(id)[0]?.block.bytes ?? 0) / modulusOf(shard, rows.length)
    // The planner sees only empty replicas, and may give this node more of them.
    const isMoving = rows.some(({ learning, verified }) => learning.length > 0 || verified !== undefined)
    const share = isMoving ? 1 : Math.min(1, copies / nodes.filter(({ state }) => state === 'member').length)
    return bytes * Math.max(1, (share * rows.length) / sizes.length) > limitShare * limitBytes()
  }

  /** Passes a deletion to the live nodes that have foreign blocks, but no replica in whose log they would find it. */
  async forwardDeletion(deletion: BatchDeletion): Promise<void> {
    const { membership, workers, peers } = this.#deps
    for (const [node, { blocks }] of this.#states) {
      if (blocks.length === 0 || membership.table.rows.some(({ ready }) => ready.includes(node))) continue
      if (node === membership.number) await workers.request(foreignBlocksWorker, repairOperations.deleteForeign, deletion)
      else if (membership.isAlive(node)) await peers.request(node, { kind: 'deleteForeign', deletion }, longDeadlineMs)
    }
  }

  /** Takes note of another node's state, and returns this node's. */
  exchange(from: NodeId, state: ImportState): Promise<ImportState> {
    this.#states.set(from, state)
    if (state.blocks.length > 0) this.#idleUntilMs = -Infinity
    return this.#update(state.blocks)
  }

  async poll(): Promise<void> {
    const { membership, workers, peers, clock } = this.#deps
    const { length: nodes } = membership.table.nodes
    if (nodes > this.#grown.nodes) this.#grown = { nodes, atMs: clock.monotonicMs() }
    const pending = workers.losses.all.filter(({ isImport }) => isImport).map(({ id }) => id)
    if (!this.isOn || (pending.length === 0 && clock.monotonicMs() < this.#idleUntilMs)) return
    const isDue = this.#idleUntilMs === -Infinity
    const state = await this.#update([])
    const keys = new Set([...pending, ...state.imported.flatMap(([, imported]) => imported), ...state.blocks.map(({ key }) => key)])
    this.#idleUntilMs = keys.size === 0 ? clock.monotonicMs() + idleMs : -Infinity
    if (keys.size === 0 && !isDue) return
    const others = membership.table.nodes.filter((node) => node.state !== 'left' && node.number !== membership.number)
    const request = { kind: 'imports', from: membership.number, state } as const
    const outcomes = await Promise.allSettled(
      others.map(async ({ number }) => this.exchange(number, (await peers.request(number, request, requestDeadlineMs)) as ImportState)),
    )
    // A member that is down may return with a replica that has not imported a block, or with the block itself.
    if (outcomes.some(({ status }) => status === 'rejected')) return
    const held = new Set([membership, ...others].flatMap(({ number }) => this.#states.get(number)!.blocks.map(({ key }) => key)))
    await this.#forget([...keys].filter((key) => !held.has(key)))
    await this.#drop(state.blocks.filter(({ key }) => this.#isImported(key)))
  }

  #isImported(key: string): boolean {
    const has = (node: NodeId, shard: number): boolean =>
      this.#states.get(node)?.imported.some(([id, keys]) => id === shard && keys.includes(key)) === true
    return this.#deps.membership.table.rows.every(({ ready }, shard) => ready.length > 0 && ready.every((node) => has(node, shard)))
  }

  /** After this, the same block can be imported again, for example to undo a deletion. */
  async #forget(gone: readonly string[]): Promise<void> {
    const nowMs = this.#deps.clock.monotonicMs()
    this.#goneSinceMs = new Map(gone.map((key) => [key, this.#goneSinceMs.get(key) ?? nowMs]))
    const old = gone.filter((key) => nowMs - this.#goneSinceMs.get(key)! > rememberMs)
    if (old.length > 0) await this.#update([], old)
  }

  async #drop(blocks: readonly ForeignBlock[]): Promise<void> {
    const { workers, logger } = this.#deps
    if (blocks.length === 0) return
    await workers.request(foreignBlocksWorker, repairOperations.dropImported, blocks)
    await workers.requestAll(operations.maintain, null)
    logger.info({ blocks: blocks.map(({ ulid }) => ulid) }, 'Foreign blocks are divided into shards')
  }

  async #update(expected: readonly ForeignBlock[], gone: readonly string[] = []): Promise<ImportState> {
    const { workers, membership } = this.#deps
    const responses = await workers.requestAll(repairOperations.imports, { expected, gone })
    const state = { blocks: responses.flatMap(({ blocks }) => blocks), imported: responses.flatMap(({ imported }) => imported) }
    this.#states.set(membership.number, state)
    return state
  }
}
