// The main thread's side of a storage worker, with a log and a worker that are told what to do.
import { expect, it } from 'vitest'
import { operations } from '../../../../src/storage/shards/shared/operations.ts'
import { StorageWorkers } from '../../../../src/storage/shards/main/workers.ts'
import type { FromWorker, WorkerSetup, ToWorker } from '../../../../src/storage/shards/shared/worker-protocol.ts'
import type { Log, LogReadFailure, LogRecord } from '../../../../cluster/ports.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import type { WorkerPort } from '../../../../src/core/ports/compute.ts'
import { nodeClock } from '../../../../src/core/ports/node/clock.ts'
import { simulatedCompute } from '../../../../src/core/ports/simulated/compute.ts'

const shards = [0, 1]
type Follower = Readonly<{ shard: number; handler: (record: LogRecord) => void }>

/** A log that held `count` records a shard when it was opened; one of them may be damaged. */
class FakeLog implements Log {
  readonly #count: number
  readonly #bytes: number
  readonly #damaged: number
  readonly followers: Follower[] = []

  constructor(count: number, bytes: number, damaged = 0) {
    this.#count = count
    this.#bytes = bytes
    this.#damaged = damaged
  }
  record(offset: number): LogRecord {
    return { offset, publisher: 0, sequence: offset, bytes: new Uint8Array(this.#bytes) }
  }
  follow(
    shard: number,
    from: number,
    handler: (record: LogRecord) => void,
    failed: (why: LogReadFailure) => void,
  ): () => void {
    void (async () => {
      for (let offset = from; offset <= this.#count; offset++) {
        await Promise.resolve() // each in a read of its own
        if (offset === this.#damaged) return failed({ kind: 'corrupt', offset, why: 'checksum' })
        handler(this.record(offset))
      }
      this.followers.push({ shard, handler })
    })()
    return () => {}
  }
  end = (): number => this.#count
  first = (): number => 1
  trim = async (): Promise<void> => {}
  close = async (): Promise<void> => {}
  append = (): never => {
    throw new Error('nobody appends')
  }
  read = this.append
}

/** Starts a worker that applies what it gets. @returns what it was told, in order. */
async function started(
  log: FakeLog,
  onRecords: (port: WorkerPort) => void = () => {},
  mayWait: (shard: number) => boolean = () => false,
): Promise<{ workers: StorageWorkers; told: ToWorker[] }> {
  const told: ToWorker[] = []
  const inline = (port: WorkerPort, setup: unknown): void => {
    const say = (message: FromWorker): void => port.send(message)
    const applied = (offsets: readonly number[]): void =>
      say({ kind: 'applied', offsets: Float64Array.from(offsets), refusals: null })
    for (const shard of (setup as WorkerSetup).shards) say({ kind: 'opened', shard, applied: 0, publisher: 0 })
    port.onMessage((given) => {
      const message = given as ToWorker
      told.push(message)
      if (message.kind === 'adopt') throw new Error('the worker crashes when it opens another shard')
      if (message.kind === 'records') {
        onRecords(port)
        applied(message.records.flatMap(({ shard, offset }) => [shard, offset, 0]))
      } else if (message.kind === 'skip') applied([message.shard, message.until, 0])
    })
  }
  const workers = new StorageWorkers({
    compute: simulatedCompute(),
    entry: { module: new URL('file:///worker.ts'), inline },
    clock: nodeClock(),
    random: seededRng(1),
    logDirectory: '/log',
    logger: silentLogger,
    replay: { total: 0, done: 0 },
    workers: 1,
    setup: { shardsTotal: shards.length } as Omit<WorkerSetup, 'worker' | 'shards' | 'cancelFlags' | 'labelStamps'>,
    onTrimmed: () => {},
    onApplied: () => {},
    others: {
      replaceIfPossible: () => false,
      isCurrentLog: () => true,
      isRetiredLog: () => false,
      continueLog: () => Promise.resolve(null),
      mayWait,
      received: async function* () {},
      saved: () => {},
    },
  })
  await workers.start(Promise.resolve(log))
  return { workers, told }
}

/** Offsets of a shard's records, and what else it was told, in order. */
function toldOf(shard: number, told: readonly ToWorker[]): (number | string)[] {
  return told.flatMap((message): (number | string)[] => {
    if (message.kind === 'records')
      return message.records.filter((record) => record.shard === shard).map(({ offset }) => offset)
    return 'shard' in message && message.shard === shard ? [message.kind] : []
  })
}
const upTo = (n: number): number[] => Array.from({ length: n }, (_, i) => i + 1)

it('sends what is replayed in few messages, in order, and says when a shard has caught up', async () => {
  const { workers, told } = await started(new FakeLog(200, 1_000))
  await new Promise((resolve) => setTimeout(resolve))
  for (const shard of shards) expect(toldOf(shard, told)).toEqual([...upTo(200), 'caughtUp'])
  // 400 KB, in messages of a quarter of a MiB, and the ends
  expect(told.filter(({ kind }) => kind === 'records').length).toBeLessThanOrEqual(4)
  expect(workers.replay).toEqual({ total: 400, done: 400 })
})

it('does not gather more than a message is to hold', async () => {
  const { told } = await started(new FakeLog(10, 100_000))
  const sizes = told.map((message) => (message.kind === 'records' ? message.records.length : 0))
  expect(Math.max(...sizes)).toBeLessThanOrEqual(4)
})

it('keeps what nobody waits for until somebody asks', async () => {
  const log = new FakeLog(3, 10)
  const { workers, told } = await started(log, undefined, (shard) => shard === 1)
  await new Promise((resolve) => setTimeout(resolve))
  const before = told.length
  for (const { handler } of log.followers) for (const offset of [4, 5]) handler(log.record(offset))
  await new Promise((resolve) => setTimeout(resolve))
  expect(toldOf(0, told.slice(before))).toEqual([4, 5])
  expect(toldOf(1, told.slice(before))).toEqual([])
  expect([workers.appliedTo(1), workers.receivedTo(1)]).toEqual([3, 5])
  void workers.requestOwner(1, operations.maintain, null)
  await new Promise((resolve) => setTimeout(resolve))
  expect(toldOf(1, told.slice(before))).toEqual([4, 5])
  expect(told.at(-1)!.kind).toBe('request')
})

it('sends what becomes durable later at once', async () => {
  const log = new FakeLog(3, 10)
  const { told } = await started(log)
  await new Promise((resolve) => setTimeout(resolve))
  const before = told.length
  log.followers.find(({ shard }) => shard === 1)!.handler(log.record(4))
  await new Promise((resolve) => setTimeout(resolve))
  expect(toldOf(1, told.slice(before))).toEqual([4])
})

it('a damaged record comes neither before nor instead of those around it', async () => {
  const { workers, told } = await started(new FakeLog(9, 10, 5))
  await new Promise((resolve) => setTimeout(resolve))
  for (const shard of shards) expect(toldOf(shard, told)).toEqual([1, 2, 3, 4, 'skip', 6, 7, 8, 9, 'caughtUp'])
  expect(workers.recordsCorrupt).toBe(2)
})

it('a damaged record at the end leaves nothing waiting', async () => {
  const { told } = await started(new FakeLog(5, 10, 5))
  await new Promise((resolve) => setTimeout(resolve))
  for (const shard of shards) expect(toldOf(shard, told)).toEqual([1, 2, 3, 4, 'skip', 'caughtUp'])
})

it('does not follow the log for a worker that has crashed while it opened an empty shard', async () => {
  const log = new FakeLog(3, 10)
  const { workers, told } = await started(log)
  void workers.hold(2, 2)
  await expect.poll(() => toldOf(2, told), { timeout: 10_000 }).toContain('caughtUp')
  expect(log.followers.filter(({ shard }) => shard === 2)).toHaveLength(1)
})
