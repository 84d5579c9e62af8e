import { expect, it } from 'vitest'
import { targetHint } from '../../../../src/web/ui/pages/targets/target-hint.ts'

const html =
  'received unsupported Content-Type "text/html; charset=utf-8" and no fallback_scrape_protocol specified for target'
const refused = 'dial tcp: connect: connection refused'

it.each([
  ['https://shop.example/metrics', html, 'promhive add https://shop.example/'],
  ['http://[::1]:8080/metrics', html, "promhive add 'http://[::1]:8080/'"],
  ['http://db-1/metrics', refused, 'promhive add db-1'],
  ['http://db-1/metrics', 'server returned HTTP status 404 Not Found', 'promhive add http://db-1/'],
  ['http://db-1:80/metrics', refused, undefined],
  ['http://db-1/metrics', '', undefined],
  ['http://db-1/metrics', 'sample limit exceeded', undefined],
  ['http://a;b/metrics', refused, undefined],
])('%s with the error %j suggests %s', (url, error, command) => expect(targetHint(url, error)?.command).toBe(command))
