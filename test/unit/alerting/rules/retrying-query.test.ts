import { expect, it } from 'vitest'
import { onIncomplete, onUnavailable, withRetries } from '../../../../src/alerting/rules/retries.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'

it('rules of a hive wait for whoever has the samples, all of them together for 20 seconds', async () => {
  const clock = simulatedClock(0)
  let code = 'UNAVAILABLE'
  let awayUntilMs = 10_000
  const inner = async (_, timeMs) => {
    if (clock.monotonicMs() < awayUntilMs) throw new PromhiveError(code, 'nobody is there')
    return { labels: [], values: Float64Array.of(timeMs), warnings: [] }
  }
  const query = withRetries(inner, onUnavailable, clock)
  /** The virtual seconds a query took, and how it ended. */
  const asked = async () => {
    const startMs = clock.monotonicMs()
    const outcome = query('up', 7, new AbortController().signal).then(
      ({ values }) => [(clock.monotonicMs() - startMs) / 1000, values[0]],
      ({ message }) => [(clock.monotonicMs() - startMs) / 1000, message],
    )
    await clock.advance(30_000)
    return outcome
  }
  expect(await asked()).toEqual([10, 7])
  awayUntilMs = Infinity
  expect(await asked()).toEqual([20.5, 'nobody is there'])
  expect(await asked()).toEqual([0, 'nobody is there'])
  awayUntilMs = 0
  expect(await asked()).toEqual([0, 7])
  awayUntilMs = Infinity
  code = 'PROMQL_PARSE'
  expect(await asked()).toEqual([0, 'nobody is there'])
})

it('rules that lack samples for long delay their group once, while other rules succeed', async () => {
  const clock = simulatedClock(0)
  const query = withRetries(
    async (expr) => (expr === 'up' ? {} : { lacks: ['the bucket is down'] }),
    onIncomplete,
    clock,
  )
  const { signal } = new AbortController()
  const tookMs: number[] = []
  const evaluate = async () => {
    const slotMs = clock.monotonicMs()
    for (const expr of ['rate(a[30d])', 'up', 'rate(b[30d])']) await query(expr, slotMs, signal)
    tookMs.push(clock.monotonicMs() - slotMs)
  }
  for (let seconds = 0; seconds < 90; seconds += 5) {
    void (seconds % 30 === 0 ? evaluate() : query('up', seconds * 1000, signal))
    await clock.advance(5_000)
  }
  expect(tookMs).toEqual([20_500, 0, 0])
})
