// What clients and listeners make of their connections, as `net_conntrack_*` tells it.
import { createServer, type AddressInfo } from 'node:net'
import { expect, it } from 'vitest'
import { Connections } from '../../../src/web/api/edge/connections.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { defaultHttpClientOptions } from '../../../src/core/model/http-options.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import { dialMetrics, listenerMetrics } from '../../../src/server/connection-metrics.ts'

it('counts connections by the name of their client, and those that fail by reason', async () => {
  const registry = new MetricsRegistry()
  const server = createServer((socket) => {
    socket.on('error', () => {})
    socket.on('data', () => socket.write('HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n'))
  })
  new Connections(0, silentLogger, listenerMetrics(registry)).watch(server as never)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const lookup = (host: string) =>
    Promise.reject(
      Object.assign(new Error('no such host'), { syscall: 'getaddrinfo', code: 'ENOTFOUND', hostname: host }),
    )
  const http = nodeHttp({ environment: {}, userAgent: 'test', lookup, countsOf: dialMetrics(registry) })
  const ask = (client: ReturnType<typeof http.client>, url: string) =>
    client.request({ method: 'GET', url, timeoutMs: 10_000, bodyBytesMax: 0 }).catch(() => null)
  const client = http.client(defaultHttpClientOptions, 'node')
  for (let i = 0; i < 3; i++) expect(await ask(client, `http://127.0.0.1:${port}/`)).toMatchObject({ status: 200 })
  expect(await ask(client, 'http://nowhere.example/')).toBe(null)
  await client.close()
  await new Promise<unknown>((resolve) => server.close(resolve))
  const other = http.client(defaultHttpClientOptions)
  expect(await ask(other, `http://127.0.0.1:${port}/`)).toBe(null)
  await other.close()

  const rows: string[] = []
  for (const { name, samples } of await registry.gather())
    for (const { labels, value } of samples) {
      const [, who, , reason = ''] = labels
      if (value !== 0) rows.push(`${name.replace(/net_conntrack_(\w+)_total/, '$1')} ${who} ${reason} ${value}`)
      else expect(['node', 'default']).toContain(who)
    }
  expect(rows.sort()).toEqual([
    'dialer_conn_attempted default  1',
    'dialer_conn_attempted node  2',
    'dialer_conn_closed node  1',
    'dialer_conn_established node  1',
    'dialer_conn_failed default refused 1',
    'dialer_conn_failed default unknown 1',
    'dialer_conn_failed node resolution 1',
    'listener_conn_accepted http  1',
    'listener_conn_closed http  1',
  ])
})
