import { expect, it } from 'vitest'
import { hostHeader, nameToResolve, parseHttpUrl } from '../../../../src/core/ports/http-url.ts'

it.each([
  ['http://010.0.0.1:9100/m?a=b', '010.0.0.1'],
  ['http://4711/', '4711'],
  ['http://012345678901:9090/', '012345678901'],
  ['http://u:p@0x7f.1/', '0x7f.1'],
  ['https://node.1:9093/x', 'node.1'],
  ['http://1.2.3.4.:9/', '1.2.3.4.'],
  ['http://256.1.1.1/', '256.1.1.1'],
  ['http://[fe80::1%eth0]:9100/', '[fe80::1%eth0]'],
  ['http://1.2.3.4:9/', '1.2.3.4'],
  ['http://[::1]:1/', '[::1]'],
  ['http://a_b.example:1/', 'a_b.example'],
])('%s names the host that is written', (text, hostname) => {
  const url = parseHttpUrl(text)!
  expect([url.hostname, url.href]).toEqual([hostname, text])
})

it.each([
  'http:///x',
  'http:/x',
  'http://a b/',
  'http://a\\b/',
  'http://a\tb/',
  'http://１２７.1/',
  'http://[::1%]/',
  'x',
])('%s is no URL', (text) => {
  expect(parseHttpUrl(text)).toBeNull()
})

it('redirects lead on from such a host and to it', () => {
  const base = parseHttpUrl('http://node.1:90/a/b')!
  expect(
    ['c', '/d', '//4711/x', 'https://010.1/', '?q', 'http://x/'].map((to) => parseHttpUrl(to, base)!.href),
  ).toEqual([
    'http://node.1:90/a/c',
    'http://node.1:90/d',
    'http://4711/x',
    'https://010.1/',
    'http://node.1:90/a/b?q',
    'http://x/',
  ])
})

it('what is added later is there', () => {
  const url = parseHttpUrl('http://4711/x')!
  url.searchParams.set('a', 'b')
  expect(url.href).toBe('http://4711/x?a=b')
})

it('a zone stays on this machine', () => {
  expect(hostHeader(parseHttpUrl('http://[fe80::1%25eth0]:9100/')!)).toBe('[fe80::1]:9100')
})

it('names that the resolver would take for addresses get a dot', () => {
  expect(['4711', '0x7f.1', '010.0.0.1', '127.0.0.1', 'node.1', 'a'].map(nameToResolve)).toEqual([
    '4711.',
    '0x7f.1.',
    '010.0.0.1.',
    '127.0.0.1',
    'node.1',
    'a',
  ])
})
