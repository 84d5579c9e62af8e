import { expect, it } from 'vitest'
import { Fingerprint } from '../../../../protocols/exposition/fingerprint.ts'
import { sharedBytesMax, sharedText } from '../../../../protocols/exposition/shared-texts.ts'
import { viewOf } from '../../../../src/core/base/byte-ranges.ts'

it('similar labels collide in either half of a fingerprint no more often than random numbers', () => {
  const count = 100_000
  const highs = new Set()
  const lows = new Set()
  const fingerprint = new Fingerprint()
  for (let i = 0; i < count; i++) {
    const bytes = Buffer.from(`cpu="${i % 100}",pod="web-${Math.floor(i / 100)}"`)
    fingerprint.reset(1)
    fingerprint.addBytes(viewOf(bytes), 0, bytes.length)
    highs.add(fingerprint.high)
    lows.add(fingerprint.low)
  }
  // Random numbers have 1.2 collisions on average
  expect(count - Math.min(highs.size, lows.size)).toBeLessThan(7)
})

it.each([0, 20, sharedBytesMax.one, sharedBytesMax.one + 1])(
  'decodes texts of %i bytes, more than can be kept',
  (length) => {
    const count = length < 100 ? 20_000 : (10 * sharedBytesMax.all) / length
    const wrong = []
    for (let i = 0; i < count; i++) {
      const text = length === 0 ? '' : `é${i % 2 === 0 ? i : i % 7}`.padEnd(length - 1, '.')
      if (sharedText(viewOf(Buffer.from(`x${text}y`)), 1, 1 + length) !== text) wrong.push(text)
    }
    expect(wrong).toEqual([])
  },
)
