// A storage with remote write on a simulated disk, and its receiver on a simulated network, in virtual time.
import { expect } from 'vitest'
import { RemoteWrite } from '../../../src/storage/remote-write/manager.ts'
import { operations } from '../../../src/storage/shards/shared/operations.ts'
import { WriteReceiver } from '../../../src/ingest/receiver/remote-write.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { loadConfig } from '../../../src/config/prometheus-config.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../src/core/ports/simulated/http.ts'
import { memoryFiles } from '../config-files.ts'
import { RecordingAppender } from '../remote-write.ts'
import { smallWorld, StorageWorld } from './world.ts'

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
export class Life {
  readonly world: StorageWorld
  readonly received = new RecordingAppender()
  readonly appended: string[] = []
  readonly errors: string[] = []
  readonly warnings: string[] = []
  requests = 0
  /** As Prometheus does, the receiver refuses all of a request that has a sample it has, or an older one. */
  isStrict = false
  addsRejected = false
  isAgent = false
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
  storage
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
    this.storage = (await world.open())!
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
      log: this.storage.log,
      metadata: async () => [{ family: 'load', type: 'gauge', help: 'How much.' }],
      announced: (shard) => this.storage.workers.requestOwner(shard, operations.announced, { shard }),
      decisions: this.storage.workers.decisions,
      dataDirectory: '/data',
      disk,
      clock,
      http: this.#network.http('sender'),
      metrics: this.metrics,
      logger,
      userAgent: 'test',
      flushDeadlineMs: 60_000,
      retriesDenied: this.isAgent,
      ...(this.bounds !== undefined && { bounds: this.bounds }),
    })
    await this.apply(text)
    this.#handles = Array.from({ length: 20 }, (_, i) =>
      this.storage.appender.open(['__name__', 'load', 'host', `h${i}`]),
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
      await this.world.run(this.storage.appender.append(batch))
      this.#handles.forEach((_, series) =>
        this.appended.push(`{__name__="load", host="h${series}", site="x"} ${values[series]} @${timeMs}`),
      )
      if (this.addsRejected) await this.#appendRejected(timeMs)
      await clock.advance(1000)
    }
  }

  /** A second value for one time, a sample out of order, and the first sample of a series, which is out of bounds. */
  async #appendRejected(timeMs: number): Promise<void> {
    const { appender } = this.storage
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
    await this.world.run(this.storage.close())
  }

  async metric(name: string, prefix = 'prometheus_remote_storage'): Promise<number> {
    const family = (await this.metrics.gather()).find((one) => one.name === `${prefix}_${name}`)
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
    return this.storage.log.first(0)
  }

  get logBytes(): number {
    return this.storage.log.bytes
  }

  /** Of each series in the order in which they came. */
  bySeries(lines: readonly string[]): Record<string, string[]> {
    return Object.fromEntries(Map.groupBy(lines, (line) => line.slice(0, line.indexOf('}'))))
  }
}
