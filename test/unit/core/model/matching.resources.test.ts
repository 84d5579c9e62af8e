import { expect, it } from 'vitest'
import { compileMatcher } from '../../../../src/core/model/matching.ts'

it('reads long odd patterns in time that grows with their length', () => {
  const patterns = [
    'a\\.'.repeat(100_000),
    '.*a'.repeat(1000),
    '(a)'.repeat(30_000),
    '(a|b)'.repeat(1000),
    'a?'.repeat(500),
    '[ab]'.repeat(1000),
    '('.repeat(900),
  ]
  for (const value of patterns) {
    const started = performance.now()
    try {
      compileMatcher({ name: 'a', kind: '=~', value }).matches('a.a.a')
    } catch {
      // refused is fine
    }
    expect([value.slice(0, 10), performance.now() - started < 3000]).toEqual([value.slice(0, 10), true])
  }
})

it('answers patterns that make backtrackers explode in linear time', () => {
  const text = 'a'.repeat(20_000) + '!'
  for (const source of ['(a+)+', '(a|aa)+b', '(x+x+)+y', '([a-z]+)*[0-9]', '(a*)*(a*)*(a*)*c', '(.*a){12}c']) {
    const started = performance.now()
    expect(compileMatcher({ name: 'a', kind: '=~', value: source }).matches(text)).toBe(false)
    expect(performance.now() - started).toBeLessThan(1000)
  }
})
