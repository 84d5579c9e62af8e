// How a page sends its queries, against a server whose lines the test writes.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { batchedQuery } from '../../../../src/web/ui/server/query-batches.ts'
import { until } from '../../../support/processes.ts'
import { instant } from '../../../support/dashboards/query-batches.ts'

let server, requests, controllers

beforeEach(async () => {
  requests = []
  controllers = new Map()
  server = createServer((request, response) => {
    void json(request).then(({ queries }) =>
      requests.push({ names: queries.map(({ parameters }) => parameters.query[0]).join(''), response }),
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  // A page's addresses are relative
  const { fetch } = globalThis
  vi.stubGlobal('fetch', (url, init) => fetch(`http://127.0.0.1:${server.address().port}/${url}`, init))
})
afterEach(async () => {
  for (const controller of controllers.values()) controller.abort()
  vi.unstubAllGlobals()
  server.closeAllConnections()
  await once(server.close(), 'close')
})

/** Resolves with the data, or with the kind of the failure. */
function ask(query) {
  controllers.set(query, new AbortController())
  return batchedQuery(instant(query), controllers.get(query).signal).then(
    ({ data }) => data,
    (thrown) => thrown.kind ?? thrown.name,
  )
}
const line = (index, data) => `${JSON.stringify({ index, response: { status: 'success', data } })}\n`
async function received(count) {
  await until(`${count} requests have arrived`, () => requests.length >= count)
  return requests.map(({ names }) => names).sort()
}

it('sends queries together, and settles each with its own line', async () => {
  const [a, b, c] = ['a', 'b', 'c'].map(ask)
  expect(await received(1)).toEqual(['abc'])
  const { response } = requests[0]
  // The first part ends within a character
  const bytes = Buffer.from(line(1, 'B') + line(0, '€'))
  response.write(bytes.subarray(0, -5))
  expect(await b).toBe('B')
  response.write(bytes.subarray(-5))
  expect(await a).toBe('€')
  response.end('{"index":2,"response":{"status":"error","errorType":"timeout","error":"late"}}\n')
  expect(await c).toBe('timeout')
})

it.each(['end', 'destroy'])('takes a response that stops early, by %s, for a passing failure', async (how) => {
  const [a, b] = ['a', 'b'].map(ask)
  await received(1)
  requests[0].response.write(line(0, 'A') + line(1, 'B').slice(0, 20))
  expect(await a).toBe('A')
  requests[0].response[how]()
  expect(await b).toBe('unreachable')
})

it('gives the refusal of a request to all its queries', async () => {
  const results = ['a', 'b'].map(ask)
  await received(1)
  requests[0].response.writeHead(403).end('{"status":"error","errorType":"forbidden","error":"no"}')
  expect(await Promise.all(results)).toEqual(['forbidden', 'forbidden'])
})

it('stops a cancelled query on the server, and sends the unanswered others again, each alone', async () => {
  const [a, b, c] = ['a', 'b', 'c', 'd'].map(ask)
  await received(1)
  requests[0].response.write(line(0, 'A'))
  await a
  controllers.get('a').abort()
  controllers.get('b').abort()
  await once(requests[0].response, 'close')
  expect([await b, await received(3)]).toEqual(['AbortError', ['abcd', 'c', 'd']])

  controllers.get('d').abort()
  requests.find(({ names }) => names === 'c').response.end(line(0, 'C'))
  expect([await c, requests.length]).toEqual(['C', 3])
})

it('holds further queries back while six have no result', async () => {
  const [a] = ['a', 'b', 'c', 'd', 'e', 'f'].map(ask)
  await received(1)
  for (const query of 'gh') await Promise.race([ask(query), new Promise(setImmediate)])
  requests[0].response.write(line(0, 'A'))
  await a
  expect(await received(2)).toEqual(['abcdef', 'gh'])
})

it('divides long queries among requests that proxies accept', async () => {
  for (const name of 'abc') void ask(name.repeat(100_000))
  expect(await received(2)).toEqual(['ab', 'c'])
})
