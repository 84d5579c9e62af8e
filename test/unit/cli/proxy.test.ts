import { expect, it } from 'vitest'
import { askForDestinations, destinationsOf } from '../../../src/cli/init/destinations.ts'
import { chooseProxy, proxyAdvice } from '../../../src/cli/init/proxy.ts'

const environment = { http_proxy: 'plain:3128', HTTPS_PROXY: 'http://secure:3128', NO_PROXY: '.lan' }

it.each([
  ['env', 'http://shop.test', 'http://plain:3128/'],
  ['env', 'https://shop.test', 'http://secure:3128/'],
  ['env', 'https://shop.lan', null],
  ['proxy:3128', 'https://shop.lan', 'http://proxy:3128/'],
  ['socks5://proxy:1080', 'https://shop.test', 'socks5://proxy:1080'],
  ['proxy:3128', 'http://localhost:8080', null],
])('--proxy=%s chooses for %s: %s', (text, url, proxy) => {
  expect(chooseProxy(text, '', environment)(url)).toBe(proxy)
})

it.each([
  ['env', '', 'sudo removes them'],
  ['', '', 'must be a URL'],
  ['ftp://ann:hidden@proxy', '', 'must be a URL'],
  ['http://ann:hidden@proxy:port', '', 'must be a URL'],
  ['proxy:3128', 'hidden', 'needs a user'],
])('refuses --proxy=%s with the password %j', (text, password, message) => {
  expect(() => chooseProxy(text, password, {})('https://shop.test')).toThrow(new RegExp(`^(?!.*hidden).*${message}`))
})

it('gives the proxy to each channel except mail', () => {
  const flags = { email: 'a@example.org', pagerduty: 'key', telegram: 'token', 'telegram.chat': '1' }
  const destinations = destinationsOf(flags, { proxy: chooseProxy('env', '', environment) })
  const http = { proxy_url: 'http://secure:3128/' }
  expect(destinations.map(({ options }) => options['http_config'])).toEqual([undefined, http, http])
})

it('asks for a proxy and its password after an attempt that could not connect', async () => {
  const answers = new Map()
  const attempt = async (...lines) => {
    const ask = async (_, otherwise = '') => lines.shift() || otherwise
    const options = { asksHowToConnect: answers.size > 0 }
    return (await askForDestinations({ ask, askSecret: ask }, answers, options))[0].options['http_config']
  }
  const http = { proxy_url: 'http://ann:a%40b@proxy:3128/' }
  expect(await attempt('slack', 'https://slack.test/')).toBeUndefined()
  expect(await attempt('', '', 'ann@proxy:3128', 'a@b')).toEqual(http)
  expect(await attempt()).toEqual(http)
  expect(await attempt('', '', '-')).toBeUndefined()
})

it.each([
  ['connect: connection refused', environment, /--proxy=env/],
  ['i/o timeout', {}, /--proxy=URL/],
  ['connect: connection refused', {}, /^$/],
  ['unexpected status code 404', environment, /^$/],
  ['proxyconnect tcp: i/o timeout', environment, /^$/],
])('advises after "%s" with %j', (error, variables, advice) => {
  expect(proxyAdvice('https://shop.test', error, variables) ?? '').toMatch(advice)
})
