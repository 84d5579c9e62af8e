// The order, the waits and the limits of a group's queries and writes.
import { describe, expect, it, vi } from 'vitest'
import { EvaluationPlaces, GroupQueries } from '../../../../src/alerting/rules/group-queries.ts'
import { GroupWrites } from '../../../../src/alerting/rules/group-writes.ts'
import { onDuplicates, onIncomplete, onUnavailable, withRetries } from '../../../../src/alerting/rules/retries.ts'
import { WrittenSeriesSet } from '../../../../src/alerting/rules/written-series.ts'
import { RecordingAppender, vectorOf } from '../../../support/rules.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'
import { duplicateError } from '../../../../src/promql/budget.ts'

describe('queries', () => {
  function start(given, { places = null, fails = false } = {}) {
    const rules = given.map((more, i) => ({ name: 'abcde'[i], cost: 1, canBatch: true, lastDependency: -1, ...more }))
    const steps = []
    const queries = new GroupQueries(rules, {
      alone: async ({ name }) => (steps.push(name), { name, cost: 7, canBatch: false }),
      together: async (batch) => (
        steps.push(batch.map(({ name }) => name).join('')),
        fails ? [] : batch.map(({ name, cost }) => ({ name, cost, canBatch: true }))
      ),
      settleWrites: () => Promise.resolve().then(() => steps.push('|')),
      costMax: 3,
      places,
    })
    const run = async (some = rules) => {
      for (const rule of some) {
        await queries.prepare(rule)
        const result = await queries.take(rule)
        expect(rule).toMatchObject(result)
      }
      await queries.close()
      return steps.join(' ')
    }
    return { rules, run }
  }
  const alone = { canBatch: false }
  const dependent = { lastDependency: 0 }

  // A bar is a wait for the earlier writes
  it.each([
    [[{}, {}, {}, {}, {}], '| abc | de'],
    [[{}, { cost: 3 }, {}], '| ac | b'],
    [[alone, {}, alone, {}], '| a | bd | c'],
    [[{}, dependent, {}, dependent, dependent], '| ac | bd | e'],
  ])('of %j run as %s', async (rules, steps) => expect(await start(rules).run()).toBe(steps))

  it('run alone after a failed batch', async () =>
    expect(await start([{}, {}, {}], { fails: true }).run()).toBe('| abc a | b | c'))

  it.each([
    [1, '| a b'],
    [4, '| a b | c d'],
  ])('return their places after %i rules', async (count, steps) => {
    const places = new EvaluationPlaces(1)
    const { rules, run } = start([alone, alone, alone, alone], { places })
    expect([await run(rules.slice(0, count)), places.take(), places.take()]).toEqual([steps, true, false])
  })

  it.each([
    {
      name: 'after duplicate series',
      policy: onDuplicates,
      fail: () => Promise.reject(duplicateError('found duplicate series')),
      waitMs: 6_500,
    },
    { name: 'not after other errors', policy: onDuplicates, fail: () => Promise.reject(new Error('other')), waitMs: 0 },
    { name: 'not if partial results suffice', policy: onUnavailable, fail: async () => ({ lacks: [] }), waitMs: 0 },
    { name: 'if results must be complete', policy: onIncomplete, fail: async () => ({ lacks: [] }), waitMs: 20_500 },
  ])('are retried once for each time, expression and tenant: $name', async ({ policy, fail, waitMs }) => {
    let nowMs = 1_000
    const query = vi.fn(fail)
    const retrying = withRetries(query, policy, {
      monotonicMs: () => nowMs,
      sleep: (ms) => Promise.resolve().then(() => (nowMs += ms)),
    })
    const waitOf = async (expr, timeMs, { scope, aborted = false } = {}) => {
      const startMs = nowMs
      await retrying(expr, timeMs, { aborted }, undefined, scope).catch(() => {})
      return nowMs - startMs
    }
    for (const request of [
      ['a', 1],
      ['b', 2],
      ['a', 3, { scope: 't' }],
    ])
      expect(await waitOf(...request)).toBe(waitMs)
    for (const request of [
      ['a', 4],
      ['c', 1],
      ['d', 5, { aborted: true }],
    ])
      expect(await waitOf(...request)).toBe(0)
    query.mockResolvedValueOnce({})
    expect([await waitOf('a', 6), await waitOf('a', 7)]).toEqual([0, waitMs])
  })
})

