// A server on loopback with VictoriaMetrics' export and its lists of labels, or with remote read of samples.
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { onTestFinished } from 'vitest'
import { decodeReadRequest, readResponseSteps } from '../../../protocols/remote/read.ts'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import type { Matcher } from '../../../src/core/model/matcher.ts'
import { compileMatcher } from '../../../src/core/model/matching.ts'
import { readSelector } from '../../../src/storage/offline/database.ts'

/** A value of null is a staleness marker. */
export type SourceSeries = { metric: Record<string, string>; samples: (readonly [number, number | null])[] }

export class MockSource {
  series: SourceSeries[]
  url = ''
  protocol: 'export' | 'remote read' = 'export'
  compresses = true
  /** Like -dedup.minScrapeInterval: of the requested samples, only the last of each such interval is returned. */
  deduplicationMs = 0
  limits = { series: Infinity, samples: Infinity }
  /** Reports an exceeded limit after the status and a series. */
  refusesLate = false
  configYaml = 'global: {}\n'
  readonly requests: IncomingMessage[] = []
  runningMax = 0
  /** Sends a response of the export that has samples. */
  send = (response: ServerResponse, body: Buffer, _oldestMs: number): unknown => response.end(body)
  #running = 0

  private constructor(series: SourceSeries[]) {
    this.series = series
  }

  static async start(series: SourceSeries[]): Promise<MockSource> {
    const source = new MockSource(series)
    const server = createServer((request, response) => void source.#respond(request, response))
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    onTestFinished(() => server.close().closeAllConnections())
    source.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    return source
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    this.requests.push(request)
    this.runningMax = Math.max(this.runningMax, ++this.#running)
    const body = await buffer(request)
    await new Promise((resolve) => setImmediate(resolve))
    this.#running--

    const { pathname, searchParams } = new URL(request.url!, this.url)
    if (pathname === '/api/v1/read' && this.protocol === 'remote read') return this.#read(body, response)
    if (pathname === '/api/v1/status/config') return response.end(JSON.stringify({ data: { yaml: this.configYaml } }))
    const match = searchParams.get('match[]')
    if (match === null || this.protocol !== 'export' || !pathname.startsWith('/api/v1/'))
      return response.writeHead(404).end('404 page not found')
    const [startMs, endMs] = ['start', 'end'].map((name) => Number(searchParams.get(name)) * 1000)
    const found = this.#select(readSelector(match), startMs, endMs)
    if (pathname === '/api/v1/export') return this.#export(found, startMs, response)

    const name = /label\/(.*)\/values/.exec(pathname)?.[1]
    const texts = found.flatMap(({ metric }) => (name === undefined ? Object.keys(metric) : (metric[name] ?? [])))
    return response.end(JSON.stringify({ status: 'success', data: [...new Set(texts)] }))
  }

  #select(matchers: readonly Matcher[], startMs: number, endMs: number): SourceSeries[] {
    const compiled = matchers.map((matcher) => compileMatcher(matcher))
    // VictoriaMetrics drops a pattern that matches everything, and then selects the series that have a name
    const needsName = matchers.every(({ kind, value }) => kind === '=~' && value === '.*')
    const intervalOf = (ms: number | undefined) => Math.ceil(ms / this.deduplicationMs)
    const isKept = ([ms]: SourceSeries['samples'][number], i: number, samples: SourceSeries['samples']) =>
      this.deduplicationMs === 0 || intervalOf(ms) !== intervalOf(samples[i + 1]?.[0])
    return this.series
      .filter(({ metric }) => !needsName || '__name__' in metric)
      .filter(({ metric }) => compiled.every((matcher) => matcher.matches(metric[matcher.name] ?? '')))
      .map(({ metric, samples }) => ({
        metric,
        samples: samples.filter(([ms]) => ms >= startMs && ms <= endMs).filter(isKept),
      }))
      .filter(({ samples }) => samples.length > 0)
  }

  #export(found: readonly SourceSeries[], startMs: number, response: ServerResponse): unknown {
    const { series, samples } = this.limits
    const isTooLarge = found.length > series || found.flatMap((one) => one.samples).length > samples
    if (isTooLarge && !this.refusesLate) return response.writeHead(422).end('the limit is exceeded')

    // Like VictoriaMetrics, divides long series, and does not sort them
    const lines = found.toReversed().flatMap(({ metric, samples }) =>
      Array.from({ length: Math.ceil(samples.length / 200) }, (_, i) => {
        const part = samples.slice(i * 200, (i + 1) * 200)
        const values = part.map(([, value]) => (value === null || Number.isFinite(value) ? value : String(value)))
        return `${JSON.stringify({ metric, values, timestamps: part.map(([ms]) => ms) })}\n`
      }),
    )
    if (isTooLarge) return response.end(`${lines[0]}the limit is exceeded\n`)
    const text = Buffer.from(lines.join(''))
    response.setHeader('content-type', 'application/stream+json; charset=utf-8')
    if (lines.length === 0) return response.end()
    if (this.compresses) response.setHeader('content-encoding', 'gzip')
    return this.send(response, this.compresses ? gzipSync(text) : text, startMs)
  }

  #read(body: Buffer, response: ServerResponse): unknown {
    const results = decodeReadRequest(body).queries.map(({ matchers, startMs, endMs }) =>
      this.#select(matchers, startMs, endMs).map(({ metric, samples }) => ({
        labels: labelsFromObject(metric),
        times: Float64Array.from(samples, ([ms]) => ms),
        values: Float64Array.from(samples, ([, value]) => value!),
        histograms: null,
      })),
    )
    const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' }
    return response.writeHead(200, headers).end(finishSteps(readResponseSteps(results, [])))
  }
}
