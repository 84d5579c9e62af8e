// A small case for each rule of docs/internals/pairs.md that the random fleets of ha-pair-model.test.ts rarely need.
// Times are in seconds.
import { describe, expect, it } from 'vitest'
import { flawsOf } from '../support/storage/ha-pair.ts'
import { stored } from '../support/storage/pair-receivers.ts'

/**
 * A request for each scrape of a closed range. They arrive `late` after their time, or all `at` once. A null `value` is
 * a marker.
 */
const server =
  (replica: number) =>
  (from: number, to = from, { series = 'x p0', value = replica, step = 15, late = 0, at = null, ...more } = {}) =>
    Array.from({ length: (to - from) / step + 1 }, (_, i) => {
      const time = from + i * step
      return {
        atMs: (at ?? time + late) * 1000,
        replica,
        node: 0,
        samples: [{ series, timeMs: time * 1000, value }],
        ...more,
      }
    })
const a = server(1)
const b = server(2)
const restart = (kind: string, at: number) => ({ restart: kind, atMs: at * 1000 })
const up = { series: 'up p0' }
const down = { series: 'up p0', value: 0 }
const marker = { value: null }
/** Another target, which shows that the servers are a pair. */
const other = { series: 'x p1' }
/** Reads before the held samples are overdue. */
const atOnce = { settleMs: 2_000 }

/** The stored samples of `x p0`: `a0-30 end45` are those of server a at 0, 15 and 30, and a staleness marker. */
async function play(events, { step = 15, ...options } = {}): Promise<string> {
  const runs = []
  for (const { series, timeMs, value } of await stored(events.flat(), options)) {
    if (series !== 'x p0') continue
    const name = ['end', 'a', 'b'][value ?? 0]
    const time = timeMs / 1000
    const last = runs.at(-1)
    if (last?.name === name && last.to + step === time) last.to = time
    else runs.push({ name, from: time, to: time })
  }
  return runs.map(({ name, from, to }) => (from === to ? `${name}${from}` : `${name}${from}-${to}`)).join(' ')
}

describe('failover', () => {
  it('goes to a standby that has stopped too, so a later backlog does not interrupt it', async () => {
    const events = [
      a(0, 60, up),
      b(10, 70, up),
      b(70),
      a(75, 75, { ...up, at: 200 }),
      a(75, 75, { ...marker, at: 200 }),
    ]
    expect(await play([...events, b(85, 85, { ...up, at: 201 }), b(85, 85, { at: 201 })], atOnce)).toBe('b70-85')
  })

  it('stores the last scrape of the standby, however near it is', async () => {
    expect(await play([a(0, 60, up), b(5, 65, up), b(65)])).toBe('b65')
  })

  it('does not wait for the next start of a node that stops', async () => {
    expect(await play([a(0, 60), b(10, 70), restart('stop', 71)], atOnce)).toBe('a0-60 b70')
  })

  it('begins with the scrapes that another node holds', async () => {
    const events = [
      a(0, 60, up),
      a(0, 60),
      b(5, 65, up),
      b(5, 50),
      b(65, 65, marker),
      b(80, 80, { ...up, node: 1 }),
      b(95, 125, up),
    ]
    expect(await play(events, { nodes: 2 })).toBe('a0-60 end79.999')
  })

  it('is not caused by a target that goes down for both servers', async () => {
    const events = [a(0, 60, up), a(75, 150, down), b(10, 70, { ...up, late: 6 }), b(85, 145, { ...down, late: 6 })]
    expect(await play([...events, a(0, 150), b(10, 145, { late: 6 })])).toBe('a0-150')
  })
})

describe('preference', () => {
  it('is not changed by a target that only the standby has', async () => {
    expect(await play([a(0, 300), b(10, 295), b(70, 295, other)])).toBe('a0-300')
  })

  it('goes to a server whose batches arrive a little later', async () => {
    expect(await play([b(0, 135), a(42, 147, { late: 4 })])).toBe('b0-45 a57-147')
  })

  it('does not make samples wait for a server that is far behind', async () => {
    expect(await play([b(0, 90), a(42, 42, { late: 40 })], atOnce)).toBe('b0-90')
  })
})

describe('a new target', () => {
  it('has no early scrape of the standby', async () => {
    expect(await play([a(0, 120, other), b(3, 108, other), b(63, 108), a(75, 120)])).toBe('a75-120')
  })

  it('does not wait for a server that has missed another new one', async () => {
    const before = [a(0, 60, other), b(10, 55, other), b(70, 145, { series: 'x p2' })]
    expect(await play([...before, b(115, 130), b(145, 145, marker)])).toBe('b115-130 end145')
  })

  it('does not wait for a standby that has long been silent', async () => {
    expect(await play([b(0, 420, other), a(10, 10, other), b(405, 420), b(435, 435, marker)])).toBe('b405-420 end435')
  })
})

