import { describe, expect, it } from 'vitest'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { labelsFromObject, labelsToObject } from '../../../src/core/model/labels.ts'
import { staleNaN } from '../../../src/core/model/staleness.ts'
import type { Expr } from '../../../src/promql/ast.ts'
import {
  Budget,
  Evaluation,
  leavesSteps,
  matrixSeries,
  plan,
  runQuery,
  vectorSamplesOf,
  type Plan,
  type QueryResult,
} from '../../../src/promql/engine.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'
import { MemoryStorage } from '../../../src/promql/promqltest/storage.ts'
import { dataStartMs, randomQuery, randomSeries } from '../../support/promql/cases.ts'
import {
  evaluateSimply,
  labelKey,
  SimpleError,
  type SimpleQuery,
  type SimpleResult,
  type SimpleSeries,
} from '../../support/promql/simple.ts'
import { runQuerySharded } from '../../support/promql/query-results.ts'

// The engine and the simple evaluator answer the same random queries over the same random series: in one piece,
// and split over three shards.
// The simple evaluator itself was compared with Prometheus 3.14's engine over 60 000 of these cases, without a
// difference.
//
// Floats only: the arithmetic of native histograms would have to be written a second time, as intricate as the first.
// Their second opinion are upstream's scripts (test/conformance/promql.test.ts) and a real Prometheus, where one is
// installed (test/peers/promql.test.ts).

/** Every series is whole on one of the shards. */
function shardsOf(data: readonly SimpleSeries[], count: number): MemoryStorage[] {
  const shards = Array.from({ length: count }, () => new MemoryStorage())
  for (const [i, { labels, samples }] of data.entries()) {
    for (const { timeMs, value, stale } of samples)
      shards[i % count]!.append(labelsFromObject(labels), timeMs, stale === true ? staleNaN : value)
  }
  return shards
}

function resultOf({ value }: QueryResult): SimpleResult {
  const out: SimpleResult = new Map()
  if (value.kind === 'scalar' || value.kind === 'vector') {
    for (const { labels, timeMs, value: v } of vectorSamplesOf(value))
      out.set(labelKey(labelsToObject(labels)), [[timeMs, v]])
  } else {
    for (const { labels, times, values } of matrixSeries(value)) {
      out.set(
        labelKey(labelsToObject(labels)),
        Array.from(times, (time, i): [number, number] => [time, values[i]!]),
      )
    }
  }
  return out
}

/** Sums in another order differ in the last bits. */
function near(a: number, b: number): boolean {
  return Object.is(a, b) || a === b || Math.abs(a - b) <= 1e-9 * Math.max(1, Math.abs(a), Math.abs(b))
}

/** What differs, or null. */
function difference(simple: SimpleResult, engine: SimpleResult): string | null {
  for (const key of new Set([...simple.keys(), ...engine.keys()])) {
    const wanted = simple.get(key) ?? []
    const got = engine.get(key) ?? []
    const isSame = wanted.length === got.length && wanted.every(([t, v], i) => got[i]![0] === t && near(got[i]![1], v))
    if (!isSame) return `${key}: wanted ${JSON.stringify(wanted)}, got ${JSON.stringify(got)}`
  }
  return null
}

/** Looks around at every step of its work, as a budget does every few milliseconds of it. */
class RestlessBudget extends Budget {
  override tick(): void {
    this.poll()
  }
}

/**
 * The same, pausing wherever it can, with another query run to its end in the middle of everything:
 * nobody may lean on memory that all share.
 */
function runInterrupted(planned: Plan, source: MemoryStorage, between: () => void): QueryResult {
  const budget = new RestlessBudget({
    samplesMax: 50_000_000,
    pause: () => {
      between()
      return true
    },
  })
  const evaluation = new Evaluation(planned, budget)
  finishSteps(leavesSteps(planned, evaluation, source, budget))
  return finishSteps(evaluation.resultSteps())
}

type Outcome = SimpleResult | Error

