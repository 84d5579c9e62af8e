// A bucket that all nodes of a simulated hive share: a directory on a disk that outlives them.
import { startHistory } from '../../../src/storage/bucket/service/worker.ts'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { parseServeFlags } from '../../../src/config/serve-flags.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { quickCopy, simulatedCompute } from '../../../src/core/ports/simulated/compute.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { openHistory } from '../../../src/server/history.ts'
import { deleteInRestoredBlocks } from '../../../src/server/hive/missed-deletions.ts'
import { settingsOf } from '../../../src/server/prometheus/settings.ts'
import { DirectoryBucket } from '../../../src/storage/bucket/clients/directory.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { newCompaction } from '../../../src/storage/tsdb/block/meta.ts'
import { ulidFrom } from '../../../src/storage/tsdb/block/ulid.ts'
import { HistoryWorld } from '../buckets/history.ts'

const place = '/bucket'
const argvFor = (directory) => [
  `--objstore.config=type: FILESYSTEM\nconfig: { directory: ${directory} }`,
  '--history.compact=on',
  '--storage.tsdb.path=/data',
]
const unused = () => {
  throw new Error('a bucket in a directory needs no network')
}

/** Each server makes its id and its tokens of random numbers. */
let starts = 1

export class HiveBucket {
  disk = simulatedDisk(seededRng(7))
  isAway = false
  /** The external labels with which servers start. */
  labels = { cluster: 'eu' }
  /** Called before a file is written, with the name of the node and the path. */
  onWrite = () => {}

  /** Whether the credentials lack the right for a request: `read`, `create`, `overwrite` or `delete`, and a path. */
  refuses = () => false
  /** Of the last server that has started. */
  metrics = null
  /** The details of the present notices, by their texts. */
  notices = new Map()

  /** By storage. */
  histories = new WeakMap()

  /** @param directory must begin with /bucket. */
  constructor(flags = [], everyMs = 30_000, directory = place) {
    this.directory = directory
    this.everyMs = everyMs
    this.settings = settingsOf(
      parseServeFlags([...argvFor(directory), ...flags], { program: 'promhive', version: 'simulated' }),
    )
    this.disk.makeDirectory(directory)
  }

  get bucket() {
    return new DirectoryBucket(this.disk, this.directory)
  }

  /** Uploads a block under the servers' labels, as a Thanos sidecar did before them. */
  archive(rows) {
    const ulid = ulidFrom(rows[0].samples[0][0], 'sidecar')
    return new HistoryWorld(undefined, this.bucket).put(rows, this.labels, { ulid, compaction: newCompaction(ulid) })
  }

  /** The same bucket for another server. */
  sharedWith(labels, flags = []) {
    return Object.assign(new HiveBucket(flags, this.everyMs, this.directory), { disk: this.disk, labels })
  }

  /** For HiveWorldOptions. A single server has only the first three members. */
  open = async ({ machine, logger, storage, member, membership, bus }) => {
    const disk = this.#seenBy(machine, String(membership?.number))
    const { clock } = machine
    const ports = { clock, disk, http: { client: unused }, keys: {}, environment: {} }
    const inline = (port, setup) => startHistory(port, setup, ports)
    const history = await openHistory(
      this.settings,
      labelsFromObject(this.labels),
      storage,
      {
        compute: simulatedCompute(1, quickCopy),
        disk,
        clock,
        logger,
        metrics: (this.metrics = new MetricsRegistry()),
        notices: {
          add: (text, details) => this.notices.set(text, details),
          remove: (text) => this.notices.delete(text),
        },
        entry: { inline },
        listEveryMs: this.everyMs,
        uploadEveryMs: this.everyMs,
        random: simulatedRandom(starts++),
      },
      member === undefined ? null : { hive: { membership, bus }, storage: member },
    )
    this.histories.set(storage, history)
    return history.queries
  }

  deleteInRestoredBlocks(machine) {
    const deps = { disk: this.#seenBy(machine, ''), clock: machine.clock, logger: silentLogger }
    return deleteInRestoredBlocks(labelsFromObject(this.labels), this.settings, deps)
  }

  /** A disk with the files of a machine, and the bucket in a directory of it. */
  #seenBy(machine, node) {
    const bucket = () => {
      if (machine.isDead) throw new Error('simulated: the machine has stopped')
      if (this.isAway) throw new PromhiveError('UNAVAILABLE', 'the bucket is away')
      return this.disk
    }
    const member =
      (_, name) =>
      (path, ...more) => {
        if (!path.startsWith(place)) return machine.disk[name](path, ...more)
        const isWrite = name === 'open' && more[0] !== 'read'
        const key = path.replace('.promhive-draft', '')
        const right = isWrite
          ? this.disk.exists(key)
            ? 'overwrite'
            : 'create'
          : { open: 'read', read: 'read', remove: 'delete' }[name]
        if (right && this.refuses(right, key))
          throw new PromhiveError('CONFIG_INVALID', `cannot ${right} ${key}: access is denied`)
        if (isWrite) this.onWrite(node, path)
        return bucket()[name](path, ...more)
      }
    return new Proxy({}, { get: member })
  }
}
