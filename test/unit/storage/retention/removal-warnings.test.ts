// What commands and pages say of samples that the retention will remove.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import {
  readStatedRetention,
  removalWarnings,
  stateRetention,
} from '../../../../src/storage/retention/stated-retention.ts'
import { silentRuleWarnings } from '../../../../src/storage/retention/usage/idle-rules.ts'
import { rulesOf } from '../../../support/storage/retention-rules.ts'

const dayMs = 86_400_000
const nowMs = Date.UTC(2027, 0, 31)

it.each([
  { days: 20, expected: [] },
  { days: 29, expected: [/2d after it has found them: all other series from before 2027-01-03 \(kept for 30d\)\./] },
  { days: 400, expected: [/retention is 1y.* before 2026-01-31 without a delay/, /: all other series from/] },
])('says what a server removes of added samples that are $days days old', ({ days, expected }) => {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/data/promhive')
  expect(readStatedRetention(disk, '/data')).toBeNull()

  const retention = { timeMs: 365 * dayMs, hasSizeLimit: false, ...rulesOf({ up: '1y', '': '30d' }, '2d') }
  stateRetention(disk, '/data', retention, silentLogger)
  const warnings = removalWarnings(readStatedRetention(disk, '/data'), { oldestMs: nowMs - days * dayMs, nowMs })
  expect(warnings).toEqual(expected.map((pattern) => expect.stringMatching(pattern)))
})

it('warns of a long rule that has stored series, but gets no new samples', async () => {
  const { rules } = rulesOf({ renamed: '2y', scraped: '2y', absent: '2y', ended: '3d', '': '30d' })
  const stored = { totals: new Map([0, 1, 3, 4].map((rule) => [rule, {}])), head: new Map([[1, {}]]) }
  const hasSeries = async ([{ value }], sinceMs) => value === 'scraped' || sinceMs < nowMs - 2 * dayMs
  expect(await silentRuleWarnings(rules, { stored, nowMs }, { hasSeries })).toEqual([
    expect.stringContaining('the rule for renamed gets no new samples'),
  ])
})
