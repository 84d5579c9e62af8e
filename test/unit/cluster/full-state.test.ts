import { expect, it } from 'vitest'
import { encodeStatesWithin } from '../../../cluster/gossip/full-state.ts'
import { decodeFullState } from '../../../protocols/alertmanager/cluster.ts'
import { encodeDelimited, splitDelimited } from '../../../protocols/alertmanager/delimited.ts'
import { seededRng } from '../../../src/core/base/rng.ts'

it('a state that is too large arrives in several exchanges', () => {
  const rng = seededRng(1)
  const data = Buffer.concat(Array.from({ length: 1000 }, (_, i) => encodeDelimited(Buffer.from(`message ${i}`))))
  const parts = [
    { key: 'nfl', data },
    { key: 'sil', data: data.subarray(0, 0) },
  ]
  expect(decodeFullState(encodeStatesWithin(parts, data.length + 200, rng))[0]!.data).toHaveLength(data.length)
  const arrived = new Set<string>()
  let exchanges = 0
  for (; arrived.size < 1000 && exchanges < 50; exchanges++) {
    const state = encodeStatesWithin(parts, 5000, rng)
    expect(state.length).toBeLessThanOrEqual(5000)
    const part = decodeFullState(state)[0]!.data
    expect(splitDelimited(part, ({ message }) => arrived.add(Buffer.from(message).toString()))).toBe(part.length)
  }
  expect(arrived.size).toBe(1000)
})
