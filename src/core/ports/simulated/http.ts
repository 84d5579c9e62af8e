// A virtual network of hosts that answer requests. Delays, broken connections and partitions are drawn from a seed.
// Time comes from the injected clock. With a simulated clock, the test has to advance it.
import { PromhiveError } from '../../base/errors.ts'
import { limits } from '../../base/limits.ts'
import type { Rng } from '../../base/rng.ts'
import type { HttpClientOptions } from '../../model/http-options.ts'
import { BodyBuffer } from '../body-buffer.ts'
import type { Clock } from '../clock.ts'
import type { Http, HttpResponse, HttpClient, HttpRequest } from '../http.ts'
import { byteText, asUnsent, follow, requestError, requestHeaders, type Hop, type Secrets } from '../http-request.ts'

/** A request as the host sees it. Names of headers are in lower case; values of repeated ones are joined with ', '. */
export type ServedRequest = Readonly<{
  method: HttpRequest['method']
  url: URL
  headers: Readonly<Record<string, string>>
  body: Uint8Array | undefined
  /** Name of the host that sent it. */
  from: string
}>
export type ServedResponse = Readonly<{
  status: number
  headers?: Readonly<Record<string, string | readonly string[]>>
  body?: Uint8Array
  /** Sent after the body, piece by piece. If it throws, the connection breaks. */
  stream?: AsyncIterable<Uint8Array>
}>
export type HostHandler = (request: ServedRequest) => ServedResponse | Promise<ServedResponse>

/** Probabilities for each request, and the range of the delay in each direction. */
export type NetworkFaults = {
  refused: number
  /** The connection breaks before the host has seen the request. */
  resetBeforeHandler: number
  /** The host handles the request, but its response never arrives. */
  lostAnswer: number
  latencyMs: readonly [number, number]
}

export interface SimulatedNetwork {
  /** The faults from now on. May be changed during a run. */
  readonly faults: NetworkFaults
  /**
   * Answers requests to `host` (with a port, as in a URL: `a:9100`; 80 and 443 may be omitted). Returns a function that
   * stops the host.
   */
  serve(host: string, handler: HostHandler): () => void
  /** An HTTP client port for a machine in this network. */
  http(from: string): Http
  /** Cuts or restores the direction from `from` to `to`. The other direction is separate. */
  setPartitioned(from: string, to: string, cut: boolean): void
}

/** @param over rejects when the caller gives up. */
type Deliver = (
  served: ServedRequest,
  over: Promise<never>,
  beforeSend: HttpRequest['beforeSend'],
) => Promise<ServedResponse>

/** Time after which TCP sends lost data again. */
const resendMs = 250

export function simulatedNetwork(clock: Clock, rng: Rng): SimulatedNetwork {
  const hosts = new Map<string, HostHandler>()
  /** The directions that are cut, as `from to`, each with the callbacks of the requests that wait for it. */
  const cuts = new Map<string, (() => void)[]>()
  const faults: NetworkFaults = { refused: 0, resetBeforeHandler: 0, lostAnswer: 0, latencyMs: [0, 0] }
  const latencyMs = (): number => faults.latencyMs[0] + rng.next() * (faults.latencyMs[1] - faults.latencyMs[0])

  /**
   * Waits while the direction `way` is partitioned, and for TCP's retransmission after it is restored. Rejects if the
   * caller gives up.
   */
  const passes = async (way: string, over: Promise<never>): Promise<void> => {
    for (let waiting = cuts.get(way); waiting !== undefined; waiting = cuts.get(way)) {
      const mended = new Promise<void>((resolve) => waiting!.push(resolve))
      await Promise.race([mended, over])
      await clock.sleep(resendMs)
    }
  }
  const deliver: Deliver = async (served, over, beforeSend) => {
    const to = served.url.host
    // `beforeSend` runs once a connection is established, which needs both directions
    if (beforeSend !== undefined && hosts.has(to)) {
      await passes(`${served.from} ${to}`, over)
      await passes(`${to} ${served.from}`, over)
      await Promise.race([beforeSend(), over])
    }
    await clock.sleep(latencyMs())
    await passes(`${served.from} ${to}`, over)
    const handler = hosts.get(to)
    if (handler === undefined || rng.chance(faults.refused))
      throw asUnsent(new PromhiveError('UNAVAILABLE', `dial tcp ${to}: connect: connection refused`))
    if (rng.chance(faults.resetBeforeHandler)) throw new Error('read: connection reset by peer')
    const response = await handler(served)
    await clock.sleep(latencyMs())
    await passes(`${to} ${served.from}`, over)
    if (rng.chance(faults.lostAnswer)) throw new Error('EOF')
    return response
  }

  return {
    faults,
    serve(host, handler) {
      hosts.set(host, handler)
      return () => void (hosts.get(host) === handler && hosts.delete(host))
    },
    http: (from) => ({ client: (options) => simulatedClient(options, clock, from, deliver) }),
    setPartitioned(from, to, cut) {
      const way = `${from} ${to}`
      const waiting = cuts.get(way)
      if (cut) cuts.set(way, waiting ?? [])
      else cuts.delete(way)
      if (!cut) for (const go of waiting ?? []) go()
    },
  }
}

