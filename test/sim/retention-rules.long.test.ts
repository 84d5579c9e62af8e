import { expect, it } from 'vitest'
import { liveWithRules } from '../support/storage/retention-life.ts'

it.each(Array.from({ length: 12 }, (_, i) => i + 2))(
  'keeps what the rules keep for three months: seed %i',
  async (seed) => {
    const { problems, removed } = await liveWithRules(seed, 90)
    expect(problems).toEqual([])
    expect(removed).toBeGreaterThan(100)
  },
)
