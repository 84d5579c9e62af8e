// Tracks the foreign blocks of a hive until they are divided into shards (docs/internals/repair.md#imports). A node
// announces each foreign block that it has, every replica notes the block as a loss, and replica-repair.ts fetches the
// replica's series from the block. The node then removes the block.
//
// The `id` of an import's loss is the block's key, which all copies of the block share. If the imports would exceed the
// retention's size limit, they wait for room (import-room.ts).
//
// Nodes exchange their `ImportState`: the foreign blocks that they have, the keys that their replicas have imported or
// still need, and the deletions that apply to those blocks.
import { otherNodes } from '../../../protocols/http/node-states.ts'
import type { BatchDeletion } from '../../../protocols/bus/batch-parts.ts'
import { nodeOf, type TableRow } from '../../../protocols/bus/cluster-table.ts'
import type { ForeignBlock, ImportState, Loss } from '../../../protocols/bus/repair-messages.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import type { Peers } from '../peers/peers.ts'
import { isEstablished } from '../../../actors/membership/member-machine.ts'
import { inSyncNodes } from '../../../actors/membership/membership.ts'
import { lostMs, requestDeadlineMs } from '../../../actors/membership/timers.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { repairOperations, type EndedImports } from '../../storage/shards/shared/repair-operations.ts'
import { foreignBlocksWorker } from '../../storage/shards/shared/worker-protocol.ts'
import type { PendingSize } from '../../../protocols/bus/heartbeat.ts'
import { toleranceMs } from '../../../actors/membership/clock-check.ts'
import { ImportRoom } from './import-room.ts'
import { MeasuredSizes, type MeasuredSizesDependencies } from './measured-sizes.ts'
import { RepeatedImports } from './repeated-imports.ts'

export type BlockImportsDependencies = MeasuredSizesDependencies & Readonly<{ peers: Pick<Peers, 'request'> }>

/** A node with its copy of a foreign block. */
export type Holder = Readonly<{ node: NodeId; block: ForeignBlock }>

/**
 * How long replicas remember an import after its block is gone, so that a late announcement does not restart the
 * import.
 */
const rememberMs = 4 * requestDeadlineMs
/** How long a node with replicas skips its polls if no import is in progress. A new foreign block ends the pause. */
const idleMs = 60_000
const noAnnouncements = { blocks: [], deletions: [] }

type Polling =
  /** The next poll exchanges states. Set whenever the state of any node, even this one, has blocks or deletions. */
  | Readonly<{ kind: 'active' }>
  /** The last poll found no import, so polls may be skipped until this monotonic time. */
  | Readonly<{ kind: 'idle'; untilMs: number }>

export class BlockImports {
  readonly #deps: BlockImportsDependencies
  /** The newest state of each node, including this one. */
  readonly #states = new Map<NodeId, ImportState>()
  /** Each node's foreign blocks by key, because each poll looks up every block for each shard. */
  readonly #blocksByNode = new Map<NodeId, ReadonlyMap<string, readonly ForeignBlock[]>>()
  /** By key of an imported or pending block: since when no member has had the block. */
  #goneSinceMs = new Map<string, number>()
  #polling: Polling = { kind: 'active' }
  readonly #room: ImportRoom
  /** Measures what this node's foreign blocks will add to each shard. */
  readonly #sizes: MeasuredSizes
  /** Detects blocks that were imported before, and have been copied to this node again. */
  readonly #repeats = new RepeatedImports()
  /** By shard: why its last attempt to import or repair has lacked disk space. replica-repair.ts keeps it current. */
  readonly diskWaits = new Map<ShardId, string>()

