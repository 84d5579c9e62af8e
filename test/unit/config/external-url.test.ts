// Forms of --web.external-url that Prometheus accepts, and the route prefix that it derives from each.
import { hostname } from 'node:os'
import { expect, it } from 'vitest'
import { parseServeFlags } from '../../../src/config/serve-flags.ts'
import { settingsOf } from '../../../src/server/prometheus/settings.ts'

const own = `http://${hostname().toLowerCase()}:9090`
const settings = (url: string) =>
  settingsOf(parseServeFlags([`--web.external-url=${url}`], { program: 'serve', version: '' }))

it.each([
  ['', own, '/'],
  ['prom', `${own}/prom`, '/prom'],
  ['/prom/', `${own}/prom`, '/prom'],
  ['example.test/prom', `${own}/example.test/prom`, '/example.test/prom'],
  ['//example.test/prom', 'http://example.test/prom', '/prom'],
  ['example.test:8080', 'http://example.test:8080', '/'],
  ['https://example.test/prom/', 'https://example.test/prom', '/prom'],
])('%j', (given, externalUrl, routePrefix) => {
  expect(settings(given)).toMatchObject({ externalUrl, routePrefix })
})

it.each(['127.0.0.1:9090', 'http://'])('%j is refused', (given) => {
  expect(() => settings(given)).toThrow('it is not a URL')
})
