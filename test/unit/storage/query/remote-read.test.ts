// Asking other servers: what they are asked, both kinds of answers, and what is made of them.
import { describe, expect, it } from 'vitest'
import { RemoteRead } from '../../../../src/storage/query/remote-read/reader.ts'
import { remotePart } from '../../../../src/storage/query/remote-read/series-part.ts'
import { ByteWriter } from '../../../../src/core/base/bytes.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import type { RemoteReadOptions } from '../../../../src/config/remote-config.ts'
import { defaultHttpClientOptions } from '../../../../src/core/model/http-options.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import type { Http, HttpResponse } from '../../../../src/core/ports/http.ts'
import { nodeClock } from '../../../../src/core/ports/node/clock.ts'
import { encodeChunks } from '../../../../src/storage/tsdb/chunks/encode.ts'
import { chunkedContentType, decodeFrames, encodeFrames } from '../../../../protocols/remote/read-chunks.ts'
import { decodeReadRequest, readResponseSteps, type ReadRequest } from '../../../../protocols/remote/read.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'

const options: RemoteReadOptions = {
  url: 'http://other/read',
  name: 'other',
  timeoutMs: 1000,
  headers: {},
  readRecent: true,
  requiredMatchers: {},
  filterExternalLabels: true,
  chunkedReadLimitBytes: 1 << 20,
  http: defaultHttpClientOptions,
}
const labels = labelsFromObject({ __name__: 'up', job: 'a', site: 'here' })
const samples = new SampleColumns()
for (let i = 0; i < 300; i++) samples.push(i * 1000, i)
const leaf = { matchers: [equals('job', 'a')], startMs: 10_000, endMs: 200_000, stepMs: 0 }

async function open(more: Partial<RemoteReadOptions>, answer: () => Partial<HttpResponse>) {
  const asked: ReadRequest[] = []
  const http: Http = {
    client: () => ({
      request: ({ body }) => {
        asked.push(decodeReadRequest(body!))
        return Promise.resolve({ status: 200, headers: {}, body: new Uint8Array(0), wireBytes: 0, ...answer() })
      },
      close: () => Promise.resolve(),
    }),
  }
  const parts = { http, clock: nodeClock(), metrics: new MetricsRegistry(), logger: silentLogger, userAgent: 'x' }
  const reader = new RemoteRead({ ...parts, localStartMs: () => Promise.resolve(100_000) })
  await reader.apply([{ ...options, ...more }], labelsFromObject({ site: 'here' }))
  return { asked, read: (wanted = leaf) => reader.read([wanted], new Cancel()) }
}

const chunked = (): Partial<HttpResponse> => {
  const frames = new ByteWriter()
  encodeFrames(0, { labels, chunks: encodeChunks(samples) }, 200, frames)
  return { headers: { 'content-type': chunkedContentType }, body: frames.written() }
}
const sampled = (): Partial<HttpResponse> => {
  const times = samples.times.slice(10, 201)
  return {
    headers: { 'content-type': 'application/x-protobuf' },
    body: finishSteps(
      readResponseSteps([[{ labels, times, values: samples.values.slice(10, 201), histograms: null }]], []),
    ),
  }
}