  /** @param directory for temporary files. */
  constructor(deps: BlockImportsDependencies, directory: string) {
    this.#deps = deps
    this.#sizes = new MeasuredSizes(deps, directory)
    this.#room = new ImportRoom({
      ...deps,
      pending: () => this.#pendingImports,
      blockOf: (key) => this.holders(key)[0]!.block,
    })
  }

  /** The live nodes that have a block: intact copies before damaged ones, and this node before others. */
  holders(key: string): Holder[] {
    const { membership } = this.#deps
    const rank = ({ node, block }: Holder): number => {
      const isLocal = node === membership.number
      if (block.isDamaged) return isLocal ? 2 : 3
      return isLocal ? 0 : 1
    }
    return [...this.#blocksByNode]
      .flatMap(([node, byKey]) => (byKey.get(key) ?? []).map((block) => ({ node, block })))
      .filter(({ node }) => membership.isAlive(node))
      .sort((a, b) => rank(a) - rank(b))
  }

  /** Whether all members have said that they do not have a block. */
  isGone(key: string): boolean {
    return this.#goneSinceMs.has(key)
  }

  /**
   * Whether no member is known to have a block. Unlike `isGone`, this does not wait for members that have been down
   * since this node started.
   */
  seemsGone(key: string): boolean {
    // A drained node that has returned is no member, but can have blocks
    if (this.holders(key).length > 0) return false

    const { membership } = this.#deps
    return [membership.number, ...this.#otherNodes].every((node) => {
      const blocksByKey = this.#blocksByNode.get(node)
      return blocksByKey === undefined ? !membership.isAlive(node) : !blocksByKey.has(key)
    })
  }

  /** Whether a node has said that its replica of a shard has imported a block. */
  hasImported(node: NodeId, shard: number, key: string): boolean {
    return this.#states.get(node)?.imported.some(([id, keys]) => id === shard && keys.includes(key)) === true
  }

  /** Whether a node may still have a foreign block. A node that is known to have such a block gets time to restart. */
  mayHaveBlocks(node: NodeId): boolean {
    const { membership } = this.#deps
    const blocks = this.#states.get(node)?.blocks
    if (blocks === undefined) return membership.isAlive(node)
    return membership.sinceHeartbeatMs(node) <= lostMs && blocks.length > 0
  }

  /** Whether replica-repair.ts must put off the imports, because they may not fit. */
  awaitsRoom(): Promise<boolean> {
    return this.#room.mustWait()
  }

  /** How much longer imports wait for room; 0 if they do not, and Infinity if only an operator can end the wait. */
  get waitMs(): number {
    return this.#room.waitMs
  }

  /** Why an import or a repair waits for disk space; null if none does. */
  get diskWait(): string | null {
    const waiting = this.#deps.workers.losses.all.find(({ shard }) => this.diskWaits.has(shard))
    if (waiting !== undefined) return this.diskWaits.get(waiting.shard)!
    return this.#pendingImports.length > 0 ? this.#sizes.diskWait : null
  }

  /** Ends the wait for room, on an operator's order. Returns whether imports were waiting. */
  async stopWaiting(): Promise<boolean> {
    if (!(await this.awaitsRoom())) return false
    for (const { id } of this.#deps.workers.losses.all) this.#room.forcedKeys.add(id)
    return true
  }

  /** What this node's replicas have yet to import, as far as that is known. For disk-room.ts. */
  pendingSizes(): PendingSize[] {
    return this.#room.pendingSizes()
  }

  /** The imports whose blocks a live node has. */
  get #pendingImports(): Loss[] {
    return this.#deps.workers.losses.all.filter(({ id, isImport }) => isImport && this.holders(id).length > 0)
  }

  /**
   * The foreign blocks to which a deletion that is made now applies. `imports`: the keys of all blocks that a live node
   * knows. `arrivedBeforeMs` covers unknown blocks that have arrived earlier, with a tolerance for differing clocks.
   */
  async presentBlocks(): Promise<Required<Pick<BatchDeletion, 'imports' | 'arrivedBeforeMs'>>> {
    const arrivedBeforeMs = Math.floor(this.#deps.clock.nowMs()) - toleranceMs
    const states = await this.#exchangeWithLive(noAnnouncements.deletions)
    // Nodes that have not responded may still have the blocks that they last announced
    const lastAnnounced = this.#otherNodes.flatMap((node) => this.#states.get(node)?.blocks.map(({ key }) => key) ?? [])
    const keys = new Set([...states.flatMap(mentionedKeys), ...lastAnnounced])
    return { imports: [...keys].filter((key) => !this.isGone(key)), arrivedBeforeMs }
  }

  /**
   * Passes deletions directly to the live nodes. A node may have foreign blocks but follow no log, and a backup made
   * there would otherwise still have the deleted samples.
   */
  async announce(deletions: readonly BatchDeletion[]): Promise<void> {
    await this.#exchangeWithLive(deletions)
  }

  /** Returns the states of the nodes that respond, including this one. */
  async #exchangeWithLive(deletions: readonly BatchDeletion[]): Promise<ImportState[]> {
    const localState = await this.#updateWorkers({ blocks: [], deletions })
    const live = this.#otherNodes.filter((node) => this.#deps.membership.isAlive(node))
    const otherStates = await this.#exchangeWith(live, { ...localState, deletions })
    return [localState, ...otherStates]
  }

  /** Returns the states of the nodes that respond. */
  async #exchangeWith(nodes: readonly NodeId[], state: ImportState): Promise<ImportState[]> {
    const { membership, peers } = this.#deps
    const outcomes = await Promise.allSettled(
      nodes.map(async (node) => {
        const otherState = await peers.request(
          node,
          { kind: 'imports', from: membership.number, state },
          requestDeadlineMs,
        )
        await this.exchange(node, otherState)
        return otherState
      }),
    )
    return outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []))
  }

  get #otherNodes(): NodeId[] {
    const { table, number: localNode } = this.#deps.membership
    return otherNodes(table, localNode).map(({ number }) => number)
  }

  /** Takes note of another node's state, and returns this node's. */
  exchange(from: NodeId, state: ImportState): Promise<ImportState> {
    this.#noteState(from, state)
    return this.#updateWorkers({ ...state, importedBlocks: this.#importsToFollow(from, state) })
  }

  /**
   * What the in-sync replicas of another node have imported, and so this node's replicas need too. A draining node
   * removes its blocks even if a member is down, which then learns of them only in this way. The comparison of replicas
   * is no substitute, because it leaves out the time of the head.
   */
  #importsToFollow(from: NodeId, { importedBlocks = [] }: ImportState): NonNullable<ImportState['importedBlocks']> {
    const { rows } = this.#deps.membership.table
    return importedBlocks.filter(([shard]) => rows[shard]?.ready.includes(from) === true)
  }

  #noteState(node: NodeId, state: ImportState): void {
    const localNode = this.#deps.membership.number
    const localBlocks = node === localNode ? state.blocks : (this.#states.get(localNode)?.blocks ?? [])
    // Check for repeated imports twice. A new local block must first be compared with the states from before it was
    // found, and only then with the new state (repeated-imports.ts)
    this.#repeats.check(localBlocks, this.#states)
    this.#states.set(node, state)
    this.#repeats.check(localBlocks, this.#states)

    const blocksByKey = Map.groupBy(state.blocks, ({ key }) => key)
    this.#blocksByNode.set(node, blocksByKey)
    for (const { key } of state.blocks) this.#goneSinceMs.delete(key)
    if (state.blocks.length > 0 || state.deletions.length > 0) this.#polling = { kind: 'active' }
  }

  /** Exchanges states with all members, forgets blocks that are gone, and removes this node's fully imported blocks. */
  async poll(): Promise<void> {
    const { membership, clock } = this.#deps
    this.#room.noteJoins()

    // A drain waits until the node is known to have no blocks, so do not pause then
    if (membership.table.nodes.some(({ number, state }) => state === 'draining' && this.mayHaveBlocks(number)))
      this.#polling = { kind: 'active' }
    if (this.#isPaused) return

    const wasActive = this.#polling.kind === 'active'
    const state = await this.#updateWorkers(noAnnouncements)
    void this.#sizes.measure(state.blocks)
    const keys = new Set(mentionedKeys(state))
    this.#polling = keys.size === 0 ? { kind: 'idle', untilMs: clock.monotonicMs() + idleMs } : { kind: 'active' }
    // Before a pause, one last exchange tells the others that this node has no blocks
    if (keys.size === 0 && !wasActive) return

    const others = this.#otherNodes
    const states = await this.#exchangeWith(others, state)
    this.#repeats.endChecks([membership.number, ...others])
    // A block that is imported a second time needs a new key first, or it would be removed below as already imported.
    // The next poll does the remaining steps
    if (this.#repeats.repeats.length > 0) return this.#importAgain(this.#repeats.repeats)

    // A member that is down may return with a replica that has not imported a block, or with the block itself.
    const haveAllResponded = states.length === others.length
    if (haveAllResponded) {
      const memberStates = [membership.number, ...others].map((number) => this.#states.get(number)!)
      const existingKeys = new Set(memberStates.flatMap(({ blocks }) => blocks.map(({ key }) => key)))
      const gone = [...keys].filter((key) => !existingKeys.has(key))
      await this.#forget(gone, memberStates)
    }

    // A drain must not wait for a member that is down.
    if (haveAllResponded || this.#isAboutToLeave)
      await this.#dropImported(state.blocks.filter(({ key }) => this.#isImported(key)))
  }

  get #isPaused(): boolean {
    const { membership, workers, clock } = this.#deps
    if (this.#polling.kind === 'active') return false

    // Replicas report a new foreign block as a loss. A node without replicas finds such a block only by polling.
    const hasReplicas = membership.table.rows.some((_, shard) => workers.holds(shard))
    const hasImports = workers.losses.all.some(({ isImport }) => isImport)
    return hasReplicas && !hasImports && clock.monotonicMs() < this.#polling.untilMs
  }

  /** Whether this node is draining, and has already given up all its replicas and work. */
  get #isAboutToLeave(): boolean {
    const { table, number } = this.#deps.membership
    return nodeOf(table, number)?.state === 'draining' && !isEstablished(table, number)
  }

  /**
   * Whether every in-sync replica of every shard has imported the block, and no live node is copying a replica. Such a
   * copy may have been made before its source imported the block, and would then need the block itself.
   */
  #isImported(key: string): boolean {
    const { membership } = this.#deps
    return membership.table.rows.every((row, shard) => {
      const hasInSyncReplica = row.ready.length > 0
      if (!hasInSyncReplica || this.#isBeingCopied(row)) return false
      return inSyncNodes(membership, shard).every((node) => this.hasImported(node, shard, key))
    })
  }

  #isBeingCopied({ learning }: TableRow): boolean {
    return learning.some((node) => this.#deps.membership.isAlive(node))
  }

  /**
   * Forgets the imports of blocks that no member has. The same block can then be imported again, for example to undo a
   * deletion.
   *
   * This takes two steps. The replicas stop announcing an import when no member needs it, and forget it when no member
   * announces it. Otherwise the first replica to forget it would take it for a missed one, and fetch it again.
   */
  async #forget(gone: readonly string[], memberStates: readonly ImportState[]): Promise<void> {
    const nowMs = this.#deps.clock.monotonicMs()
    this.#goneSinceMs = new Map(gone.map((key) => [key, this.#goneSinceMs.get(key) ?? nowMs]))
    for (const key of gone) this.#room.forcedKeys.delete(key)

    // A copy that was interrupted during an import has yet to learn of it from the other replicas
    if (this.#deps.membership.table.rows.some((row) => this.#isBeingCopied(row))) return
    const needed = new Set(memberStates.flatMap(({ pending }) => pending))
    const completed = gone.filter((key) => !needed.has(key) && nowMs - this.#goneSinceMs.get(key)! > rememberMs)
    if (completed.length === 0) return

    const announced = new Set(memberStates.flatMap(announcedKeys))
    await this.#updateWorkers(noAnnouncements, { completed, gone: completed.filter((key) => !announced.has(key)) })
  }

  /** Links blocks under new names, which gives them keys that no replica has imported and no deletion names. */
  async #importAgain(ulids: readonly string[]): Promise<void> {
    const { workers, logger } = this.#deps
    for (const ulid of ulids) {
      const newName = await workers.request(foreignBlocksWorker, repairOperations.linkAsNew, { ulid })
      this.#repeats.noteNewKey(ulid)
      if (newName !== null)
        logger.info({ block: ulid, as: newName }, 'A block that was imported before is imported again')
    }
    // Makes all workers reload their blocks
    await workers.requestAll(operations.maintain, null)
  }

  async #dropImported(blocks: readonly ForeignBlock[]): Promise<void> {
    const { workers, logger } = this.#deps
    if (blocks.length === 0) return
    await workers.request(foreignBlocksWorker, repairOperations.dropImported, blocks)
    // Makes all workers reload their blocks
    await workers.requestAll(operations.maintain, null)
    logger.info({ blocks: blocks.map(({ ulid }) => ulid) }, 'Foreign blocks are divided into shards')
  }

  /**
   * Passes announced blocks, deletions and the keys to forget to the storage workers. Returns this node's new state.
   */
  async #updateWorkers(
    { blocks, deletions, importedBlocks = [] }: Pick<ImportState, 'blocks' | 'deletions' | 'importedBlocks'>,
    endedImports: EndedImports = { gone: [] },
  ): Promise<ImportState> {
    const { workers, membership } = this.#deps
    const responses = await workers.requestAll(repairOperations.imports, {
      blocks,
      deletions,
      importedBlocks,
      ...endedImports,
    })
    const state = {
      blocks: responses.flatMap((response) => response.blocks).map((block) => this.#sizes.announced(block)),
      imported: responses.flatMap((response) => response.imported),
      importedBlocks: responses.flatMap((response) => response.importedBlocks ?? []),
      pending: responses.flatMap((response) => response.pending),
      deletions: responses.flatMap((response) => response.deletions),
    }
    this.#noteState(membership.number, state)
    return state
  }
}

/** The keys of the imports that a node's replicas announce. */
function announcedKeys({ importedBlocks = [] }: ImportState): string[] {
  return importedBlocks.flatMap(([, blocks]) => blocks.map(({ key }) => key))
}

/** The keys of all blocks that a state mentions. */
function mentionedKeys({ blocks, imported, pending, deletions }: ImportState): string[] {
  return [
    ...blocks.map(({ key }) => key),
    ...imported.flatMap(([, keys]) => keys),
    ...pending,
    ...deletions.flatMap(({ imports }) => imports!),
  ]
}
