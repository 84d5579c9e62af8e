// What a peer remembers of its decisions, and what it tells the others of its slow requests.
import { describe, expect, it, vi } from 'vitest'
import { AlertIdentity } from '../../../../../src/alerting/alertmanager/alerts/alert.ts'
import {
  afterFallback,
  Decisions,
  reasonWithoutError,
} from '../../../../../src/alerting/alertmanager/notifying/decisions.ts'
import { RunningSends } from '../../../../../src/alerting/alertmanager/notifying/running-sends.ts'
import { VirtualClock } from '../../../../support/virtual-clock.ts'

describe('decisions', () => {
  const decision = (atMs, more = {}) => ({ kind: 'sent', atMs, lastAtMs: atMs, receiver: '', ...more })

  // Each decision is its kind, alerts, reason and receiver
  it.each([
    [['sent a', 'sent a', 'sent a'], [3]],
    [
      ['sent a', 'sent b', 'sent b,c', 'held b,c'],
      [1, 1, 1, 1],
    ],
    [
      ['failed a x', 'failed b y', 'failed a x', 'failed a y'],
      [1, 1, 1, 1],
    ],
    [
      ['sent a x mail', 'sent a x chat', 'sent a x mail'],
      [2, 1],
    ],
    [
      ['held a', 'waiting a', 'held a'],
      [2, 1],
    ],
    [
      ['held a', 'sent a', 'held a', 'held a'],
      [1, 1, 2],
    ],
    [
      ['sent a', 'waiting a', 'held a', 'held a'],
      [1, 1, 2],
    ],
    [
      ['held a', 'joined b', 'held a'],
      [1, 1, 1],
    ],
    [
      ['silenced a x', 'silenced b y', 'silenced a x'],
      [2, 1],
    ],
    [
      ['inhibited a x', 'inhibited b y', 'inhibited a x'],
      [2, 1],
    ],
    [
      ['silenced a x', 'silenced a y', 'silenced a x'],
      [1, 1, 1],
    ],
    [
      ['silenced a x', 'silenced b x', 'silenced a x'],
      [1, 1, 1],
    ],
  ])('%j are counted as %j', (noted, counts) => {
    const decisions = Object.assign(new Decisions(), { onNote: vi.fn() })
    for (const [atMs, text] of noted.entries()) {
      const [kind, names, why, receiver] = text.split(' ')
      const alerts = names.split(',').map((name) => new AlertIdentity(['alertname', name]))
      decisions.note('g', kind, atMs, alerts, why, receiver)
    }
    expect(decisions.ofGroup('g').map(({ times }) => times)).toEqual(counts)
    expect(decisions.onNote.mock.calls.map(([, { lastAtMs }]) => lastAtMs)).toEqual([...noted.keys()])
  })

  it.each([
    [decision(5), [5, 15, 20]],
    [decision(12), [15, 12, 20]],
    [decision(30), [15, 20, 30]],
    [decision(10), [15, 20]],
    [decision(10, { lastAtMs: 16 }), [16, 20]],
    [decision(10, { kind: 'held' }), [15, 10, 20]],
    [decision(10, { receiver: 'mail' }), [15, 10, 20]],
  ])("a peer's %j is merged in order of time", (merged, lastTimes) => {
    const decisions = new Decisions()
    decisions.restore([['g', [decision(10, { lastAtMs: 15 }), decision(20)]]])
    decisions.merge('g', merged)
    expect(decisions.ofGroup('g').map(({ lastAtMs }) => lastAtMs)).toEqual(lastTimes)
  })

  it('keeps the last 32 of each of the last 10,000 groups', () => {
    const decisions = new Decisions()
    decisions.restore(Array.from({ length: 10_000 }, (_, i) => [String(i), [decision(-1)]]))
    for (let i = 0; i < 40; i++) {
      decisions.note('0', 'failed', i, [], String(i))
      decisions.merge('new', decision(i))
    }
    expect(['0', '1', '2', 'new'].map((key) => decisions.ofGroup(key)[0]?.atMs)).toEqual([8, undefined, -1, 8])
  })

  it.each([
    ['failed', 'secret', ''],
    ['sent', 'the first notification', 'the first notification'],
    ['sent', afterFallback('new', 'secret'), 'new, as plain text'],
    ['sent', afterFallback('', 'secret'), ', as plain text'],
    ['muted', 'a, as plain text b', 'a, as plain text b'],
  ])('the reason of %s %j hides errors', (kind, why, shown) => expect(reasonWithoutError({ kind, why })).toBe(shown))
})

describe('running sends', () => {
  function peers() {
    const clock = new VirtualClock(100_000)
    const [a, b, listener] = ['a', 'b', 'c'].map((name) => new RunningSends(clock, () => name))
    a.broadcast = b.broadcast = vi.fn((data) => listener.merge(data))
    const send = (peer, key, lengthMs) => void peer.track(key, clock.sleep(lengthMs), true)
    return { clock, a, b, send, leases: (key) => Object.fromEntries(listener.leasesOf(key)) }
  }

  it.each([
    { name: 'of less than a second is not announced', startMs: 0, lengthMs: 999, count: 0 },
    { name: 'is announced every second', startMs: 0, lengthMs: 2_500, count: 2 },
    { name: 'is announced once it is 500 ms old', startMs: 500, lengthMs: 900, count: 1 },
    { name: 'is not announced if it is younger', startMs: 501, lengthMs: 900, count: 0 },
    { name: 'is announced for a limited time', startMs: 0, lengthMs: 50_000, count: 44 },
  ])('a request $name', async ({ startMs, lengthMs, count }) => {
    const { clock, a, send, leases } = peers()
    send(a, 'quick', 1)
    await clock.advance(startMs)
    send(a, 'key', lengthMs)
    await clock.advance(60_000)
    expect(a.broadcast).toHaveBeenCalledTimes(count)
    expect(leases('key')).toEqual(count === 0 ? {} : { a: 104_000 + 1_000 * count })
  })

  it.each([
    [63_999, { a: 105_000 }],
    [64_000, {}],
  ])('leases are forgotten a minute after their end: %i', async (laterMs, kept) => {
    const { clock, a, b, send, leases } = peers()
    for (const key of ['shared', 'own']) send(a, key, 1_500)
    await clock.advance(laterMs)
    send(b, 'shared', 1_500)
    await clock.advance(2_000)
    expect([leases('own'), leases('shared')]).toEqual([kept, { ...kept, b: 105_000 + laterMs }])
  })
})