describe('remote read', () => {
  it.each([
    ['chunks', chunked],
    ['samples', sampled],
  ])('takes %s, and takes off the external labels it has added', async (_, answer) => {
    const { asked, read } = await open({}, answer)
    const { series, warnings } = await read()
    expect(warnings).toEqual([])
    expect(asked[0]).toEqual({
      queries: [
        {
          startMs: 10_000,
          endMs: 200_000,
          matchers: [equals('job', 'a'), equals('site', 'here')],
          hints: { func: '', rangeMs: 0 },
        },
      ],
      accepted: [1, 0],
    })
    const found = series[0]![0]!
    expect([found.labels, found.times.length, found.times[0], found.values.at(-1)]).toEqual([
      ['__name__', 'up', 'job', 'a'],
      191,
      10_000,
      200,
    ])
  })

  it('asks only for what is not here, and only those that are meant', async () => {
    const old = await open({ readRecent: false }, sampled)
    await old.read()
    await old.read({ ...leaf, startMs: 100_001 })
    expect(old.asked.map(({ queries }) => queries[0]!.endMs)).toEqual([100_000])
    const other = await open({ requiredMatchers: { job: 'b' } }, sampled)
    await other.read()
    expect(other.asked).toEqual([])
  })

  it('warns of servers that do not answer as they should', async () => {
    const rows: [Partial<HttpResponse>, string][] = [
      [
        { status: 500, body: new TextEncoder().encode('broken\n') },
        'remote_read: remote server http://other/read returned http status 500: broken',
      ],
      [{ headers: { 'content-type': 'text/html' } }, 'remote_read: unsupported content type: text/html'],
      [{ ...chunked(), body: chunked().body!.with(9, 0) }, 'remote_read: proto: wrong checksum of a frame at offset 2'],
    ]
    for (const [answer, warning] of rows)
      expect((await (await open({}, () => answer)).read()).warnings).toEqual([warning])
    expect(() => decodeFrames(Uint8Array.of(255, 255, 255, 255, 15), 1, 100)).toThrow(PromhiveError)
  })

  it('is one series with what another server has of it, and read by one worker', () => {
    const one = { labels, times: Float64Array.of(1, 3), values: Float64Array.of(1, 3), histograms: null }
    const two = { labels, times: Float64Array.of(2, 3), values: Float64Array.of(2, 4), histograms: null }
    const parts = Array.from({ length: 4 }, (_, shard) => remotePart([one, two], 4, (asked) => asked === shard))
    const sets = parts.map((part) => part.select([], 0, 9))
    expect(sets.map((set) => set.length).toSorted((a, b) => a - b)).toEqual([0, 0, 0, 1])
    const columns = new SampleColumns()
    sets.find((set) => set.length === 1)!.read(0, columns)
    expect([...columns.values.subarray(0, columns.length)]).toEqual([1, 2, 4])
  })
})

describe('a reload during a remote read', () => {
  /** As with real clients, `close` waits for the running request, and later requests are refused. */
  async function reading() {
    const localStart = Promise.withResolvers<number>()
    const response = Promise.withResolvers<void>()
    const clients: { isClosed: boolean }[] = []
    const http: Http = {
      client: () => {
        const client = { isClosed: false, running: Promise.resolve() }
        clients.push(client)
        return {
          async request() {
            if (client.isClosed) throw new PromhiveError('UNAVAILABLE', 'http: client closed')
            await (client.running = response.promise)
            return { status: 200, headers: {}, body: new Uint8Array(0), wireBytes: 0, ...sampled() }
          },
          close: () => ((client.isClosed = true), client.running),
        }
      },
    }
    const parts = { http, clock: nodeClock(), metrics: new MetricsRegistry(), logger: silentLogger, userAgent: 'x' }
    const reader = new RemoteRead({ ...parts, localStartMs: () => localStart.promise })
    const reload = (): Promise<void> => reader.apply([{ ...options, readRecent: false }], [])
    await reload()
    return { localStart, response, clients, reload, read: reader.read([leaf], new Cancel()) }
  }
  const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

  it('keeps the samples of a query that has yet to send its request, and closes the old client afterwards', async () => {
    const { localStart, response, clients, reload, read } = await reading()
    await reload()
    localStart.resolve(100_000)
    response.resolve()
    const { series, warnings } = await read
    expect([warnings, series[0]!.length]).toEqual([[], 1])
    await settled()
    expect(clients.map(({ isClosed }) => isClosed)).toEqual([true, false])
  })

  it('does not wait for a server that is slow to answer', async () => {
    const { localStart, reload } = await reading()
    localStart.resolve(100_000)
    await settled()
    expect(await Promise.race([reload().then(() => 'reloaded'), settled().then(() => 'waiting')])).toBe('reloaded')
  })
})
