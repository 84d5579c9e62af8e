import type { Cancellation } from '../base/cancel.ts'
import type { Span } from '../base/span.ts'
import type { HttpClientOptions } from '../model/http-options.ts'
import type { BodyBuffer } from './body-buffer.ts'

/** HTTP requests to other programs. Adapters: node/http/http.ts (sockets), simulated/http.ts (virtual network). */
export interface Http {
  /**
   * A client with certain options. Its requests share connections, which are kept open. Credential files are read when
   * they are used.
   * @param name label for counting its connections. Default: `default`.
   */
  client(options: HttpClientOptions, name?: string): HttpClient
}

/** The same port, with another default name for clients. */
export function namedHttp(http: Http, name: string): Http {
  return { client: (options, clientName) => http.client(options, clientName ?? name) }
}

export interface HttpClient {
  /**
   * Sends a request, follows redirects if the options allow it, and decompresses the body.
   * Throws PromhiveError UNAVAILABLE (no connection, a reset, or a redirect that turns the request into a GET),
   * QUERY_TIMEOUT (after timeoutMs), TOO_LARGE (body larger than bodyBytesMax), CONFIG_INVALID (unreadable credential
   * file).
   * If a response had begun, `detail.status` is its status.
   */
  request(request: HttpRequest): Promise<HttpResponse>
  close(): Promise<void>
}

export type HttpRequest = Readonly<{
  method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  url: string
  headers?: Readonly<Record<string, string>>
  body?: Uint8Array
  timeoutMs: number
  /** Limit after decompression; 0 = only the limit of the adapter. */
  bodyBytesMax: number
  /** False: sends no Accept-Encoding: gzip. Default true. */
  compression?: boolean
  signal?: Cancellation | undefined
  /**
   * Whether the request may be sent twice. This is always so for GET.
   * If a kept connection turns out to be closed, such a request is sent again at once.
   */
  repeatable?: boolean
  /** Whether only the request's arrival matters. A redirect may then drop its content, unless it leads to a login. */
  isHeartbeat?: boolean
  /**
   * Stricter than Go after a redirect: `headers` go only to the origin of `url`, or to its upgrade to HTTPS, and the
   * secrets and files of `http_headers` only where a password would go.
   */
  confinesHeaders?: boolean
  /**
   * Memory for the body. `response.body` is then a view of it, which is valid until the buffer is used again or freed.
   * Must not be used before the response is there.
   * A `BodyStream` stores nothing, and gets the bytes as they arrive; do not request compression with it.
   */
  into?: BodyBuffer
  /**
   * If given, the request gets a new connection, and this is awaited once that is established. If it rejects, nothing
   * is sent, and the request fails.
   */
  beforeSend?: (() => Promise<void>) | undefined
  /** The span of which the request is a part; null: the request is not traced. Default: may begin a trace. */
  within?: Span | null | undefined
  /** Connects to this Unix socket instead of the host in the URL. */
  unixSocket?: string | undefined
  /** Uses no proxy, whatever the client's options say: a metadata service would answer about the proxy's machine. */
  isDirect?: boolean
}>

export type HttpResponse = Readonly<{
  status: number
  /** Names in lower case. If a header is repeated, the first value, as in Go's `Header.Get`. */
  headers: Readonly<Record<string, string>>
  body: Uint8Array
  /** Number of bytes of the body before decompression. */
  wireBytes: number
}>
