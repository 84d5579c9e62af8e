// A small web shop with customers, instrumented with promhive/client. It does real work, so its metrics are measured
// and not made up.
import { pbkdf2 } from 'node:crypto'
import { createServer, type Server, type ServerResponse } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { Registry } from '../../../src/library/client.ts'

const routes = ['/', '/', '/products', '/products', '/products', '/cart', '/checkout', '/missing']

/** One instance of the shop. While `isFailing`, its payment provider times out. */
export class Shop {
  isFailing = false
  readonly #server: Server

  constructor(port: number) {
    const registry = new Registry()
    const requests = registry.counter({
      name: 'http_requests',
      help: 'Requests served, by route and status.',
      labels: ['route', 'code'],
    })
    const duration = registry.histogram({ name: 'http_request_duration_seconds', help: 'Time to serve a request.' })
    const inFlight = registry.gauge({ name: 'http_requests_in_flight', help: 'Requests that are being served.' })
    const orders = registry.counter({ name: 'shop_orders', help: 'Orders that were paid.' })
    const respond = async (url: string, response: ServerResponse) => {
      if (url === '/metrics')
        return response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(await registry.text())
      inFlight.inc()
      const stop = duration.startTimer()
      const code = await this.#serve(url)
      stop()
      inFlight.dec()
      requests.inc({ route: routes.includes(url) ? url : 'other', code })
      if (url === '/checkout' && code === 200) orders.inc()
      return response.writeHead(code).end()
    }
    this.#server = createServer(({ url = '/' }, response) => void respond(url, response)).listen(port, '127.0.0.1')
  }

  async #serve(route: string): Promise<number> {
    if (route === '/missing') return 404
    const databaseMs = (route === '/' ? 4 : 25) * Math.exp(2 * Math.random() * Math.random())
    await Promise.all([promisify(pbkdf2)('session', 'salt', 200, 32, 'sha256'), sleep(databaseMs)])
    if (route !== '/checkout' && route !== '/cart') return 200
    await sleep(this.isFailing ? 1_500 : 120)
    return this.isFailing ? 500 : 200
  }

  close(): void {
    this.#server.close().closeAllConnections()
  }
}

/**
 * Sends requests to the shops until `signal` is aborted. The number of customers drifts between one and six a second.
 */
export async function visit(urls: readonly string[], signal: AbortSignal): Promise<void> {
  const anyOf = (list: readonly string[]): string => list[Math.floor(Math.random() * list.length)]!
  let perSecond = 3
  while (!signal.aborted) {
    perSecond = Math.min(6, Math.max(1, perSecond * (0.985 + 0.03 * Math.random())))
    fetch(anyOf(urls) + anyOf(routes)).then(
      (response) => response.body?.cancel(),
      // The shop is closing
      () => {},
    )
    await sleep((-1000 * Math.log(1 - Math.random())) / perSecond)
  }
}
