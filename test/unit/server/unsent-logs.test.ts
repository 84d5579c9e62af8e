// The backlog of a former single server must not stop a start, a reload or new samples for good.
import { expect, it } from 'vitest'
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { loadConfig } from '../../../src/config/prometheus-config.ts'
import { silentLogger as logger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { labelBytes } from '../../../src/core/model/label-bytes.ts'
import { makeDurableDirectory } from '../../../src/core/ports/disk.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../src/core/ports/simulated/http.ts'
import { RetainedLog } from '../../../src/server/storage/retained-log.ts'
import { withUnsentLogs } from '../../../src/server/storage/unsent-logs.ts'
import { markUnsentLog, setAsideUnsentLog } from '../../../src/storage/data-directory/unsent-log.ts'
import { RemoteWrite } from '../../../src/storage/remote-write/manager.ts'
import { Pace } from '../../../src/storage/remote-write/pace.ts'
import { memoryFiles } from '../../support/config-files.ts'

const unsent = '/data/promhive/unsent'
const files = memoryFiles({ '/p.yml': 'remote_write: [{ url: "http://receiver/" }]' })
const endpoints = loadConfig('/p.yml', { ...files, env: () => undefined }).config.remoteWrite

/** The backlog has a record of `earlier` in shard 0, and then many of `filler` in shard 1, in several files. */
async function withBacklog() {
  const clock = simulatedClock(1.7e12)
  const disk = simulatedDisk(seededRng(1))
  const network = simulatedNetwork(clock, seededRng(1))
  const run = async <T>(work: Promise<T>): Promise<T> => (await Promise.all([work, clock.advance(20_000)]))[0]

  async function start(options = endpoints) {
    const metrics = new MetricsRegistry()
    const embedded = await openEmbeddedLog({ disk, directory: '/data/promhive/log', segmentBytes: 4096 })
    const log = new RetainedLog(embedded, 2, true)
    const ports = { clock, disk, logger, metrics, http: network.http('sender') }
    const settings = { dataDirectory: '/data', userAgent: 'test', flushDeadlineMs: 1, metadata: async () => [] }
    const ofStorage = {
      log,
      announced: async (shard: number) => ({ offset: log.end(shard), publishers: [] }),
      decisions: async () => ({ until: Infinity, records: [] }),
    }
    const sending = withUnsentLogs({ ...ports, ...settings }, (deps) => new RemoteWrite({ ...deps, ...ofStorage }))
    await run(sending.apply(options, []))

    const append = async (shard: number, name: string): Promise<void> => {
      const builder = new WriteBatchBuilder()
      builder.announce(0, labelBytes(['__name__', name]))
      builder.add(0, clock.nowMs(), 1)
      await embedded.append(shard, builder.encode(clock.nowMs()), { publisher: log.end(shard) + 1, sequence: 2 })
    }
    const lostBacklogs = () =>
      metrics.samplesOf('promhive_remote_write_dropped_backlogs_total')!.find(({ labels }) => labels.includes('lost'))!
        .value
    return { append, lostBacklogs, stop: () => run(sending.stop().then(() => log.close())) }
  }

  const alone = await start()
  await alone.append(0, 'earlier')
  for (let i = 0; i < 100; i++) await alone.append(1, 'filler')
  await alone.stop()
  markUnsentLog(disk, '/data', 2)
  setAsideUnsentLog(disk, '/data')

  const received = new Set<string>()
  const startReceiver = () =>
    network.serve('receiver', async ({ body }) => {
      for (const name of ['earlier', 'later']) if (Buffer.from(body).includes(name)) received.add(name)
      return { status: 204 }
    })
  /** Returns the names that the receiver gets, in their order, and the number of lost backlogs. */
  const sendAsNode = async () => {
    const node = await start()
    await node.append(0, 'later')
    await clock.advance(20_000)
    startReceiver()
    await clock.advance(60_000)
    await node.stop()
    return [[...received], node.lostBacklogs()]
  }
  return { disk, start, sendAsNode }
}

it('sends the backlog first, and removes it', async () => {
  const { disk, sendAsNode } = await withBacklog()
  expect(await sendAsNode()).toEqual([['earlier', 'later'], 0])
  expect(disk.list(unsent)).toEqual([])
})

it('sends new samples if the last record of a shard is damaged', async () => {
  const { disk, sendAsNode } = await withBacklog()
  const segment = `${unsent}/1/promhive/remote-write/log/00000001.log`
  disk.damage(segment, Buffer.from(disk.read(segment)).indexOf('earlier'), Uint8Array.of(0))
  expect(await sendAsNode()).toEqual([['later'], 1])
})

it.each(['/base-', '/log/'])('starts if %s cannot be read, and keeps the backlog for the next start', async (part) => {
  const { disk, sendAsNode } = await withBacklog()
  disk.failing = (_, path) => (path.startsWith(unsent) && path.includes(part) ? 'input/output error' : null)
  expect(await sendAsNode()).toEqual([['later'], 1])
  disk.failing = null
  expect(await sendAsNode()).toEqual([['later', 'earlier'], 0])
})

it('starts if the directory cannot be listed', async () => {
  const { disk, sendAsNode } = await withBacklog()
  disk.remove(unsent)
  disk.open(unsent, 'create').close()
  expect(await sendAsNode()).toEqual([['later'], 1])
})

it('sends new samples if the backlog can be neither changed nor removed', async () => {
  const { disk, sendAsNode } = await withBacklog()
  disk.failing = (verb, path) => (path.startsWith(unsent) && verb === 'write' ? 'permission denied' : null)
  expect((await sendAsNode())[0]).toContain('later')
})

it('gives up a backlog of several files with the last endpoint', async () => {
  const { disk, start } = await withBacklog()
  const node = await start([])
  await node.stop()
  expect([disk.list(unsent), node.lostBacklogs()]).toEqual([[], 0])
})

it('completes a removal that a crash has interrupted', async () => {
  const { disk, sendAsNode } = await withBacklog()
  await sendAsNode()
  makeDurableDirectory(disk, `${unsent}/removed/promhive`)
  await sendAsNode()
  expect(disk.list(unsent)).toEqual([])
})

it('holds new samples in a hive only until another shard is more than ten minutes ahead', async () => {
  const clock = simulatedClock(1.7e12)
  const markAt = (minute: number) => ({ sampleMs: 1e12 + minute * 60_000, writtenMs: 1e12 })
  const others = { marks: new Map(), sentMs: markAt(10).sampleMs }
  const deps = { clock, logger, batchSendDeadlineMs: 0, pendingMarks: () => [], publish: () => {} }
  const pace = new Pace({ ...deps, otherShards: async () => others, isHeld: () => true }, {})
  expect(await pace.allows(markAt(0))).toBe(false)
  others.sentMs++
  expect([await pace.allows(markAt(0)), await pace.allows(markAt(10))]).toEqual([true, true])
})
