import { expect, it } from 'vitest'
import { WorkMeter } from '../../../../../src/storage/shards/worker/work-meter.ts'

it('counts neither pauses nor the requests that run within another, and ends a cancelled task', () => {
  let nowMs = 0
  const meter = new WorkMeter({ monotonicMs: () => nowMs })
  const [outer, inner] = [{ ms: 0 }, { ms: 0 }]
  let hasEnded = false
  function* task() {
    try {
      for (;;) {
        nowMs += 1
        meter.run(null, () => {
          nowMs += 10
          meter.run(inner, () => (nowMs += 100))
        })
        nowMs += 2
        yield
      }
    } finally {
      hasEnded = true
    }
  }

  const steps = meter.steps(outer, task())
  steps.next()
  nowMs += 1000
  steps.next()
  steps.return(undefined)
  expect([outer.ms, inner.ms, hasEnded]).toEqual([6, 200, true])
})
