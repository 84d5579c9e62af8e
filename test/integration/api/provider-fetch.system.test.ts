import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
import { httpClientConfig, isDefaultHttpClient } from '../../../src/core/schema/http-client.ts'
import { providerFetch } from '../../../src/web/login/provider-fetch.ts'

it("a provider without HTTP settings obeys Node's --use-env-proxy, also with only HTTP_PROXY", async () => {
  const tunnels: unknown[] = []
  const proxy = createServer((request, response) => response.end(request.url))
  proxy.on('connect', (request, socket) => {
    tunnels.push(request.url)
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n')
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    proxy.close()
    vi.unstubAllEnvs()
  })
  for (const name of ['http_proxy', 'https_proxy', 'HTTPS_PROXY', 'no_proxy', 'NO_PROXY']) vi.stubEnv(name, undefined)
  vi.stubEnv('HTTP_PROXY', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`)
  vi.stubEnv('NODE_USE_ENV_PROXY', '1')

  const section = { ...httpClientConfig.zero(), enable_http2: true, follow_redirects: true }
  expect(isDefaultHttpClient(section)).toBe(true)
  const request = providerFetch({ ...section, follow_redirects: false })
  expect(await (await request('http://provider.invalid/keys')).text()).toBe('http://provider.invalid/keys')
  await expect(request('https://provider.invalid/keys')).rejects.toThrow('Forbidden')
  expect(tunnels).toEqual(['provider.invalid:443'])
})
