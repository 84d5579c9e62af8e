// Ranges that are handled four bytes at a time give the same as single bytes, at every length and place.
import { expect, it } from 'vitest'
import { commonPrefix, commonSuffix, copyRange, viewOf } from '../../../../src/core/base/byte-ranges.ts'
import { hashBytes, hashRange } from '../../../../src/core/model/label-bytes.ts'

const bytes = Uint8Array.from({ length: 24 }, (_, i) => 250 - i * 7).subarray(3)

it('finds the first and the last difference', () => {
  for (let at = 0; at < bytes.length; at++) {
    const x = viewOf(bytes)
    const y = viewOf(Uint8Array.of(0, ...bytes.with(at, 1)))
    for (let most = 0; most <= bytes.length; most++) {
      expect(commonPrefix(x, 0, y, 1, most)).toBe(Math.min(at, most))
      expect(commonSuffix(x, bytes.length, y, bytes.length + 1, most)).toBe(Math.min(bytes.length - 1 - at, most))
    }
  }
})

it('copies and hashes nothing but the range', () => {
  for (let length = 0; length <= bytes.length - 2; length++) {
    const target = new Uint8Array(length + 2)
    copyRange(viewOf(bytes), 2, viewOf(target), 1, length)
    expect([...target]).toEqual([0, ...bytes.subarray(2, 2 + length), 0])
    expect(hashRange(viewOf(bytes), 2, 2 + length, 7)).toBe(hashBytes(bytes, 2, 2 + length, 7) | 0)
  }
})
