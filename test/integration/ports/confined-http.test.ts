// The real HTTP client of saved receivers, between an allowed and a forbidden server on loopback.
import { expect, it, onTestFinished } from 'vitest'
import { confinedPorts } from '../../../src/alerting/alertmanager/receivers/confined-ports.ts'
import { Destinations } from '../../../src/alerting/alertmanager/receivers/destinations.ts'
import { cloudHttpClientOptions, defaultHttpClientOptions } from '../../../src/core/model/http-options.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import { Exporter } from '../../support/exporter.ts'

it('checks requests, redirects, proxies and requests for tokens', async () => {
  const reached = []
  const forbidden = await Exporter.start(({ url }, response) => (reached.push(url), response.end()))
  const allowed = await Exporter.start(({ url }, response) =>
    response.writeHead(url.endsWith('/moved') ? 307 : 200, { Location: bad }).end(),
  )
  onTestFinished(() => Promise.all([allowed.stop(), forbidden.stop()]))
  const good = `http://${allowed.address}`
  const bad = `http://${forbidden.address}`
  const { http } = confinedPorts({ http: nodeHttp({ environment: {}, userAgent: 'test' }) }, new Destinations([good]))
  const post = (url, options) => {
    const client = http.client({ ...defaultHttpClientOptions, ...options })
    return client
      .request({ method: 'POST', url, timeoutMs: 30_000, bodyBytesMax: 0 })
      .finally(() => void client.close())
  }
  const oauth2 = (options) => ({
    oauth2: { clientId: 'a', clientSecret: 'b', clientSecretFile: '', scopes: [], endpointParams: {}, ...options },
  })
  expect([(await post(good)).status, (await post(good, { proxyUrl: good })).status]).toEqual([200, 200])
  for (const [url, options] of [
    [bad],
    [`${good}/moved`],
    [good, { proxyUrl: bad }],
    [bad, { proxyUrl: good }],
    [good, oauth2({ tokenUrl: bad })],
    [good, oauth2({ tokenUrl: `${good}/moved` })],
    [good, oauth2({ tokenUrl: good, proxyUrl: bad })],
  ])
    await expect(post(url, options)).rejects.toThrow(`the destination ${bad} is not allowed`)
  expect(reached).toEqual([])
})

it("does not give saved receivers the proxy of the server's environment", () => {
  const opened = []
  const { http } = confinedPorts({ http: { client: (options) => opened.push(options) } }, new Destinations([]))
  http.client(cloudHttpClientOptions)
  expect(opened).toMatchObject([{ proxyFromEnvironment: false }])
})
