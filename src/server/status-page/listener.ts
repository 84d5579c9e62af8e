// Serves the status page at an address of its own. It has the files in memory, and shares no code with the server's
// routes, so no request can reach anything else.
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { gzipSync } from 'node:zlib'
import { pageFile } from '../../analysis/status-page/files/names.ts'
import { cacheControl, type PageFile } from '../../analysis/status-page/files/page-files.ts'
import type { Destination } from '../../analysis/status-page/publishing/destination.ts'
import type { Ownership } from '../../analysis/status-page/publishing/ownership.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { parseAddress } from '../../core/model/net/address.ts'
import { listenTcp } from '../../core/ports/node/net/listen.ts'

type ServedFile = Readonly<{ contentType: string; etag: string; plain: Buffer; gzipped: Buffer }>

/** A crowd of visitors must not take the descriptors that the monitoring needs. */
const connectionsMax = 512
const requestMsMax = 10_000

export class PageListener implements Destination {
  readonly #address: string
  readonly #ownership: Ownership
  readonly #server = createServer(
    { requestTimeout: requestMsMax, connectionsCheckingInterval: requestMsMax, keepAliveTimeout: 1_000 },
    (request, response) => this.#respond(request, response),
  )
  #filesByPath = new Map<string, ServedFile>()

  constructor(address: string, ownership: Ownership) {
    this.#address = address
    this.#ownership = ownership
    this.#server.maxConnections = connectionsMax
    this.#server.timeout = requestMsMax
    // A failure to accept one connection must not end the process. `listenTcp` reports the failures to listen
    this.#server.on('error', () => {})
  }

  async claim(): Promise<void> {
    if (this.#server.listening) return
    try {
      await listenTcp(this.#server, parseAddress(this.#address)!)
    } catch (thrown) {
      const reasons: Readonly<Record<string, string>> = {
        EADDRINUSE: 'the port is in use',
        EACCES: 'the server may not use that port. Choose one above 1023',
        EADDRNOTAVAIL: 'this machine does not have that address',
      }
      const { code = '' } = thrown as NodeJS.ErrnoException
      // A restored copy beside its original must not get the port when the original restarts
      if (code === 'EADDRINUSE' && this.#ownership.marks.length === 0) this.#ownership.setYielded(true)
      throw this.#refusal(reasons[code] ?? messageOf(thrown), thrown)
    }
    this.#ownership.take()
  }

  async publish(files: readonly PageFile[]): Promise<void> {
    const served = ({ contentType, text }: PageFile): ServedFile => {
      const plain = Buffer.from(text)
      return { contentType, etag: `W/"${sha256Hex(plain).slice(0, 20)}"`, plain, gzipped: gzipSync(plain) }
    }
    this.#filesByPath = new Map(files.map((file) => [`/${file.name}`, served(file)]))
    const { hasYielded, marks, command } = this.#ownership
    if (hasYielded && marks.length === 0)
      throw this.#refusal(`another server had the port. If this one replaces it, run \`${command}\``)
    await this.claim()
  }

  withdraw(): Promise<void> {
    return this.close()
  }

  async close(): Promise<void> {
    if (!this.#server.listening) return
    const closed = new Promise((resolve) => this.#server.close(resolve))
    this.#server.closeAllConnections()
    await closed
  }

  #refusal(why: string, cause?: unknown): PromhiveError {
    return new PromhiveError('BAD_REQUEST', `cannot listen on ${this.#address}: ${why}`, {}, cause)
  }

  #respond({ method, url = '', headers }: IncomingMessage, response: ServerResponse): void {
    const refuse = (status: number, text: string): void =>
      void response.writeHead(status, { 'content-type': 'text/plain', allow: 'GET, HEAD' }).end(`${text}\n`)
    if (method !== 'GET' && method !== 'HEAD') return refuse(405, 'Method not allowed')

    const [path] = url.split('?')
    const file = this.#filesByPath.get(path === '/' ? `/${pageFile}` : path!)
    if (file === undefined) return refuse(404, 'Not found')

    const common = { etag: file.etag, 'cache-control': cacheControl, vary: 'accept-encoding' }
    if (headers['if-none-match'] === file.etag) return void response.writeHead(304, common).end()

    const isGzipped = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/.test(headers['accept-encoding'] ?? '')
    const body = isGzipped ? file.gzipped : file.plain
    response.writeHead(200, {
      ...common,
      'content-type': file.contentType,
      'content-length': body.length,
      'x-content-type-options': 'nosniff',
      ...(isGzipped && { 'content-encoding': 'gzip' }),
    })
    response.end(body)
  }
}
