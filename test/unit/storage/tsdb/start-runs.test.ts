import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { StartRuns, type StartState } from '../../../../src/storage/tsdb/head/start-runs.ts'

it.each([1, 2, 3, 4, 5])('every sample has the start time that came with it, late ones too (seed %i)', (seed) => {
  const rng = seededRng(seed)
  let runs = new StartRuns()
  const written = [0, 1, 2].map(() => new Map<number, number>())
  let time = 1_000_000
  let starts = [0, 0, 0]
  let droppedMs = 0
  const check = (): void => {
    written.forEach((samples, series) => {
      const columns = new SampleColumns(4)
      const expected = [...samples].filter(([at]) => at >= droppedMs).sort(([a], [b]) => a - b)
      for (const [at] of expected) columns.push(at, 1)
      runs.fill(series, columns, 0)
      expect(expected.map((_, i) => columns.startTimes?.[i] ?? 0)).toEqual(expected.map(([, start]) => start))
    })
  }
  for (let step = 0; step < 400; step++) {
    const series = rng.below(3)
    if (rng.chance(0.1)) starts = starts.with(series, rng.chance(0.3) ? 0 : time - rng.below(5_000))
    time += 1 + rng.below(20)
    if (rng.chance(0.15)) {
      const late = time - 2 - rng.below(800)
      if (late < droppedMs || written[series]!.has(late) || late >= Math.max(...written[series]!.keys())) continue
      const start = rng.below(2) * (late - 7)
      runs.insert(series, late, start)
      written[series]!.set(late, start)
    } else {
      runs.append(series, Float64Array.of(time), starts[series] === 0 ? null : Float64Array.of(starts[series]!), 0)
      written[series]!.set(time, starts[series]!)
    }
    if (step % 97 === 96) {
      droppedMs = time - 1_000
      for (const one of [0, 1, 2]) runs.drop(one, droppedMs)
    }
    if (step % 50 === 49) {
      check()
      const state: StartState | undefined = runs.state(Uint32Array.of(0, 1, 2))
      runs = new StartRuns()
      if (state !== undefined) runs.restore(0, state)
      check()
    }
  }
  runs.clear(1)
  expect([runs.has(1), runs.at(1, time)]).toEqual([false, 0])
})