describe('waits for the disk', () => {
  const writeOf = (run, { name = 'r', hasHistograms = false, wasRefused = false, size = 4 } = {}) => ({
    run,
    hasHistograms,
    rule: { options: { name }, written: { wasRefused, unsynced: { size } } },
  })

  it.each([
    { name: 'are awaited for a limited time', given: {}, totalMs: 150 },
    { name: 'are awaited in full after a refusal', given: { wasRefused: true }, totalMs: 200 },
    { name: 'are awaited in full if they are large', given: { size: 5 }, totalMs: 200 },
  ])('two writes of 100 ms $name', async ({ given, totalMs }) => {
    const clock = new VirtualClock(1_000)
    const writes = Object.assign(
      new GroupWrites(
        () => clock.nowMs(),
        (ms, task) => clock.after(ms, task),
      ),
      { patienceMs: 150 },
    )
    const write = () => writes.add(writeOf(() => clock.sleep(100), given)).then(() => writes.settle())
    const endMs = write()
      .then(write)
      .then(() => clock.nowMs())
    await clock.advance(500)
    expect(await endMs).toBe(1_000 + totalMs)
  })

  it.each([
    { name: 'of floats does not wait', first: {}, second: {}, waits: false },
    { name: 'waits for earlier histograms', first: { hasHistograms: true }, second: {}, waits: true },
    { name: 'of histograms waits for earlier floats', first: {}, second: { hasHistograms: true }, waits: true },
    { name: 'does not wait for another metric', first: { name: 's' }, second: { hasHistograms: true }, waits: false },
  ])('a write $name', async ({ first, second, waits }) => {
    const writes = new GroupWrites(() => 0, undefined)
    let isWritten = false
    for (const given of [first, second])
      await writes.add(writeOf(() => new Promise(setImmediate).then(() => (isWritten = true)), given))
    expect(isWritten).toBe(waits)
  })
})

describe('written series', () => {
  function start(...limits) {
    const set = new WrittenSeriesSet(...limits)
    const appender = new RecordingAppender()
    const write = (names, timeMs = 1, histograms = null) =>
      set.write({ ...vectorOf(...Array.from(names, (name) => [{ n: name }, 1])), histograms }, timeMs, appender)
    return { set, appender, write, open: vi.spyOn(appender, 'open'), append: vi.spyOn(appender, 'append') }
  }

  it.each([
    [{ appended: 3 }, ''],
    [{ pending: true }, ''],
    [{ overLimit: 2, firstError: 'secret' }, 'a series limit has refused 2 of 3 series'],
    [{ firstError: 'too old' }, 'too old'],
    [{}, '2 of 3 samples were not appended'],
  ])('the result %j is reported as %j', async (result, refused) => {
    const { set, write, append } = start()
    append.mockResolvedValue({ appended: 1, overLimit: 0, firstError: null, ...result })
    expect(set.wasRefused).toBe(false)
    expect([await write('abc'), set.wasRefused, set.unsynced.size]).toEqual([{ refused }, refused !== '', 0])
  })

  it('are limited in each hour, also after a reload', async () => {
    const before = start(1, 2)
    expect((await before.write('abc', 1_000)).refused).toContain('has made 2 within an hour')
    expect(before.open.mock.calls.map(([, isExempt]) => isExempt)).toEqual([true, false])
    before.set.takeAll()
    const { set, write, appender } = start(1, 2)
    set.adopt(before.set)
    for (const timeMs of [3_600_999, 3_601_000]) await write('c', timeMs)
    expect(appender.take()).toEqual(['3601000 {n="c"} 1'])
  })

  it.each([
    { name: 'again after a refusal', exemptMax: 0, isRefused: true, opened: 2 },
    { name: 'once if it is accepted', exemptMax: 0, isRefused: false, opened: 1 },
    { name: 'once if it is exempt', exemptMax: Infinity, isRefused: true, opened: 1 },
  ])('a series is opened $name', async ({ exemptMax, isRefused, opened }) => {
    const { write, appender } = start(exemptMax)
    appender.isRefused = () => isRefused
    for (const timeMs of [1, 2]) await write('a', timeMs)
    expect([appender.opened, appender.open_.size]).toEqual([opened, 1])
  })

  it('count their beginnings and ends, and append no empty batch', async () => {
    const { set, write, append } = start()
    for (const names of ['', 'ab', 'bc', '', '']) await write(names)
    expect([set.changes, append.mock.calls.map(([{ length }]) => length)]).toEqual([6, [2, 2, 1, 2]])
  })

  it('repeat a marker that has failed', async () => {
    const { write, append, appender } = start()
    await write('a')
    append.mockRejectedValueOnce(new Error('broken'))
    await expect(write('', 2)).rejects.toThrow('broken')
    await write('', 3)
    expect([appender.take().at(-1), appender.open_.size]).toEqual(['3 {n="a"} stale', 0])
  })

  it.each([
    ['', 'a'],
    ['a', ''],
  ])('from %j to %j, a failed write leaves the handle of an overlapping one alone', async (first, failing) => {
    const { set, write, append, appender } = start()
    await write(first)
    append.mockRejectedValueOnce(new Error('broken'))
    await Promise.allSettled([write(failing, 2), write('a', 3)])
    expect([...appender.open_.keys()]).toEqual([set.takeAll()[0].handle])
  })
})