/** Simulated clients have no files, so only credentials in the configuration itself work. */
const noFiles: Secrets = {
  secret(text, path, purpose) {
    if (text !== '' || path === '') return byteText(text)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `unable to read ${purpose}: unable to read file ${path}: no such file or directory`,
      { path },
    )
  },
}

function simulatedClient(options: HttpClientOptions, clock: Clock, from: string, deliver: Deliver): HttpClient {
  let closed = false
  const hop = async (
    request: HttpRequest,
    { method, url, body, foreign }: Hop,
    over: Promise<never>,
  ): Promise<Plain> => {
    try {
      if (closed) throw new PromhiveError('UNAVAILABLE', 'http: client closed')
      options.checkUrl?.(url)
      const { list } = requestHeaders(request, { method, url, body, foreign }, options, 'simulated', noFiles)
      const headers: Record<string, string> = {}
      for (let i = 0; i < list.length; i += 2) {
        const name = list[i]!.toLowerCase()
        headers[name] = headers[name] === undefined ? list[i + 1]! : `${headers[name]}, ${list[i + 1]}`
      }
      const response = await Promise.race([
        deliver({ method, url, headers, body, from }, over, request.beforeSend),
        over,
      ])
      const plain: Record<string, string> = {}
      for (const name in response.headers) plain[name.toLowerCase()] = [response.headers[name]!].flat()[0]!
      const received =
        response.stream === undefined
          ? response.body
          : await Promise.race([flow(response, request.into ?? new BodyBuffer()), over])
      return { status: response.status, headers: plain, body: received ?? new Uint8Array(0) }
    } catch (thrown) {
      throw requestError(method, url.href, thrown instanceof Error ? thrown.message : String(thrown), thrown)
    }
  }
  return {
    async request(request) {
      let fail: (why: PromhiveError) => void = () => {}
      const over = new Promise<never>((_, reject) => (fail = reject))
      over.catch(() => {}) // prevents an unhandled rejection
      const timer = clock.after(request.timeoutMs, () =>
        fail(new PromhiveError('QUERY_TIMEOUT', 'context deadline exceeded')),
      )
      const abort = (): void => fail(new PromhiveError('QUERY_CANCELED', 'context canceled'))
      if (request.signal?.aborted === true) abort()
      request.signal?.addEventListener('abort', abort)
      try {
        return await finish(request, await follow(request, options.followRedirects, (step) => hop(request, step, over)))
      } finally {
        timer.cancel()
        request.signal?.removeEventListener('abort', abort)
      }
    },
    close: async () => void (closed = true),
  }
}

type Plain = { status: number; headers: Record<string, string>; body: Uint8Array }

async function finish(request: HttpRequest, response: Plain): Promise<HttpResponse> {
  const bytesMax = request.bodyBytesMax > 0 ? request.bodyBytesMax : limits.scrapeBodyBytesMax
  const wireBytes = response.body.length
  const body =
    response.headers['content-encoding']?.toLowerCase() === 'gzip' ? await gunzip(response.body) : response.body
  if (body.length > bytesMax)
    throw new PromhiveError('TOO_LARGE', 'body size limit exceeded', { bytesMax, status: response.status })
  const { into } = request
  if (into === undefined) return { status: response.status, headers: response.headers, body, wireBytes }
  into.clear()
  into.append(body, 0, body.length)
  return { status: response.status, headers: response.headers, body: into.view(), wireBytes }
}

/** Passes a body on as it arrives, and returns what the buffer has stored. */
async function flow({ body, stream }: ServedResponse, into: BodyBuffer): Promise<Uint8Array> {
  into.clear()
  if (body !== undefined) into.append(body, 0, body.length)
  for await (const piece of stream!) into.append(piece, 0, piece.length)
  return into.view().slice()
}

/** Uses the decompressor of the web platform, because node: modules are not allowed here. */
async function gunzip(body: Uint8Array): Promise<Uint8Array> {
  const stream = new Blob([new Uint8Array(body)]).stream().pipeThrough(new DecompressionStream('gzip'))
  return new Uint8Array(await new Response(stream).arrayBuffer())
}