describe('after a restart', () => {
  it('a new target waits for the elected server', async () => {
    const events = [a(0, 120, other), b(10, 115, other), restart('election', 61), b(70, 115), a(75, 120)]
    expect(await play(events)).toBe('a75-120')
  })

  it('a failover begins with the held samples', async () => {
    expect(await play([a(0, 60), b(10, 160), restart('election', 71)])).toBe('a0-60 b70-160')
  })

  it('held samples are stored that were elected, but had not reached the log', async () => {
    const stallOnce = (_world, _storage, appender) => {
      const { append } = appender
      appender.append = () => new Promise(() => (appender.append = append))
    }
    const events = [a(0, 60), b(10, 70), { atMs: 71_000, act: stallOnce }, b(125, 125, other), restart('crash', 130)]
    expect(await play(events)).toBe('a0-60 b70')
  })

  it('a long interval is not taken for a failure', async () => {
    const step = 120
    const events = [a(0, 1_200, { step }), b(460, 1_180, { step }), restart('election', 590)]
    expect(await play(events, { step })).toBe('a0-1200')
  })

  it('a backlog still supplies what the elected server could not reach', async () => {
    const first = [a(0, 60, up), a(0, 60), a(75, 75, marker), a(75, 150, down), a(165, 210, up), a(165, 210)]
    const second = [b(8, 53, up), b(8, 53), b(68, 203, { at: 211 })]
    expect(await play([...first, ...second, restart('crash', 170)])).toBe('a0-60 end75 b83-143 a165-210')
  })
})

describe('markers', () => {
  it('of the standby wait for a failover', async () => {
    const events = [a(0, 60, up), a(0, 60), b(14, 44, up), b(14, 44), b(59, 59, marker), b(59, 149, up)]
    expect(await play(events)).toBe('a0-60 end73.999')
  })

  it('are stored at once after a failover on another node', async () => {
    const events = [a(0, 60, up), a(0, 60), b(10, 85, up), b(10, 55), b(70, 70, { ...marker, node: 1 })]
    expect(await play(events, { nodes: 2, ...atOnce })).toBe('a0-60 end70')
  })

  it('end what a backlog has supplied beside failed scrapes', async () => {
    const first = [a(0, 60, up), a(75, 150, down), a(165, 210, up), a(195, 210)]
    const second = [b(8, 53, up), b(98, 143, { at: 211 }), b(158, 158, { ...marker, at: 211 })]
    expect(await play([...first, ...second])).toBe('b98-143 end158 a195-210')
  })

  it('that were dropped leave no held sample behind', async () => {
    const second = [b(8, 53, up), b(83, 83, { node: 1 }), b(98, 98, marker)]
    expect(await play([a(0, 60, up), a(0, 60), a(75, 75, marker), a(75, 210, down), ...second], { nodes: 2 })).toBe(
      'a0-60 end75',
    )
  })
})

describe('a backlog', () => {
  it('keeps its distance from the next scrape of the partner', async () => {
    const events = [
      a(0, 60, up),
      b(5, 50, up),
      b(170, 200, up),
      a(75, 165, { ...up, at: 201 }),
      a(165, 165, { at: 201 }),
    ]
    expect(await play(events)).toBe('')
  })

  it('of the standby does not continue a series that has ended', async () => {
    const first = [a(0, 300, up), a(0, 60), a(75, 75, marker), a(270, 300)]
    expect(await play([...first, b(10, 55, up), b(10, 55), b(70, 85, { at: 301 })])).toBe('a0-60 end75 a270-300')
  })
})

it('a server without a partner is notified of a conflicting sample', async () => {
  expect(await play([a(0, 60), a(60, 60, { value: 2, outcome: { status: 400 } })])).toBe('a0-60')
})

describe('scrapes out of order', () => {
  const asOneRequest = (requests) => ({ ...requests[0], samples: requests.flatMap(({ samples }) => samples) })
  const inTurn = (send, times: number[], at: number) =>
    times.flatMap((time, i) => send(time, time, { at: at + i / 10 }))

  it('are stored once, if they are sent twice', async () => {
    expect(await play([a(0, 60), b(7, 52), inTurn(a, [90, 120, 150, 75, 105, 135, 105], 151)])).toBe('a0-150')
  })

  it('of the standby fill what the elected server has lost, although its step seemed longer', async () => {
    const first = [a(0, 420, up), a(0, 60), a(120, 420, { step: 60 })]
    const samples = await stored([...first, b(7, 52, up), b(7, 52), b(67, 412, { at: 421 })].flat())
    expect(flawsOf(samples.filter(({ series }) => series === 'x p0')).gapMs).toBeLessThanOrEqual(45_000)
  })

  it('are not stored beside the blocks of a partner that has supplied the series', async () => {
    const before = [a(0, 60, up), a(0, 60), b(7, 52, up), b(7, 52)]
    const stuck = [a(75, 14_400, { ...up, at: 14_400 }), b(67, 14_392, { at: 14_401 })]
    const events = [
      ...before,
      ...stuck.map(asOneRequest),
      restart('stop', 14_500),
      asOneRequest(a(75, 14_400, { at: 14_600 })),
    ]
    expect(await play(events)).toBe('a0-90 b97-14392 a14400')
  })
})
