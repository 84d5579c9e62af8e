import { expect, it } from 'vitest'
import { htmlOf } from '../../../../../src/web/ui/dashboard/markdown.ts'

it('a text without an end is read at once', () => {
  const startMs = performance.now()
  for (const part of ['[', '[a](b', '[a](b ', '![', '`', '**a', '(http://a']) htmlOf(part.repeat(20_000))
  expect(performance.now() - startMs).toBeLessThan(10_000)
})
