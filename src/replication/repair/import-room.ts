// Decides whether this node's pending imports (block-imports.ts) fit within the retention's size limit, and how long
// they wait if not. An import adds a replica's series from a block with series of all shards (a foreign block), such as
// one of a backup. The first nodes of a restored hive have more shards than they will keep. If they imported all these
// shards at once, retention by size would delete history that fits once the other nodes have joined.
import type { PendingSize } from '../../../protocols/bus/heartbeat.ts'
import type { ForeignBlock, Loss } from '../../../protocols/bus/repair-messages.ts'
import { modulusOf } from '../../../protocols/bus/shard-numbers.ts'
import type { ShardId } from '../../core/model/ids.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { noSizeLimit, type MeasuredSizesDependencies } from './measured-sizes.ts'

type ImportRoomDependencies = MeasuredSizesDependencies &
  Readonly<{
    /**
     * The imports whose blocks a live node has. Each is recorded as a loss of one replica (a time range in which it
     * lacks samples), with the block's key as its `id`.
     */
    pending: () => readonly Loss[]
    blockOf: (key: string) => ForeignBlock
  }>

/**
 * What an import adds to a replica. `measured` by the block's node; `estimated` as the shard's even share of the block;
 * or, while the node is still measuring, an upper `bound`: the size of the whole block.
 */
type AddedSize = Readonly<{ kind: 'measured' | 'estimated' | 'bound'; bytes: number }>

/** How the pending imports compare with the room for them. */
type Fit =
  /** Also if there is no limit. */
  | Readonly<{ kind: 'fits' }>
  /** The answer depends on sizes that are not known yet. */
  | Readonly<{ kind: 'measuring' }>
  /** The imports alone exceed the room, so they come from a larger hive. They wait without a deadline. */
  | Readonly<{ kind: 'tooLarge' }>
  /**
   * Retention would delete older samples. This wait has a deadline, because a hive whose history is limited by size is
   * always nearly full. `remainingMs` is negative after the deadline.
   */
  | Readonly<{ kind: 'displacesSamples'; remainingMs: number }>

/** How long imports that would displace older samples wait for the next node to join. */
const joinWaitMs = 15 * 60_000
/**
 * The share of the size limit that may be full after measured imports. The rest lets the head grow until more nodes
 * have joined: a node that keeps a day of samples gains 1 % in `joinWaitMs`.
 */
const measuredFillMax = 0.99
/** Shards differ in size, so an estimate needs more room. */
const estimatedFillMax = 0.9
/**
 * Imports above this multiple of the room come from a larger hive. It exceeds 1 because the backup of a full hive is a
 * little larger than its limit: its heads have become blocks with an index.
 */
const largerHiveFactor = 1.05

export class ImportRoom {
  /** The keys of the blocks that an operator wants imported although they do not fit. */
  readonly forcedKeys = new Set<string>()
  readonly #deps: ImportRoomDependencies
  /** The number of nodes in the table, and when it last rose. */
  #lastJoin = { nodes: 0, atMs: -Infinity }
  #waitMs = 0
  /** Whether a warning about the present wait has been logged. */
  #hasWarned = false
  /** The last decision that the imports fit, with the limit, replicas and imports that it was made for. */
  #approved: Readonly<{ limitBytes: number; shards: Set<ShardId>; imports: Set<string> }> | null = null

  constructor(deps: ImportRoomDependencies) {
    this.#deps = deps
  }

  /** How much longer the imports wait, as of the last call of `mustWait`; Infinity if the wait has no deadline. */
  get waitMs(): number {
    return this.#waitMs
  }

