// Carries the requests of one probe of a page, including its redirects. Each request gets a new connection, and no
// body is stored.
import { isRedirect } from '../../http-request.ts'
import type { PageRequest, PageResponse } from '../../prober.ts'
import type { ResponseHead } from '../../body-buffer.ts'
import type { Route } from '../http/connect.ts'
import type { Deadline, RawResponse, WireRequest } from '../http/exchange.ts'
import type { Transport } from '../http/http.ts'
import { ConnectionPool } from '../http/pool.ts'
import { Cookies } from './cookies.ts'
import { PageBody } from './page-body.ts'
import type { ProbeTrace } from './trace.ts'

const noBody = new Uint8Array(0)

export class PageVisit implements Transport {
  redirects = 0
  readonly #request: PageRequest
  readonly #trace: ProbeTrace
  readonly #cookies = new Cookies()
  #latest: Readonly<{ url: URL; head: ResponseHead; body: PageBody }> | null = null

  constructor(request: PageRequest, trace: ProbeTrace) {
    this.#request = request
    this.#trace = trace
  }

  get response(): PageResponse | null {
    if (this.#latest === null) return null
    const { url, head, body } = this.#latest
    const { status, httpVersion, headers } = head
    const isSecure = url.protocol === 'https:'
    return { url: url.href, status, httpVersion, headers, isSecure, bodyBytes: body.readBytes }
  }

  headersFor(url: URL): string[] {
    const cookie = this.#cookies.headerFor(url)
    const accept = this.#request.headers?.['accept'] === undefined ? ['accept', '*/*'] : []
    return [...accept, 'connection', 'close', ...(cookie === '' ? [] : ['cookie', cookie])]
  }

  async send(url: URL, route: Route, wire: WireRequest, deadline: Deadline): Promise<RawResponse> {
    const trace = this.#trace
    const { followsRedirects, bodyBytesMax, readBody } = this.#request
    if (this.#latest !== null) this.redirects++
    this.#latest = null

    const pool = new ConnectionPool(trace.dial)
    pool.onConnected = (socket) => {
      trace.noteReady(socket, route.layers?.tls ?? null)
      trace.begin('processing')
    }

    const body = new PageBody()
    body.onHead = (head) => {
      trace.begin('transfer')
      this.#latest = { url, head, body }
      this.#cookies.add(url, head.valuesOf('set-cookie'))
      const isFollowed = followsRedirects && isRedirect(head.status) && head.headers['location'] !== undefined
      if (isFollowed) body.open(head.headers, 0, null)
      else body.open(head.headers, bodyBytesMax, readBody)
    }

    try {
      const once = { repeatable: false, beforeSend: undefined }
      await pool.exchange(route, wire, Infinity, body, deadline, once).catch((thrown: unknown) => {
        // A body ends its exchange with an error once it wants no more bytes
        if (!body.hasStopped) throw thrown
      })
      await deadline.within(body.end())
    } finally {
      body.close()
      void pool.close()
      trace.closeConnections()
    }

    const { status, headers } = this.#latest!.head
    return { status, headers: { ...headers }, body: noBody }
  }
}
