import { afterEach, expect, it } from 'vitest'
import { noteWork } from '../../../src/core/base/thread/work.ts'
import { LoopWatch } from '../../../src/core/ports/node/loop-watch.ts'

afterEach(() => new LoopWatch({}).stop())

it('names what held up the loop, in the log and as metrics', () => {
  let nowMs = 0
  const ends = []
  const logged = []
  const watch = new LoopWatch(
    { warn: (fields) => logged.push(fields) },
    () => nowMs,
    () => nowMs / 2,
    (task) => ends.push(task),
  )
  expect(watch.metrics()).toEqual([])
  watch.start()
  const turn = (...works) => {
    for (const [kind, detail, ms] of works) {
      noteWork(kind, detail)
      nowMs += ms
    }
    expect(ends).toHaveLength(1)
    ends.pop()()
    nowMs += 5000 // waiting is nobody's fault
  }
  turn(['request', '/api/v1/query?query=secret', 9])
  turn(['request', '/api/v1/query?query=secret', 250], ['scrape', 'http://a/metrics', 5], ['timer', '', 300])
  turn(['request', '/api/v1/query?query=secret', 250], ['request', '/x', 5], ['timer', 'tick', 40])
  expect(logged).toEqual([
    { work: 'request', of: '/api/v1/query', duration_ms: 250, cpu_ms: 125 },
    { work: 'timer', of: '', duration_ms: 300, cpu_ms: 153 },
  ])
  const values = Object.fromEntries(
    watch
      .metrics()
      .map(({ name, samples }) => [name, Object.fromEntries(samples.map(({ labels, value }) => [labels[1], value]))]),
  )
  expect(values).toEqual({
    promhive_loop_held_total: { request: 2, timer: 2 },
    promhive_loop_held_seconds_total: { request: 0.5, timer: 0.34 },
    promhive_loop_held_cpu_seconds_total: { request: 0.25, timer: 0.175 },
    promhive_loop_held_longest_seconds: { request: 0.25, timer: 0.3 },
    promhive_loop_held_longest_cpu_seconds: { request: 0.125, timer: 0.1525 },
  })
})
