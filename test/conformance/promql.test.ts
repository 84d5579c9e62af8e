// PromQL scripts in the promqltest language, on samples in memory.
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { runScript, type RunnerOptions } from '../../src/promql/promqltest/runner.ts'
import { ownScripts, upstreamFolder, upstreamScripts } from '../support/promql/scripts.ts'

function failuresOf(path: string, options: RunnerOptions): string[] {
  const { evals, problem } = runScript(readFileSync(path, 'utf8'), options)
  const failures = evals.flatMap((one) =>
    one.problem === null ? [] : [`line ${one.line}: ${one.expr}\n  ${one.problem}`],
  )
  return problem === null ? failures : [...failures, `line ${problem.line}: ${problem.message}`]
}

/** Scripts of 3.16 expect NaN. From 3.17 on, the greater and the lesser of a number and NaN is the number. */
const isNewer = (failure: string): boolean =>
  /^line \d+: (min|max)_of\((3, NaN|NaN, 3)\)\n.*expected scalar NaN, got 3/.test(failure)

describe('upstream promqltest scripts', () => {
  if (upstreamScripts.length === 0) it.skip(`${upstreamFolder} is not here`, () => {})
  for (const { name, path, options } of upstreamScripts)
    it(name, () => expect(failuresOf(path, options).filter((failure) => !isNewer(failure))).toEqual([]))
})

describe('own promqltest scripts', () => {
  for (const { name, path, options } of ownScripts) it(name, () => expect(failuresOf(path, options)).toEqual([]))
})
