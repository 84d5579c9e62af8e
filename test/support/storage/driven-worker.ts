// A storage worker with one shard, whose records, steps of background jobs and crashes a test orders one by one.
import {
  cancelSlots,
  type FromWorker,
  type ToWorker,
  type WorkerRecord,
} from '../../../src/storage/shards/shared/worker-protocol.ts'
import type { SeriesColumns } from '../../../src/storage/shards/shared/operations.ts'
import { startWorker } from '../../../actors/storage-shard/worker.ts'
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { labelBytes } from '../../../src/core/model/label-bytes.ts'
import { staleNaN } from '../../../src/core/model/staleness.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { everything } from './model.ts'
import { smallWorld } from './world.ts'

/** Windows are 1000 ms long, and late samples of any age are accepted. */
export class DrivenWorker {
  readonly disk = simulatedDisk(seededRng(1))
  /** The samples that were written and not deleted. */
  readonly wanted = new Set<string>()
  readonly errors: string[] = []
  response: FromWorker | null = null
  readonly #log: WorkerRecord[] = []
  #clock = simulatedClock(0)
  #applied = 0
  send: (message: ToWorker) => void = () => {}

  constructor() {
    this.restart()
    this.replay()
  }

  /** Crashes, and loads the newest snapshot. */
  restart(): void {
    this.disk.crash()
    this.#clock = simulatedClock(this.#clock.nowMs() + 1)
    const shared = { cancelFlags: new SharedArrayBuffer(cancelSlots * 4), labelStamps: new SharedArrayBuffer(4) }
    const timing = { sliceMs: 0, chunkRangeMs: 1000, snapshotEveryMs: 1e6, snapshotTailUs: 1e9 }
    startWorker(
      {
        send: (message) => this.#hear(message as FromWorker),
        onMessage: (handler) => void (this.send = handler),
        take: () => undefined,
      },
      {
        ...smallWorld,
        ...shared,
        ...timing,
        worker: 0,
        dataDirectory: '/data',
        shards: [0],
        shardsTotal: 1,
        residentBytesMax: 1 << 20,
      },
      { disk: this.disk, clock: this.#clock, random: simulatedRandom(1) },
    )
  }

  /** Applies up to `count` more records of the log. Returns whether the replay has ended. */
  replay(count = Infinity): boolean {
    this.send({ kind: 'records', records: this.#log.slice(this.#applied, (this.#applied += count)) })
    if (this.#applied < this.#log.length) return false
    this.send({ kind: 'caughtUp', shard: 0 })
    return true
  }

  /** Lets the background jobs run about this many steps. */
  async work(steps: number): Promise<void> {
    await this.#clock.advance(steps)
  }

  append(fill: (builder: WriteBatchBuilder) => void): void {
    const builder = new WriteBatchBuilder()
    fill(builder)
    const offset = this.#log.length + 1
    this.#log.push({ shard: 0, offset, publisher: 1, sequence: offset, bytes: builder.encode(1e6, 1e6).slice() })
    this.send({ kind: 'records', records: this.#log.slice(-1) })
  }

  write(ref: number, timeMs: number): void {
    this.append((builder) => {
      builder.announce(ref, labelBytes(['__name__', `s${ref}`]))
      builder.add(ref, timeMs, ref)
    })
    this.wanted.add(`s${ref} ${ref} at ${timeMs}`)
  }

  end(ref: number, timeMs: number): void {
    this.append((builder) => {
      builder.announce(ref, labelBytes(['__name__', `s${ref}`]))
      builder.add(ref, timeMs, staleNaN)
    })
    this.append((builder) => builder.release(ref))
  }

  delete(ref: number, startMs: number, endMs: number): void {
    this.append((builder) =>
      builder.addDeletion({ matchers: [{ name: '__name__', kind: '=', value: `s${ref}` }], startMs, endMs }),
    )
    for (let timeMs = startMs; timeMs <= endMs; timeMs++) this.wanted.delete(`s${ref} ${ref} at ${timeMs}`)
  }

  cutStale(): void {
    this.append((builder) => builder.cutStaleSeries())
  }

  /** The second crash comes after so many records and steps of the replay. */
  async crashTwice(records: number, steps: number): Promise<void> {
    this.restart()
    this.replay(records)
    await this.work(steps)
    this.restart()
    this.replay()
  }

  request(op: string, body: unknown = null): void {
    this.send({ kind: 'request', id: 1, slot: 0, op, body, shards: null } as ToWorker)
  }

  /** All samples except staleness markers, as in `wanted`. */
  stored(): Set<string> {
    this.request('samples', everything)
    const { body } = this.response as Readonly<{ body: SeriesColumns[] }>
    const lines = body.flatMap(({ labels, times, values }) =>
      Array.from(times, (timeMs, i) => `${labels[1]} ${values[i]} at ${timeMs}`),
    )
    return new Set(lines.filter((line) => !line.includes('NaN')))
  }

  #hear(message: FromWorker): void {
    if (message.kind === 'opened') this.#applied = message.applied
    if (message.kind === 'answer' || message.kind === 'failure') this.response = message
    if (message.kind === 'log' && message.level === 'error')
      this.errors.push(`${message.message} ${JSON.stringify(message.fields)}`)
  }
}
