// How long a query waits for another node's unfinished appends. Too short a wait can fire a false alert, and too long
// a wait delays real ones.
import { describe, expect, it } from 'vitest'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { AppendReports } from '../../../src/replication/reading/append-reports.ts'

/** A peer that responds after `natsMs` and `httpMs`. Its report is the name of the route that was used. */
async function start(given) {
  const peer = { number: 2, natsMs: 10, httpMs: 20, isAlive: true, ...given }
  const clock = simulatedClock()
  await clock.advance(60_000)

  async function respond(response, delayMs, deadlineMs) {
    await clock.sleep(Math.min(delayMs, deadlineMs))
    if (delayMs > deadlineMs || peer.refuses) throw new Error('no response')
    return response
  }

  const reports = new AppendReports(peer.number, {
    clock,
    bus: { request: (_subject, _message, deadlineMs) => respond({ body: 'nats' }, peer.natsMs, deadlineMs) },
    requestByHttp: (_node, deadlineMs) => respond('http', peer.httpMs, deadlineMs),
    membership: {
      isPartitioned: peer.isPartitioned,
      isAlive: (node) => node === peer.number && peer.isAlive,
      isTakenOver: () => peer.isTakenOver,
      slowPartOf: () => peer.slowPart,
    },
  })

  async function timed(request) {
    const startMs = clock.monotonicMs()
    let outcome
    void request.then((report) => (outcome = { report, waitMs: clock.monotonicMs() - startMs }))
    await clock.settle()
    while (outcome === undefined) expect(await clock.step()).toBe(true)
    return outcome
  }

  return {
    peer,
    clock,
    reports,
    rule: (timeMs = 1) => timed(reports.forRule(timeMs)),
    client: () => timed(reports.forClient()),
  }
}

const dead = { isAlive: false, httpMs: Infinity }

describe('a rule', () => {
  it.each([
    { name: 'uses NATS', peer: {}, report: 'nats', waitMs: 10 },
    { name: 'falls back to HTTP', peer: { natsMs: Infinity }, report: 'http', waitMs: 520 },
    { name: 'skips NATS in a partition', peer: { isPartitioned: true }, report: 'http', waitMs: 20 },
    { name: 'skips NATS without heartbeats', peer: { isAlive: false }, report: 'http', waitMs: 20 },
    { name: 'gives up on a dead node', peer: dead, report: null, waitMs: 2_500 },
    { name: 'gives up sooner after a takeover', peer: { ...dead, isTakenOver: true }, report: null, waitMs: 250 },
  ])('$name', async ({ peer, report, waitMs }) => {
    const { rule } = await start(peer)
    expect(await rule()).toEqual({ report, waitMs })
  })

  it.each([
    { name: 'avoids NATS for 3 s after a failure', afterMs: 2_999, report: 'http' },
    { name: 'returns to NATS after 3 s', afterMs: 3_000, report: 'nats' },
  ])('$name', async ({ afterMs, report }) => {
    const { peer, clock, rule } = await start({ natsMs: Infinity, httpMs: 0 })
    await rule(1)

    peer.natsMs = 10
    await clock.advance(afterMs)
    expect(await rule(2)).toMatchObject({ report })
  })

  it.each([
    { name: 'shares a late report of its evaluation', httpMs: 251, timeMs: 1, afterMs: 4_999, waitMs: 0 },
    { name: 'shares no report for 5 s or longer', httpMs: 251, timeMs: 1, afterMs: 5_000, waitMs: 251 },
    { name: 'shares no report of another evaluation', httpMs: 251, timeMs: 2, afterMs: 0, waitMs: 251 },
    { name: 'shares no quick report', httpMs: 250, timeMs: 1, afterMs: 0, waitMs: 250 },
  ])('$name', async ({ httpMs, timeMs, afterMs, waitMs }) => {
    const { clock, rule } = await start({ isAlive: false, httpMs })
    await rule(1)

    await clock.advance(afterMs)
    expect(await rule(timeMs)).toEqual({ report: 'http', waitMs })
  })

  it('hardly waits for an unresponsive node, until a late response has arrived', async () => {
    const { peer, clock, rule } = await start(dead)
    await rule()

    peer.httpMs = 1_000
    expect(await rule()).toEqual({ report: null, waitMs: 250 })
    expect(await rule()).toEqual({ report: null, waitMs: 0 })

    await clock.advance(750)
    expect(await rule()).toEqual({ report: 'http', waitMs: 1_000 })
  })

  it('waits in full again once the node has responded through NATS', async () => {
    const { peer, rule } = await start(dead)
    await rule()
    peer.isAlive = true
    await rule()

    peer.isAlive = false
    expect(await rule()).toEqual({ report: null, waitMs: 2_500 })
  })

  it('takes a later report if its own request is lost, and still waits in full for the next', async () => {
    const { peer, clock, reports, rule } = await start(dead)
    const lost = reports.forRule(1)
    await clock.advance(100)

    peer.httpMs = 1_000
    expect(await rule(2)).toEqual({ report: 'http', waitMs: 1_000 })
    await clock.advance(1_400)

    expect(await lost).toBe('http')
    expect(await rule(3)).toEqual({ report: 'http', waitMs: 1_000 })
  })

  it('waits in full again after a quick refusal', async () => {
    const { peer, rule } = await start({ isAlive: false, httpMs: 250, refuses: true })
    await rule()

    Object.assign(peer, { httpMs: 1_000, refuses: false })
    expect(await rule()).toEqual({ report: 'http', waitMs: 1_000 })
  })
})

describe('a client', () => {
  it.each([
    { name: 'uses NATS', peer: {}, report: 'nats', waitMs: 10 },
    { name: 'uses HTTP without heartbeats', peer: { isAlive: false }, report: 'http', waitMs: 20 },
    { name: 'skips a slow node', peer: { slowPart: 'disk' }, report: null, waitMs: 0 },
  ])('$name, each time', async ({ peer, report, waitMs }) => {
    const { client } = await start(peer)

    expect(await client()).toEqual({ report, waitMs })
    expect(await client()).toEqual({ report, waitMs })
  })

  it('skips a node for 3 s after it has waited in vain', async () => {
    const { peer, clock, client } = await start(dead)
    expect(await client()).toEqual({ report: null, waitMs: 500 })

    peer.isAlive = true
    await clock.advance(2_999)
    expect(await client()).toEqual({ report: null, waitMs: 0 })
    await clock.advance(1)
    expect(await client()).toEqual({ report: 'nats', waitMs: 10 })
  })
})
