// The scrape targets of `promhive chaos`. One HTTP server stands for all hosts, and the query parameter `host`
// distinguishes them. Each host can be made to fail.
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'

export const hostNames = ['h0', 'h1', 'h2', 'h3', 'h4', 'h5', 'h6', 'h7'] as const

/** Path on the same server that lists the hosts, for `http_sd_configs`. */
export const discoveryPath = '/discovery'

export class Hosts {
  /** The hosts that fail their scrapes. Scenarios add and remove names. */
  readonly down = new Set<string>()
  readonly #server: Server

  private constructor() {
    this.#server = createServer((request, response) => {
      const { pathname, searchParams } = new URL(request.url!, 'http://hosts')
      const host = searchParams.get('host') ?? ''
      if (pathname === discoveryPath)
        response.setHeader('Content-Type', 'application/json').end(JSON.stringify([{ targets: hostNames }]))
      else if (this.down.has(host)) response.writeHead(503).end()
      else response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(`load 1\n`)
    })
  }

  static async start(): Promise<Hosts> {
    const hosts = new Hosts()
    await new Promise<void>((resolve, reject) => hosts.#server.once('error', reject).listen(0, '127.0.0.1', resolve))
    return hosts
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise((resolve) => this.#server.close(resolve))
  }
}
