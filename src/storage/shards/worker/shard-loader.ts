// Loads the shards of a storage worker from their files into its head.
//
// A shard has the series whose hash equals its id modulo a power of two, its modulus. A split doubles the modulus, and
// creates a new shard from its parent. `least` is a lower bound for the modulus, and 1 sets none.
import { narrowShard } from './shard-split.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { firstModulusOf } from '../../../../protocols/bus/shard-numbers.ts'
import type { ExemplarRing } from '../../tsdb/head/exemplars.ts'
import type { Head } from '../../tsdb/head/head.ts'
import { headBytes } from '../../tsdb/head/series-usage.ts'
import type { ShardState } from '../../tsdb/head/snapshot.ts'
import { publisherEpochs } from '../shared/publishers.ts'
import { DecisionJournal } from './ingest/decision-journal.ts'
import { Shard } from './shard.ts'
import { FileBuffer, loadSnapshot, shardDirectory } from '../shared/shard-files.ts'
import type { SnapshotSchedule } from './snapshot-schedule.ts'
import type { FromWorker, WorkerSetup } from '../shared/worker-protocol.ts'
import type { Manifests } from './repair/manifests.ts'
import type { Disk } from '../../../core/ports/disk.ts'

export type ShardLoaderDependencies = Readonly<{
  disk: Disk
  setup: WorkerSetup
  log: Logger
  head: Head
  exemplars: ExemplarRing
  shards: Map<number, Shard>
  manifests: Manifests
  schedule: SnapshotSchedule
  send: (message: FromWorker) => void
}>

export class ShardLoader {
  readonly #deps: ShardLoaderDependencies
  readonly #buffer = new FileBuffer()
  snapshotsDamaged = 0

  constructor(deps: ShardLoaderDependencies) {
    this.#deps = deps
  }

  /** Loads the shards that the worker starts with. */
  loadFirst(): void {
    const loaded = this.#deps.setup.shards.map((id) => this.#load(id, 1))
    this.#deps.exemplars.restore(loaded.flatMap(({ exemplars }) => exemplars))
    this.#deps.head.index()
    for (const { shard } of loaded) this.#narrow(shard, 1)
  }

  /** Loads one more shard, which gets at least this modulus. */
  add(id: number, modulus: number): Shard {
    const { head } = this.#deps
    const first = head.count
    const { shard, exemplars } = this.#load(id, modulus)
    this.#deps.exemplars.restore(exemplars)
    head.indexFrom(first)
    this.#narrow(shard, modulus)
    return shard
  }

  #load(id: number, least: number): Readonly<{ shard: Shard } & Pick<ShardState, 'exemplars'>> {
    const { disk, setup, log, head, exemplars, shards, manifests, schedule, send } = this.#deps
    manifests.open(id)
    const shard = new Shard(id, head, exemplars, log)
    shard.decisions = new DecisionJournal(disk, shardDirectory(setup.dataDirectory, id), log)
    const onDamaged = (): void => void this.snapshotsDamaged++
    const found = loadSnapshot(disk, setup.dataDirectory, { shard: id, head, log, buffer: this.#buffer, onDamaged })
    if (found !== null) shard.restore(found.state)
    schedule.opened(id, found?.series ?? 0)
    // Cleans up the chunk files that the snapshot does not use
    head.chunks.sweep(id)
    shards.set(id, shard)
    // The highest epoch among the writers in the snapshot. An epoch counts a node's starts, and is part of their ids
    const publisher = Array.from(shard.publishers.keys(), (key) => key % publisherEpochs).reduce(
      (a, b) => Math.max(a, b),
      0,
    )
    // the main thread reads this shard's log while the other shards are loaded
    const modulus = this.#modulusOf(shard, least)
    const size = { headBytes: headBytes(head), series: head.live }
    send({ kind: 'opened', shard: id, applied: shard.applied, log: shard.log, modulus, publisher, ...size })
    return { shard, exemplars: found?.state.exemplars ?? [] }
  }

  /**
   * Removes the series of other shards from the head, because a new shard starts from its parent's snapshot, which has
   * the series of both. The head must be indexed.
   */
  #narrow(shard: Shard, least: number): void {
    const modulus = this.#modulusOf(shard, least)
    if (modulus > Math.max(this.#deps.setup.shardsTotal, shard.modulus)) narrowShard(shard, modulus)
  }

  #modulusOf({ id, modulus }: Shard, least: number): number {
    return Math.max(this.#deps.setup.shardsTotal, firstModulusOf(id), modulus, least)
  }
}
