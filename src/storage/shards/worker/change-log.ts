// Tracks the oldest sample time at which a storage worker's data has changed since an earlier read, so that a range
// query can reuse the steps before that time (src/storage/query/reuse/).
//
// Other code does not have to report changes here. `ReadViews` already tracks new samples and removals from the head.
// Everything else that a read depends on is compared with its state at the previous read: shards, blocks, their hidden
// parts, and known losses of samples. Any change other than a new sample counts as a change of all times.
import { randomId, type Random } from '../../../core/ports/random.ts'
import type { ReadViews } from '../../tsdb/head/read-view.ts'
import type { SeriesCaps } from '../../tsdb/head/series-caps.ts'
import type { SeriesPart } from '../../tsdb/query/merged-source.ts'
import type { ReadReport, SourceVersion } from '../shared/reuse-protocol.ts'
import { Arrivals } from './arrivals.ts'
import type { WorkerBlocks } from './blocks.ts'
import type { Manifests } from './repair/manifests.ts'
import type { Shard } from './shard.ts'

export type ChangeLogDependencies = Readonly<{
  views: ReadViews
  shards: ReadonlyMap<number, Shard>
  blocks: WorkerBlocks
  manifests: Manifests
  random: Random
}>

/**
 * What one read sees. `shards`: 1 for each shard that it reads; null: all. `hidden`: the samples of unfinished appends,
 * which it must not see. `hints`: records that writers have sent directly to this replica while NATS is down.
 */
export type ReadScope = Readonly<{ shards: Uint8Array | null; hidden: SeriesCaps | null; hints: readonly SeriesPart[] }>

/** Values for the time from which data has changed, or from which changes are not tracked. */
const allTimes = -Infinity
const noTime = Infinity

export class ChangeLog {
  readonly #deps: ChangeLogDependencies
  /** Answers which is the oldest time that has changed since a version. It takes versions in place of log offsets. */
  readonly #changes = new Arrivals()
  #version = 0
  /** The result of `#currentContents` at the last update. */
  #contents: readonly unknown[] = []
  /** Distinguishes this worker from all others, and from its successor after a restart. Null until the first read. */
  #workerId: string | null = null

  constructor(deps: ChangeLogDependencies) {
    this.#deps = deps
  }

  /**
   * To be called when a read opens its view. Returns a function that describes the read when it has ended.
   * @param since the versions that an earlier query has read, of this worker and of others.
   */
  beginRead({ shards, hidden, hints }: ReadScope, since: readonly SourceVersion[]): () => ReadReport {
    this.#workerId ??= randomId(this.#deps.random)
    const source = `${this.#workerId} ${shards?.join('') ?? 'all'}`
    const earlier = since.find((candidate) => candidate.source === source)
    this.update()
    const version = this.#version
    // Changes of hinted records are not tracked, so nothing of a read with hints can be reused
    const untrackedFromMs = hints.length > 0 ? allTimes : (hidden?.hiddenFromMs ?? noTime)

    return () => {
      this.update()
      const changedFromMs = earlier === undefined ? allTimes : this.#changes.oldestSince(earlier.version)
      return { source, version, changedFromMs, untrackedFromMs }
    }
  }

  /**
   * Records the changes since the last call. Must also be called periodically, to release references to dropped shards.
   */
  update(): void {
    const contents = this.#currentContents()
    const isSame = contents.length === this.#contents.length && contents.every((item, i) => item === this.#contents[i])
    this.#contents = contents

    const headFromMs = this.#deps.views.takeChangedFromMs()
    const fromMs = isSame ? headFromMs : allTimes
    if (fromMs < noTime) {
      this.#version++
      this.#changes.note(this.#version, fromMs)
    }
  }

  /**
   * A fingerprint of the data outside the head: whenever that data changes, at least one element of the list differs.
   */
  #currentContents(): unknown[] {
    const { shards, blocks, manifests } = this.#deps
    // The list of losses is compared by identity, but may be replaced while it stays empty
    const losses = manifests.losses.length > 0 ? manifests.losses : null
    const contents: unknown[] = [blocks.revision, losses]
    for (const shard of shards.values()) contents.push(shard, shard.modulus, manifests.of(shard.id).imported.join())
    for (const block of blocks.all()) contents.push(block.tombstones, block.isDamaged)
    return contents
  }
}