  /** To be called regularly. Each new node restarts the wait of `joinWaitMs`. */
  noteJoins(): void {
    const { membership, clock } = this.#deps
    const nodes = membership.table.nodes.length
    if (nodes > this.#lastJoin.nodes) this.#lastJoin = { nodes, atMs: clock.monotonicMs() }
  }

  /** Whether the imports must wait until their sizes are measured, or more nodes have joined. */
  async mustWait(): Promise<boolean> {
    const fit = await this.#checkFit()
    if (fit.kind === 'measuring') return true

    const waitMs = waitMsOf(fit)
    this.#logWait(fit)
    this.#waitMs = waitMs
    return waitMs > 0
  }

  /** By shard: the bytes of the pending imports, except for those that are still being measured. */
  pendingSizes(): PendingSize[] {
    if (this.#deps.limitBytes() === noSizeLimit) return []
    const sizes = new Map<ShardId, number>()
    for (const loss of this.#deps.pending()) {
      const { kind, bytes } = this.#sizeAddedBy(loss)
      if (kind !== 'bound') sizes.set(loss.shard, (sizes.get(loss.shard) ?? 0) + Math.ceil(bytes))
    }
    return [...sizes]
  }

  /** Warns once when a wait begins, and once if it runs out. */
  #logWait(fit: Fit): void {
    const { logger } = this.#deps
    const isWaiting = waitMsOf(fit) > 0
    if (!isWaiting) this.#hasWarned = false

    // Do not warn while replicas move, because the room is not known yet
    if (isWaiting && !this.#hasWarned && !this.#areReplicasMoving) {
      this.#hasWarned = true
      logger.warn(
        {},
        'Foreign blocks may not fit: their import waits for more nodes or a higher retention size. See promhive cluster status',
      )
    }

    const wasWaiting = this.#waitMs > 0
    const hasRunOut = wasWaiting && fit.kind === 'displacesSamples' && fit.remainingMs < 0
    if (hasRunOut) logger.warn({}, 'No node has joined: foreign blocks are imported, and retention deletes the oldest')
  }

  async #checkFit(): Promise<Fit> {
    const { membership, workers, clock } = this.#deps
    const limitBytes = this.#deps.limitBytes()
    const pending = this.#deps.pending().filter(({ id }) => !this.forcedKeys.has(id))
    if (pending.length === 0 || limitBytes === noSizeLimit) {
      this.#approved = null
      return { kind: 'fits' }
    }

    const shards = new Set(membership.table.rows.keys().filter((shard) => workers.holds(shard)))
    const imports = new Set(pending.map(({ shard, id }) => `${shard} ${id}`))
    // The decision stands until all imports have ended, because in between the samples that two blocks share would
    // count as both stored and pending.
    const isApproved =
      this.#approved !== null &&
      limitBytes >= this.#approved.limitBytes &&
      shards.isSubsetOf(this.#approved.shards) &&
      imports.isSubsetOf(this.#approved.imports)
    if (isApproved) return { kind: 'fits' }

    const addedSizes = pending.map((loss) => this.#sizeAddedBy(loss))
    const addedBytes = addedSizes.reduce((sum, { bytes }) => sum + bytes, 0)
    const sizes = (await workers.requestAll(operations.replicaSizes, null)).flat()
    const storedBytes = sizes.reduce((sum, [, size]) => sum + size, 0)

    const roomBytes = this.#roomBytes(limitBytes, sizes.length)
    const fillMax = addedSizes.every(({ kind }) => kind === 'measured') ? measuredFillMax : estimatedFillMax
    if (storedBytes + addedBytes <= fillMax * roomBytes) {
      this.#approved = { limitBytes, shards, imports }
      return { kind: 'fits' }
    }

    if (addedSizes.some(({ kind }) => kind === 'bound')) return { kind: 'measuring' }
    if (addedBytes > largerHiveFactor * roomBytes) return { kind: 'tooLarge' }
    return { kind: 'displacesSamples', remainingMs: this.#lastJoin.atMs + joinWaitMs - clock.monotonicMs() }
  }

  /**
   * The part of the size limit that this node's present replicas may fill. Before the import, replicas look empty to
   * the node that assigns them, which may give this node more: its even share, or at worst all shards while replicas
   * move. If this node has 2 of 4 expected replicas, these 2 get half the limit.
   */
  #roomBytes(limitBytes: number, replicaCount: number): number {
    // The table has a row for each shard, and `copies` is the number of replicas of each
    const { rows, nodes, copies } = this.#deps.membership.table
    const memberCount = nodes.filter(({ state }) => state === 'member').length
    const expectedShare = this.#areReplicasMoving ? 1 : Math.min(1, copies / memberCount)
    const expectedReplicas = expectedShare * rows.length
    return limitBytes / Math.max(1, expectedReplicas / replicaCount)
  }

  /** Whether a replica is being built (`learning`), or is about to be removed (`verified`). */
  get #areReplicasMoving(): boolean {
    return this.#deps.membership.table.rows.some(
      ({ learning, verified }) => learning.length > 0 || verified !== undefined,
    )
  }

  #sizeAddedBy({ id, shard }: Loss): AddedSize {
    const shards = this.#deps.membership.table.rows.length
    const { bytes, sizes } = this.#deps.blockOf(id)
    // `sizes` is undefined if the block's node does not measure. While the node is still measuring, `sizes` is null, or
    // is for another number of shards.
    if (sizes === undefined) return { kind: 'estimated', bytes: bytes / modulusOf(shard, shards) }
    if (sizes?.shards !== shards) return { kind: 'bound', bytes }
    const [, measuredBytes = 0] = sizes.bytes.find(([measuredShard]) => measuredShard === shard) ?? []
    return { kind: 'measured', bytes: measuredBytes }
  }
}

function waitMsOf(fit: Fit): number {
  if (fit.kind === 'tooLarge') return Infinity
  return fit.kind === 'displacesSamples' ? Math.max(0, fit.remainingMs) : 0
}
