// The storage of one machine on a simulated disk and a virtual clock: opened, stopped at any operation of the disk,
// opened again.
import { silentLogger, type Logger } from '../../../src/core/base/logger.ts'
import { startWorker } from '../../../actors/storage-shard/worker.ts'
import type { WorkerSetup } from '../../../src/storage/shards/shared/worker-protocol.ts'
import type { WorldOptions } from '../../../src/simulation/small-storage.ts'
import { openStorage, type Storage, type StorageDependencies } from '../../../src/server/storage/storage.ts'
import { resizeWorkers } from '../../../src/storage/shards/main/worker-resize.ts'
import { simulatedClock, type SimulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedCompute } from '../../../src/core/ports/simulated/compute.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import type { SimulatedDisk } from '../../../src/core/ports/simulated/disk.ts'

export { smallWorld, type WorldOptions } from '../../../src/simulation/small-storage.ts'

/**
 * Changes the number of workers of a storage that has `scaling`. Resolves with null, or with the reason why it has not.
 */
export function resize({ clock }: StorageWorld, { workers, appender }: Storage, count: number): Promise<string | null> {
  const isolation = async () => ({ isolation: [appender.hidden()] })
  return resizeWorkers(count, { workers, appender, clock, isolation }).catch(String)
}

/** A machine: its disk lives on, everything else is new at every `open`. */
export class StorageWorld {
  readonly disk: SimulatedDisk
  readonly options: WorldOptions
  /** What was logged as errors, since the last `open`. */
  errors: string[] = []
  warnings: string[] = []
  infos: string[] = []
  clock: SimulatedClock
  stopAt = Infinity
  /** What the file of retention rules says. To be set before `open`. */
  readRules: StorageDependencies['readRules']

  constructor(disk: SimulatedDisk, startMs: number, options: WorldOptions) {
    this.disk = disk
    this.options = options
    this.clock = simulatedClock(startMs)
  }

  /** Runs the clock until the promise settles or the machine stops: null then. */
  async run<T>(promise: Promise<T>): Promise<T | null> {
    let result: { value: T } | { thrown: unknown } | null = null
    promise.then(
      (value) => (result = { value }),
      (thrown: unknown) => (result = { thrown }),
    )
    const settled = (): typeof result => result
    for (let steps = 0; ; steps++) {
      await this.clock.settle()
      const done = settled()
      if (this.disk.operations >= this.stopAt) return null
      if (done !== null) {
        if ('thrown' in done) throw done.thrown
        return done.value
      }
      if (steps > 3_000 || !(await this.clock.step())) throw new Error('simulation hangs: no timer is left')
    }
  }

  /** Stops the machine before the disk's operation `after` from now. */
  stopAfter(after: number): void {
    this.stopAt = this.disk.operations + after
    this.disk.stopAt(this.stopAt)
  }

  /** What was not durable is lost; time goes on. */
  crash(): void {
    this.disk.crash()
    this.stopAt = Infinity
    this.clock = simulatedClock(this.clock.nowMs() + 1000)
  }

  /** Null where the machine stopped on the way. */
  open(): Promise<Storage | null> {
    this.errors = []
    this.warnings = []
    this.infos = []
    const logger: Logger = {
      ...silentLogger,
      error: (fields, message) => void this.errors.push(`${message} ${JSON.stringify(fields)}`),
      warn: (fields, message) => void this.warnings.push(`${message} ${JSON.stringify(fields)}`),
      info: (fields, message) => void this.infos.push(`${message} ${JSON.stringify(fields)}`),
      child: () => logger,
    }
    const { disk, clock, options } = this
    const random = simulatedRandom(1)
    return this.run(
      openStorage(
        { dataDirectory: '/data', lockFile: true, ...options },
        {
          disk,
          clock,
          random,
          compute: options.compute ?? simulatedCompute(options.workers),
          logger,
          readRules: this.readRules,
          workerProgram: (port, setup) => startWorker(port, setup as WorkerSetup, { disk, clock, random }),
        },
      ),
    )
  }

  /** Paths of all files below a directory. */
  files(directory = '/data'): string[] {
    return this.disk.list(directory).flatMap((name) => {
      const path = `${directory}/${name}`
      return this.disk.stat(path).isDirectory ? this.files(path) : [path]
    })
  }
}
