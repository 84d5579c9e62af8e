import { expect, it } from 'vitest'
import { duplicateText } from '../../../../src/promql/vector.ts'
import { onDuplicates, withRetries } from '../../../../src/alerting/rules/retries.ts'
import { duplicateError } from '../../../../src/promql/budget.ts'
import { decodeFailure, encodeFailure } from '../../../../protocols/bus/peer-message.ts'

it('waits for duplicates to end, unless that has not helped the last time', async () => {
  let nowMs = 0
  let failsForMs = 0
  let failure: Error
  let timeMs = 0
  const inner = async () => (nowMs < failsForMs ? Promise.reject(failure) : 'ok')
  const query = withRetries(inner, onDuplicates, { monotonicMs: () => nowMs, sleep: async (ms) => void (nowMs += ms) })
  const check = async (forMs: number, error: Error = duplicateError(duplicateText)) => {
    nowMs = 0
    failsForMs = forMs
    failure = error
    return `${await query('a * b', (timeMs += 15_000), new AbortController().signal).catch(() => 'fails')} after ${nowMs}`
  }
  expect(await check(100, new Error('query timed out'))).toBe('fails after 0')
  expect(await check(5_100)).toBe('ok after 6500')
  expect(await check(Infinity)).toBe('fails after 6500')
  expect(await check(Infinity)).toBe('fails after 0')
  expect(await check(0)).toBe('ok after 0')
  expect(await check(100)).toBe('ok after 250')
})

it('recognizes duplicates on another node, whatever the wording', () => {
  expect(onDuplicates.isTransient(decodeFailure(encodeFailure(duplicateError('reworded'))))).toBe(true)
})

it('waits only once for all rules of an evaluation', async () => {
  let waitedMs = 0
  const query = withRetries(() => Promise.reject(duplicateError(duplicateText)), onDuplicates, {
    monotonicMs: () => waitedMs,
    sleep: async (ms) => void (waitedMs += ms),
  })
  for (const timeMs of [0, 15_000])
    for (const expr of 'abcde')
      await expect(query(expr, timeMs, new AbortController().signal)).rejects.toThrow(duplicateText)
  expect(waitedMs).toBe(6_500)
})
