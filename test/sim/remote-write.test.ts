// Remote write from a storage on a simulated disk to a receiver on a simulated network, in virtual time: whatever the
// receiver does and wherever the program ends, every sample comes, in order, and none twice where it was answered.
import { describe, expect, it } from 'vitest'
import { RemoteWrite } from '../../src/remote-write/manager.ts'
import { operations } from '../../src/storage/shared/operations.ts'
import { WriteReceiver } from '../../src/write-receiver/remote-write.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { MetricsRegistry } from '../../src/base/metrics.ts'
import { seededRng } from '../../src/base/rng.ts'
import { loadConfig } from '../../src/config/prometheus-config.ts'
import { simulatedDisk } from '../../src/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../src/ports/simulated/http.ts'
import { memoryFiles } from '../support/config-files.ts'
import { variants } from '../support/long-tests.ts'
import { RecordingAppender } from '../support/remote-write.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const receiverOf = (appender: RecordingAppender, nowMs: () => number): WriteReceiver =>
  new WriteReceiver({
    appender,
    accepted: ['prometheus.WriteRequest', 'io.prometheus.write.v2.Request'],
    metrics: new MetricsRegistry(),
    nowMs,
    logger: silentLogger,
    seed: 1,
    typeAndUnitLabels: false,
    startTimestampZeros: false,
  })

const timeOf = (line: string): [string, number] => [line.slice(0, line.indexOf('}')), Number(line.split('@')[1])]

/**
 * A machine that appends one sample of each of twenty series every second, and a receiver that keeps what it answered
 * with 2xx.
 */
class Life {
  readonly world: StorageWorld
  readonly received = new RecordingAppender()
  readonly appended: string[] = []
  readonly errors: string[] = []
  readonly warnings: string[] = []
  requests = 0
  /** As Prometheus does, the receiver refuses all of a request that has a sample it has, or an older one. */
  isStrict = false
  addsRejected = false
  answer: (headers: Readonly<Record<string, string>>) => {
    status: number
    headers?: Record<string, string>
    delayMs?: number
  } = () => ({
    status: 204,
  })
  metrics = new MetricsRegistry()
  bounds: { bytesMax: number; ageMsMax: number; newBaseBytes: number } | undefined
  #network
  #storage
  #remote
  #handles: number[] = []
  #receiver
  readonly #seed: number

  constructor(seed = 1, options = {}) {
    this.#seed = seed
    this.world = new StorageWorld(simulatedDisk(seededRng(seed)), 1_700_000_000_000, {
      ...smallWorld,
      shards: 2,
      chunkRangeMs: 7_200_000,
      ...options,
    })
  }

