// A virtual network of hosts that answer requests. Delays, broken connections and partitions are drawn from a seed.
// Time comes from the injected clock. With a simulated clock, the test has to advance it.
import { messageOf, PromhiveError } from '../../base/errors.ts'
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
  setPartitioned(from: string, to: string, isCut: boolean): void
}

/** @param aborted rejects when the request times out or is cancelled. */
type Deliver = (
  served: ServedRequest,
  over: Promise<never>,
  beforeSend: HttpRequest['beforeSend'],
) => Promise<ServedResponse>

/** Time after which TCP sends lost data again. */
const resendMs = 250
const userAgent = 'simulated'

export function simulatedNetwork(clock: Clock, rng: Rng): SimulatedNetwork {
  const hosts = new Map<string, HostHandler>()
  /** The directions that are cut, as `from to`, each with the callbacks of the requests that wait for it. */
  const partitions = new Map<string, (() => void)[]>()
  const faults: NetworkFaults = { refused: 0, resetBeforeHandler: 0, lostAnswer: 0, latencyMs: [0, 0] }
  const latencyMs = (): number => {
    const [minMs, maxMs] = faults.latencyMs
    return minMs + rng.next() * (maxMs - minMs)
  }

  /**
   * Waits while the direction is partitioned, and for TCP's retransmission after it is restored. Rejects if the caller
   * gives up.
   */
  const waitUntilConnected = async (direction: string, aborted: Promise<never>): Promise<void> => {
    for (let waiting = partitions.get(direction); waiting !== undefined; waiting = partitions.get(direction)) {
      const restored = new Promise<void>((resolve) => waiting!.push(resolve))
      await Promise.race([restored, aborted])
      await clock.sleep(resendMs)
    }
  }

  const deliver: Deliver = async (served, aborted, beforeSend) => {
    const to = served.url.host
    // `beforeSend` runs once a connection is established, which needs both directions
    if (beforeSend !== undefined && hosts.has(to)) {
      await waitUntilConnected(`${served.from} ${to}`, aborted)
      await waitUntilConnected(`${to} ${served.from}`, aborted)
      await Promise.race([beforeSend(), aborted])
    }

    await clock.sleep(latencyMs())
    await waitUntilConnected(`${served.from} ${to}`, aborted)
    const handler = hosts.get(to)
    if (handler === undefined || rng.chance(faults.refused))
      throw asUnsent(new PromhiveError('UNAVAILABLE', `dial tcp ${to}: connect: connection refused`))
    if (rng.chance(faults.resetBeforeHandler)) throw new Error('read: connection reset by peer')
    const response = await handler(served)

    await clock.sleep(latencyMs())
    await waitUntilConnected(`${to} ${served.from}`, aborted)
    if (rng.chance(faults.lostAnswer)) throw new Error('EOF')
    return response
  }

  return {
    faults,
    serve(host, handler) {
      hosts.set(host, handler)
      return () => {
        if (hosts.get(host) === handler) hosts.delete(host)
      }
    },
    http: (from) => ({ client: (options) => simulatedClient(options, clock, from, deliver) }),
    setPartitioned(from, to, isCut) {
      const direction = `${from} ${to}`
      const waiting = partitions.get(direction) ?? []
      if (isCut) {
        partitions.set(direction, waiting)
        return
      }
      partitions.delete(direction)
      for (const resume of waiting) resume()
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
  let isClosed = false
  const sendHop = async (request: HttpRequest, hop: Hop, aborted: Promise<never>): Promise<RawResponse> => {
    const { method, url, body } = hop
    try {
      if (isClosed) throw new PromhiveError('UNAVAILABLE', 'http: client closed')
      options.checkUrl?.(url)
      const headers = joinHeaders(requestHeaders(request, hop, options, userAgent, noFiles).list)
      const delivery = deliver({ method, url, headers, body, from }, aborted, request.beforeSend)
      const response = await Promise.race([delivery, aborted])

      const responseHeaders: Record<string, string> = {}
      for (const name in response.headers) {
        const [firstValue] = [response.headers[name]!].flat()
        responseHeaders[name.toLowerCase()] = firstValue!
      }
      const received =
        response.stream === undefined
          ? response.body
          : await Promise.race([receiveStream(response, request.into ?? new BodyBuffer()), aborted])
      return { status: response.status, headers: responseHeaders, body: received ?? new Uint8Array(0) }
    } catch (thrown) {
      throw requestError(method, url.href, messageOf(thrown), thrown)
    }
  }

  return {
    async request(request) {
      const { promise: aborted, reject: abortWith } = Promise.withResolvers<never>()
      aborted.catch(() => {}) // prevents an unhandled rejection
      const timer = clock.after(request.timeoutMs, () =>
        abortWith(new PromhiveError('QUERY_TIMEOUT', 'context deadline exceeded')),
      )
      const onCancel = (): void => abortWith(new PromhiveError('QUERY_CANCELED', 'context canceled'))
      if (request.signal?.aborted === true) onCancel()
      request.signal?.addEventListener('abort', onCancel)

      try {
        const response = await follow(request, options.followRedirects, (hop) => sendHop(request, hop, aborted))
        return await decodeResponse(request, response)
      } finally {
        timer.cancel()
        request.signal?.removeEventListener('abort', onCancel)
      }
    },
    async close() {
      isClosed = true
    },
  }
}

/** @param namesAndValues alternately. The values of a repeated header are joined. */
function joinHeaders(namesAndValues: readonly string[]): Record<string, string> {
  const headers: Record<string, string> = {}
  for (let i = 0; i < namesAndValues.length; i += 2) {
    const name = namesAndValues[i]!.toLowerCase()
    const value = namesAndValues[i + 1]!
    headers[name] = headers[name] === undefined ? value : `${headers[name]}, ${value}`
  }
  return headers
}

/** A response whose body may still be compressed. */
type RawResponse = { status: number; headers: Record<string, string>; body: Uint8Array }

/** Decompresses the body, checks its size, and copies it into the request's buffer if there is one. */
async function decodeResponse(request: HttpRequest, response: RawResponse): Promise<HttpResponse> {
  const bytesMax = request.bodyBytesMax > 0 ? request.bodyBytesMax : limits.scrapeBodyBytesMax
  const wireBytes = response.body.length
  const isGzip = response.headers['content-encoding']?.toLowerCase() === 'gzip'
  const body = isGzip ? await gunzip(response.body) : response.body
  if (body.length > bytesMax)
    throw new PromhiveError('TOO_LARGE', 'body size limit exceeded', { bytesMax, status: response.status })

  const { into } = request
  if (into === undefined) return { status: response.status, headers: response.headers, body, wireBytes }
  into.clear()
  into.append(body, 0, body.length)
  return { status: response.status, headers: response.headers, body: into.view(), wireBytes }
}

/** Passes a body on as it arrives, and returns what the buffer has stored. */
async function receiveStream({ body, stream }: ServedResponse, into: BodyBuffer): Promise<Uint8Array> {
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
