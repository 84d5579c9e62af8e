// Several queries in one request: each is served as if it had come alone, and a client cannot make them pile up.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { queryBatchLimits } from '../../../../protocols/http/dashboards/query-batch.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { SharedPages } from '../../../../src/core/base/memory/shared-pages.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { graceMs } from '../../../../src/web/api/edge/response-memory.ts'
import { responseLines } from '../../../../src/web/api/edge/response-lines.ts'
import { startRig } from '../../../support/fake-api-backend.ts'
import { until } from '../../../support/processes.ts'
import { batchResponses, instant, postBatch } from '../../../support/dashboards/query-batches.ts'

describe('the route', () => {
  let rig
  beforeEach(async () => void (rig = await startRig()))
  afterEach(() => rig.api.close(0))
  const asked = () => rig.backend.asked.map((one) => one.with)

  it('gives each query the response that it would get alone', async () => {
    const range = { query: 'up', start: '1', end: '9', step: '2' }
    const queries = [instant('up'), { kind: 'range', parameters: range }, instant('up', { timeout: 'soon' })]
    const alone = []
    for (const { kind, parameters } of queries) {
      const path = kind === 'range' ? 'query_range' : 'query'
      alone.push(await (await fetch(`${rig.url}/api/v1/${path}?${new URLSearchParams(parameters)}`)).json())
    }
    expect(alone.map(({ status }) => status)).toEqual(['success', 'success', 'error'])
    expect(await batchResponses(rig.url, queries)).toEqual(alone)
    expect(await batchResponses(rig.url, [])).toEqual([])
  })

  it('applies the parameters of the URL to the queries that do not set them', async () => {
    await batchResponses(rig.url, [instant('a'), instant('b', { limit: '2' })], { search: '?limit=7' })
    expect(asked().map(({ query, limit }) => `${query} ${limit}`)).toEqual(['a 7', 'b 2'])
  })

  it('sends a compressed result while another query still runs', async () => {
    const slow = Promise.withResolvers()
    vi.spyOn(rig.backend.queries, 'query').mockReturnValueOnce(slow.promise)
    const response = await postBatch(rig.url, [instant('slow'), instant('quick')])
    expect(response.headers.get('content-encoding')).toBe('gzip')
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
    expect(JSON.parse((await reader.read()).value)).toMatchObject({ index: 1, response: { status: 'success' } })

    slow.reject(new PromhiveError('QUERY_TIMEOUT', 'query timed out'))
    expect(JSON.parse((await reader.read()).value)).toMatchObject({ index: 0, response: { errorType: 'timeout' } })
  })

  it('runs six at a time, and cancels them and starts no more when the client leaves', async () => {
    rig.backend.hang = true
    const client = new AbortController()
    const sent = postBatch(rig.url, Array(20).fill(instant('up')), { signal: client.signal }).catch(() => 'aborted')
    await until('six run', () => asked().length >= 6)
    client.abort()
    await until('they are cancelled', () => rig.backend.cancelled === 6)
    await nextTurn()
    expect([await sent, asked().length]).toEqual(['aborted', 6])
  })

  it.each([
    ['no list', {}, 400, 'queries: not a list'],
    ['an unknown kind', [{ kind: 'series', parameters: {} }], 400, 'queries[0].kind: not one of instant, range'],
    ['a number', [instant('up', { limit: 1 })], 400, 'queries[0].parameters.limit: not a string'],
    ['a filter of one query', [instant('up', { extra_label: 'a=b' })], 400, 'only be set for the whole request'],
    ['a tenant of one query', [{ ...instant('up'), headers: { 'x-scope-orgid': 'a' } }], 400, 'whole request'],
    ['too many queries', Array(queryBatchLimits.queriesMax + 1).fill(instant('up')), 413, 'the limit is 500'],
    ['too many bytes', [instant('a'.repeat(queryBatchLimits.bodyBytesMax))], 413, 'it may have 4194304 bytes'],
  ])('refuses %s, and runs nothing', async (_, queries, status, message) => {
    const response = await postBatch(rig.url, queries)
    expect([response.status, (await response.json()).error]).toEqual([status, expect.stringContaining(message)])
    expect(asked()).toEqual([])
  })
})

describe('large responses', () => {
  /** Each handler responds with a page of shared memory, a streamed rest, and a hold. */
  function begin(count) {
    const clock = simulatedClock(0)
    const pages = new SharedPages(1)
    const holds = []
    const handlers = Array.from({ length: count }, (_, i) => async () => {
      const hold = { release: vi.fn(), onPressure: null }
      holds.push(hold)
      const page = pages.take().subarray(0, 2)
      page.set(Buffer.from(`[${i}`))
      return { body: [page], rest: [Buffer.from(',1'), ']'], hold }
    })
    const onClose = vi.fn()
    const releases = () => holds.map(({ release }) => release.mock.calls.length)
    return { clock, pages, holds, releases, onClose, ...responseLines({ handlers, clock, onClose }) }
  }

  it('are whole lines, and free their memory once they are sent', async () => {
    const { rest, releases, pages } = begin(8)
    const lines = Array.from({ length: 8 }, (_, i) => `{"index":${i},"response":[${i},1]}\n`)
    expect(String(Buffer.concat(await Array.fromAsync(rest)))).toBe(lines.join(''))
    expect(releases()).toEqual(Array(8).fill(1))
    expect(pages.take().buffer).toBeInstanceOf(SharedArrayBuffer)
  })

  it('do not pile up behind a client that does not read, and are freed when it leaves', async () => {
    const { rest, hold, releases, onClose } = begin(100)
    await rest.next()
    await nextTurn()
    expect(releases()).toEqual(Array(6).fill(0))
    hold.release()
    expect(releases()).toEqual(Array(6).fill(1))
    expect(onClose).toHaveBeenCalledOnce()
  })

  it('are freed if they arrive after the client has left', async () => {
    const { rest, hold, releases } = begin(2)
    const reading = rest.next()
    hold.release()
    await reading
    await nextTurn()
    expect(releases()).toEqual([1, 1])
  })

  it('count against a reader only from the time at which they were ready', async () => {
    const { rest, hold, holds, clock } = begin(1)
    hold.onPressure = vi.fn()
    await clock.advance(2 * graceMs)
    await rest.next()
    holds[0].onPressure(false)
    await clock.advance(graceMs)
    holds[0].onPressure(true)
    expect(hold.onPressure.mock.calls).toEqual([[true]])
  })
})