function attempt(run: () => SimpleResult): Outcome {
  try {
    return run()
  } catch (thrown) {
    if (thrown instanceof SimpleError || thrown instanceof PromhiveError) return thrown
    throw thrown
  }
}

/** Null where both agree. */
function compare(simple: Outcome, engine: Outcome): string | null {
  if (!(simple instanceof Error)) {
    if (!(engine instanceof Error)) return difference(simple, engine)
    // range functions refuse two series of one label set also where they never meet at a step
    return engine.message.includes('same labelset') ? null : `wanted a result, got: ${engine.message}`
  }
  return engine instanceof Error ? null : `wanted: ${simple.message}`
}

it('a difference is seen', () => {
  const one = (value: number): SimpleResult => new Map([['a', [[1, value]]]])
  expect(compare(one(1), one(1 + 1e-12))).toBeNull()
  expect(compare(one(1), one(1.001))).toContain('wanted [[1,1]], got [[1,1.001]]')
  expect(compare(one(NaN), one(1))).not.toBeNull()
  expect(compare(new Map(), one(1))).not.toBeNull()
  expect(compare(new SimpleError('no'), one(1))).toBe('wanted: no')
  expect(compare(one(1), new PromhiveError('PROMQL_EXECUTION', 'no'))).not.toBeNull()
})

describe('the engine and the simple evaluator agree', () => {
  // 5, 30 and 32 once found that `or` took series for others
  it.each([...(process.env['LONG'] === '1' ? [1, 2, 3, 4, 5] : []), 30, 32])('seed %d', (seed) => {
    const rng = seededRng(seed)
    let compared = 0
    let points = 0
    let before = plan(parseExpr('sum(rate(memory[5m]))', allFeatures).expr!, {
      startMs: dataStartMs,
      endMs: dataStartMs + 600_000,
      stepMs: 60_000,
      lookbackMs: 300_000,
      defaultSubqueryStepMs: 60_000,
    })
    for (let round = 0; round < 5; round++) {
      const data = randomSeries(rng)
      const whole = shardsOf(data, 1)[0]!
      const shards = shardsOf(data, 3)
      for (let i = 0; i < 100; i++) {
        const text = randomQuery(rng)
        const isInstant = rng.chance(0.3)
        const stepMs = isInstant ? 0 : [15_000, 60_000, 73_000, 300_000][rng.below(4)]!
        const startMs = dataStartMs + rng.below(3_600_000)
        const query: SimpleQuery = {
          startMs,
          endMs: startMs + stepMs * rng.below(12),
          stepMs,
          lookbackMs: 300_000,
          subqueryStepMs: 60_000,
        }
        const expr: Expr = parseExpr(text, allFeatures).expr!
        const simple = attempt(() => evaluateSimply(data, expr, query))
        const options = { ...query, defaultSubqueryStepMs: query.subqueryStepMs }
        const budget = (): Budget => new Budget({ samplesMax: 50_000_000 })
        const inOne = attempt(() => resultOf(runQuery(plan(expr, options), whole, budget())))
        const inThree = attempt(() => resultOf(runQuerySharded(plan(expr, options), shards, budget())))
        let polls = 0
        const interrupted = attempt(() =>
          resultOf(
            runInterrupted(plan(expr, options), whole, () => {
              if (polls++ % 16 === 0 && polls < 100) attempt(() => resultOf(runQuery(before, whole, budget())))
            }),
          ),
        )
        before = plan(expr, options)
        const where = `seed ${seed}, round ${round}, query ${i}: ${text} from ${startMs} step ${stepMs} to ${query.endMs}`
        expect([where, compare(simple, inOne)]).toEqual([where, null])
        expect([where, 'sharded', compare(simple, inThree)]).toEqual([where, 'sharded', null])
        expect([where, 'interrupted', compare(simple, interrupted)]).toEqual([where, 'interrupted', null])
        if (!(simple instanceof Error)) {
          compared++
          for (const series of simple.values()) points += series.length
        }
      }
    }
    // the cases are worth something: most queries have results
    expect(compared).toBeGreaterThan(450)
    expect(points).toBeGreaterThan(4000)
  })
})
