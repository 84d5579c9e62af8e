// Which requests may change something, by the headers that browsers and reverse proxies send.
import { expect, it } from 'vitest'
import { CrossOriginPolicy } from '../../../../src/web/api/edge/cross-origin.ts'

const policy = new CrossOriginPolicy({ corsOrigin: 'http://friend\\.test', externalUrl: 'http://public.test/prom' })
const host = 'promhive.test:9090'
const upstream = '127.0.0.1:9090'

it.each<[string, Record<string, string>, boolean]>([
  ['a program', { host }, true],
  ['a page of the server', { host, origin: `http://${host}` }, true],
  ['a page of the server, over HTTP/2', { ':authority': host, origin: `https://${host}` }, true],
  ['a page at an IPv6 address', { host: '[::1]:9090', origin: 'http://[::1]:9090' }, true],
  ['a host in upper case with the default port', { host: 'Promhive.test:80', origin: 'http://promhive.test' }, true],
  ['another host', { host, origin: 'http://other.test:9090' }, false],
  ['another port', { host, origin: 'http://promhive.test:3000' }, false],
  ['a subdomain', { host, origin: `http://wiki.${host}` }, false],
  ['a sandboxed frame', { host, origin: 'null' }, false],
  ['a file, without Host', { origin: 'file://' }, false],
  ['a trusted origin', { host, origin: 'http://friend.test', 'sec-fetch-site': 'cross-site' }, true],
  ['an origin that begins like a trusted one', { host, origin: 'http://friend.test.other.test' }, false],
  ['the same site', { host, origin: 'https://promhive.test:3000', 'sec-fetch-site': 'same-site' }, false],
  ['the same host with another scheme', { host, origin: `http://${host}`, 'sec-fetch-site': 'cross-site' }, false],
  ['a proxy for HTTPS', { host: upstream, origin: 'https://proxy.test', 'sec-fetch-site': 'same-origin' }, true],
  ['a proxy at the external URL', { host: upstream, origin: 'http://public.test' }, true],
  [
    'proxies with X-Forwarded-Host',
    { host: upstream, origin: 'http://proxy.test', 'x-forwarded-host': 'proxy.test, inner.test' },
    true,
  ],
  [
    'a proxy with Forwarded',
    { host: upstream, origin: 'http://proxy.test:81', forwarded: 'for=127.0.0.1;host="proxy.test:81"' },
    true,
  ],
  [
    'another host through a proxy',
    { host: upstream, origin: 'http://other.test', 'x-forwarded-host': 'proxy.test' },
    false,
  ],
  [
    'the web application through any proxy',
    { host: upstream, origin: 'http://proxy.test', 'x-promhive-page': '1' },
    true,
  ],
])('%s', (_, headers, allowed) => {
  expect(policy.allowsChange(headers)).toBe(allowed)
})

it.each([
  { name: 'refused with the default pattern', corsOrigin: '.*', corsWrites: false, allowed: false },
  { name: 'allowed by an explicit pattern', corsOrigin: '.+', corsWrites: false, allowed: true },
  { name: 'allowed by corsWrites', corsOrigin: '.*', corsWrites: true, allowed: true },
  { name: 'refused with an empty pattern', corsOrigin: '', corsWrites: true, allowed: false },
])('changes from another origin are $name', ({ corsOrigin, corsWrites, allowed }) => {
  expect(
    new CrossOriginPolicy({ corsOrigin, corsWrites, externalUrl: '' }).allowsChange({
      host,
      origin: 'http://other.test',
    }),
  ).toBe(allowed)
})