  async start(text: string | null = ''): Promise<void> {
    const { world } = this
    const { clock, disk } = world
    this.#storage = (await world.open())!
    this.#network = simulatedNetwork(clock, seededRng(this.#seed))
    this.#network.serve('receiver', async ({ headers, body }) => {
      this.requests++
      const { delayMs = 0, ...answer } = this.answer(headers)
      await clock.sleep(delayMs)
      if (answer.status >= 300) return answer
      if (this.isStrict && !this.#isNews(body!)) return { status: 400 }
      const message = this.#receiver.accept(headers['content-type'], headers['content-encoding'])
      const outcome = await this.#receiver.receive(message, body)
      if (outcome.status >= 300) return { status: outcome.status }
      // version 2 asks for it
      return {
        ...answer,
        headers: { 'x-prometheus-remote-write-samples-written': String(outcome.written?.samples ?? 0) },
      }
    })
    this.#receiver = receiverOf(this.received, () => clock.nowMs())
    this.metrics = new MetricsRegistry()
    const logger = {
      ...silentLogger,
      warn: (_, message) => void this.warnings.push(message),
      error: (fields, message) => void this.errors.push(`${message} ${JSON.stringify(fields)}`),
      child: () => logger,
    }
    this.#remote = new RemoteWrite({
      log: this.#storage.log,
      metadata: async () => [{ family: 'load', type: 'gauge', help: 'How much.' }],
      announced: (shard) => this.#storage.workers.requestOwner(shard, operations.announced, { shard }),
      decisions: this.#storage.workers.decisions,
      dataDirectory: '/data',
      disk,
      clock,
      http: this.#network.http('sender'),
      metrics: this.metrics,
      logger,
      userAgent: 'test',
      flushDeadlineMs: 60_000,
      ...(this.bounds !== undefined && { bounds: this.bounds }),
    })
    await this.apply(text)
    this.#handles = Array.from({ length: 20 }, (_, i) =>
      this.#storage.appender.open(['__name__', 'load', 'host', `h${i}`]),
    )
  }

  #isNews(body: Uint8Array): boolean {
    const told = new RecordingAppender()
    void receiverOf(told, () => this.world.clock.nowMs()).receive('prometheus.WriteRequest', body)
    const newest = new Map<string, number>()
    for (const line of this.received.samples) newest.set(...timeOf(line))
    return told.samples.map(timeOf).every(([series, time]) => time > (newest.get(series) ?? 0))
  }

  /** @param text more of the entry; null: there is none. */
  async apply(text: string | null): Promise<void> {
    const entry = text === null ? '' : `{url: 'http://receiver/write'${text}}`
    const yaml = `global: {external_labels: {site: x}}\nremote_write: [${entry}]\n`
    const { config, problems } = loadConfig('/p.yml', { ...memoryFiles({ '/p.yml': yaml }), env: () => undefined })
    if (config === null) throw new Error(JSON.stringify(problems))
    await this.world.run(this.#remote.apply(config.remoteWrite, config.global.externalLabels))
  }

  async live(seconds: number, lateMs = 0): Promise<void> {
    const { clock } = this.world
    for (let i = 0; i < seconds; i++) {
      const timeMs = clock.nowMs() - lateMs
      const values = Float64Array.from(this.#handles, (_, series) => (series === 3 ? Math.sin(timeMs) : i + series))
      const batch = {
        handles: Uint32Array.from(this.#handles),
        values,
        times: null,
        timeMs,
        length: this.#handles.length,
      }
      await this.world.run(this.#storage.appender.append(batch))
      this.#handles.forEach((_, series) =>
        this.appended.push(`{__name__="load", host="h${series}", site="x"} ${values[series]} @${timeMs}`),
      )
      if (this.addsRejected) await this.#appendRejected(timeMs)
      await clock.advance(1000)
    }
  }

  /** A second value for one time, a sample out of order, and the first sample of a series, which is out of bounds. */
  async #appendRejected(timeMs: number): Promise<void> {
    const { appender } = this.#storage
    const handles = Uint32Array.of(this.#handles[0]!, this.#handles[1]!, appender.open(['__name__', 'old']))
    const times = Float64Array.of(timeMs, timeMs - 1, timeMs - 7_200_000)
    const result = await this.world.run(
      appender.append({ handles, values: new Float64Array(3).fill(-1), times, timeMs, length: 3 }),
    )
    expect(result).toMatchObject({ duplicate: 1, outOfOrder: 1, outOfBounds: 1 })
    appender.release(handles[2]!)
  }

  async stop(): Promise<void> {
    await this.world.run(this.#remote.stop())
    await this.world.run(this.#storage.close())
  }

  async metric(name: string): Promise<number> {
    const family = (await this.metrics.gather()).find((one) => one.name === `prometheus_remote_storage_${name}`)
    return family!.samples.reduce((sum, { value }) => sum + value, 0)
  }

  /** By reason, without zeros. */
  async droppedBacklogs(): Promise<Record<string, number>> {
    const family = (await this.metrics.gather()).find(
      ({ name }) => name === 'promhive_remote_write_dropped_backlogs_total',
    )
    return Object.fromEntries(
      (family?.samples ?? []).flatMap(({ labels, value }) => (value > 0 ? [[labels[1], value]] : [])),
    )
  }

  get logFirst(): number {
    return this.#storage.log.first(0)
  }

  get logBytes(): number {
    return this.#storage.log.bytes
  }

  /** Of each series in the order in which they came. */
  bySeries(lines: readonly string[]): Record<string, string[]> {
    return Object.fromEntries(Map.groupBy(lines, (line) => line.slice(0, line.indexOf('}'))))
  }
}

describe('remote write', () => {
  it('everything comes once, in order', async () => {
    const life = new Life()
    await life.start()
    await life.live(30)
    await life.stop()
    await life.start()
    await life.live(30)
    await life.world.clock.advance(10_000)
    expect(life.received.samples.length).toBe(1200)
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    expect(life.errors).toEqual([])
    await life.stop()
  })

  const minute = 60_000
  const troubles: [what: string, options: string, answer: (nth: number, sinceMs: number) => object][] = [
    ['every other answer is a 500', '', (nth) => ({ status: nth % 2 === 0 ? 500 : 204 })],
    [
      '429 with Retry-After',
      ', queue_config: {retry_on_http_429: true}',
      (_, sinceMs) => (sinceMs < minute ? { status: 429, headers: { 'retry-after': '20' } } : { status: 204 }),
    ],
    ['half a minute for an answer', ', remote_timeout: 1m', () => ({ status: 204, delayMs: minute / 2 })],
    ['away for ten minutes', '', (_, sinceMs) => ({ status: sinceMs < 10 * minute ? 503 : 204 })],
    [
      'version 2',
      ', protobuf_message: io.prometheus.write.v2.Request',
      (nth) => ({ status: nth % 3 === 0 ? 500 : 204 }),
    ],
    [
      'many lanes',
      ', queue_config: {min_shards: 7, max_samples_per_send: 3, capacity: 20}',
      (nth) => ({ status: nth % 5 === 0 ? 500 : 204 }),
    ],
  ]
  it.each(troubles)('%s', async (_, options, answer) => {
    const life = new Life()
    await life.start(options)
    const since = life.world.clock.nowMs()
    life.answer = () => answer(life.requests, life.world.clock.nowMs() - since) as ReturnType<Life['answer']>
    await life.live(40)
    await life.world.clock.advance(12 * minute)
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    expect(await life.metric('samples_pending')).toBe(0)
    expect(await life.metric('samples_total')).toBe(800)
    await life.stop()
  })

  const names = [['', ', name: a'], [', name: a', ', name: b, remote_timeout: 9s'], [', name: a', '']] // prettier-ignore
  it.each(names.flatMap((change) => ['reload', 'restart'].map((how) => [...change, how])))(
    'a backlog outlasts a change from "%s" to "%s" by %s',
    async (before, after, how) => {
      const life = new Life()
      await life.start(before)
      life.answer = () => ({ status: 503 })
      await life.live(20)
      await (how === 'reload' ? life.apply(after) : life.stop().then(() => life.start(after)))
      await life.live(10)
      life.answer = () => ({ status: 204 })
      await life.world.clock.advance(minute)
      expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
      expect(await life.droppedBacklogs()).toEqual({})
      await life.stop()
    },
  )

  it.each([
    ['reload', 503, { removed: 1 }],
    ['restart', 503, { removed: 1 }],
    ['reload', 204, {}],
    ['restart', 204, {}],
  ])('a section that is removed by %s after status %d counts as %j', async (how, status, counts) => {
    const life = new Life()
    await life.start()
    life.answer = () => ({ status })
    await life.live(20)
    await (how === 'reload' ? life.apply(null) : life.stop().then(() => life.start(null)))
    expect(await life.droppedBacklogs()).toEqual(counts)
    expect(life.warnings.filter((text) => text.includes('given up'))).toHaveLength(counts.removed ?? 0)
    await life.stop()
  })

  it('a request that is refused is given up, and the next ones come', async () => {
    const life = new Life()
    await life.start()
    life.answer = () => ({ status: life.requests === 2 ? 400 : 204 })
    await life.live(30)
    await life.world.clock.advance(10_000)
    const lost = await life.metric('samples_failed_total')
    expect(lost).toBeGreaterThan(0)
    expect(life.received.samples.length).toBe(600 - lost)
    expect(life.errors).toEqual([expect.stringMatching(/non-recoverable error.*HTTP status 400/)])
    await life.stop()
  })

  it('a request that is refused in parts is logged once', async () => {
    const life = new Life(1, { outOfOrderTimeWindowMs: 600_000 })
    await life.start()
    await life.live(1)
    await life.world.clock.advance(10_000)
    life.answer = () => ({ status: 400 })
    await life.live(1, 60_000)
    await life.world.clock.advance(10_000)
    expect(life.requests).toBeGreaterThan(20)
    expect(life.errors).toEqual([expect.stringMatching(/non-recoverable error.*"count":20,.*HTTP status 400/)])
    expect(await life.metric('samples_failed_total')).toBe(20)
    await life.stop()
  })

  it.each(variants([1, 2, 3, 4, 5, 6], 2))(
    'the power fails again and again, seed %i: nothing is lost',
    async (seed) => {
      const rng = seededRng(seed)
      const life = new Life(seed)
      life.isStrict = life.addsRejected = true
      const options = `, queue_config: {min_shards: ${1 + rng.below(4)}, max_samples_per_send: ${5 + rng.below(40)}, batch_send_deadline: 2s}`
      for (let lives = 0; lives < 5; lives++) {
        await life.start(options)
        const isAway = rng.chance(0.3)
        life.answer = () => ({ status: isAway || rng.chance(0.2) ? 503 : 204, delayMs: rng.below(1_500) })
        await life.live(3 + rng.below(12))
        await life.world.clock.advance(rng.below(3_000))
        life.world.crash()
      }
      life.answer = () => ({ status: 204 })
      await life.start(options)
      await life.world.clock.advance(60_000)
      expect(life.errors).toEqual([])
      expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
      await life.stop()
    },
  )

  it('a backlog that outlasts snapshots and restarts has no rejected sample, and its decisions go with the log', async () => {
    const life = new Life(1, { holdLog: true })
    const files = () => life.world.files().filter((path) => path.includes('decisions-'))
    life.addsRejected = true
    life.answer = () => ({ status: 503 })
    for (const end of ['stop', 'crash', 'stop']) {
      await life.start()
      await life.live(20)
      if (end === 'stop') await life.stop()
      else life.world.crash()
    }
    const kept = files()
    life.answer = () => ({ status: 204 })
    await life.start()
    for (let i = 0; i < 3; i++) await life.live(10).then(() => life.world.clock.advance(5 * minute))
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    expect(kept.length).toBeGreaterThan(3)
    expect(files().filter((path) => kept.includes(path))).toEqual([])
    await life.stop()
  })

  it('a disk that takes nothing more: what is in the log is sent', async () => {
    const life = new Life()
    life.world.disk.failing = (verb, path) =>
      verb !== 'read' && path.includes('remote-write') ? 'no space left on device' : null
    await life.start()
    await life.live(20)
    await life.world.clock.advance(10_000)
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    expect(life.errors[0]).toMatch(/cannot write down/)
    await life.stop()
  })

  it('configured while it runs, when the log no longer has the announcements', async () => {
    const life = new Life()
    await life.start(null)
    await life.live(600)
    expect(life.logFirst).toBeGreaterThan(1)
    await life.apply('')
    await life.live(10)
    await life.world.clock.advance(10_000)
    expect(life.received.samples.toSorted()).toEqual(life.appended.slice(-200).toSorted())
    await life.stop()
  })

  it('metadata goes out by itself', async () => {
    const life = new Life()
    await life.start(
      ', metadata_config: {send_interval: 10s, max_samples_per_send: 1}, queue_config: {capacity: 1, min_backoff: 0s}',
    )
    life.answer = () => ({ status: life.requests < 3 ? 500 : 204 })
    await life.live(35)
    expect([await life.metric('metadata_total'), await life.metric('metadata_retried_total')]).toEqual([
      3,
      expect.any(Number),
    ])
    await life.stop()
    expect(life.received.samples.length).toBe(700)
  })

  it('stateless: from the first sample on, every series says its type', async () => {
    const life = new Life()
    const types = new Set()
    life.answer = (headers) => (types.add(headers['content-type']), { status: 204 })
    await life.start(', protobuf_message: io.prometheus.write.v2.Request, mode: stateless')
    await life.live(20)
    await life.world.clock.advance(10_000)
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    expect([...types]).toEqual(['application/x-protobuf;proto=io.prometheus.write.v2.Request;mode=stateless'])
    // a type and a help text
    expect([await life.metric('samples_metadata_total'), await life.metric('samples_total')]).toEqual([800, 400])
    expect(await life.metric('samples_dropped_total')).toBe(0)
    await life.stop()
  })

  it('changed while it runs: the endpoint goes on from where it was', async () => {
    const life = new Life()
    await life.start()
    await life.live(12)
    life.answer = () => ({ status: 503 })
    await life.live(12)
    await life.apply(', queue_config: {max_shards: 3, min_shards: 3}')
    await life.live(12)
    life.answer = () => ({ status: 204 })
    await life.world.clock.advance(20_000)
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    // one that is new begins with what comes now, though its series are older
    await life.apply(', name: other')
    const before = life.received.samples.length
    await life.live(5)
    await life.world.clock.advance(10_000)
    expect(life.received.samples.length).toBe(before + 100)
    await life.stop()
  })

  it('away for too long: the oldest samples are given up, and the log does not grow for ever', async () => {
    const life = new Life()
    life.bounds = { bytesMax: 200_000, ageMsMax: 86_400_000, newBaseBytes: 40_000 }
    await life.start()
    life.answer = () => ({ status: 503 })
    await life.live(900)
    expect(life.logBytes).toBeLessThan(280_000)
    life.answer = () => ({ status: 204 })
    await life.world.clock.advance(60_000)
    expect(life.errors.filter((error) => /could not be sent are given up/.test(error)).length).toBeGreaterThan(0)
    expect(Object.keys(await life.droppedBacklogs())).toEqual(['limit'])
    const came = life.received.samples.length
    expect(came).toBeGreaterThan(2_000)
    expect(came).toBeLessThan(18_000)
    const appended = life.bySeries(life.appended)
    for (const [series, lines] of Object.entries(life.bySeries(life.received.samples)))
      expect(lines).toEqual(appended[series]!.slice(-lines.length))
    await life.stop()
  })
})
