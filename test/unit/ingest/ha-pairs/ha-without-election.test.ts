// The choice between the servers of an HA pair: simulated pairs first, then each threshold from both sides.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { PairRows, verdict } from '../../../../src/ingest/ha-pairs/series-state.ts'
import { judgeWithoutElection } from '../../../../src/ingest/ha-pairs/older-series-rule.ts'
import { flawsOf, pairFaults, pairSamples } from '../../../support/storage/ha-pair.ts'

const seeds = process.env['LONG'] === '1' ? 2_000 : 30

function stored(samples) {
  const choice = new PairRows()
  const kept = samples.filter(
    ({ series, replica, timeMs, value }) =>
      judgeWithoutElection(choice, series, replica, timeMs, value === null) === verdict.store,
  )
  return [...Map.groupBy(kept, ({ series }) => series).values()]
}

describe.each([1_000, 5_000, 15_000, 60_000, 120_000, 600_000])('at an interval of %i ms', (stepMs) => {
  it('all series of a healthy pair settle on one server', () => {
    for (let seed = 0; seed < seeds; seed++) {
      const settledMs = 5 * stepMs + 10_000
      const all = stored(pairSamples(seededRng(seed), { stepMs, endMs: settledMs + 20 * stepMs, series: 4 }))
      const later = all.map((samples) => samples.filter(({ timeMs }) => timeMs >= settledMs))
      for (const samples of all) expect(flawsOf(samples).resets, `seed ${seed}`).toBe(0)
      // where queues hold samples back for a whole step, a series may change its server and return before it has
      // learned this
      const changes = later.map(
        (samples) => samples.filter(({ replica }, i) => i > 0 && replica !== samples[i - 1].replica).length,
      )
      expect(Math.max(...changes), `seed ${seed}`).toBeLessThanOrEqual(stepMs <= 5_000 ? 2 : 0)
      if (stepMs > 5_000)
        expect(new Set(later.flat().map(({ replica }) => replica)), `seed ${seed}`).toEqual(new Set([1]))
    }
  })

  it('servers that fail in turn cause no reset and no long gap', () => {
    for (let seed = 0; seed < seeds; seed++) {
      const rng = seededRng(seed)
      const endMs = 60 * stepMs + 400_000
      for (const samples of stored(
        pairSamples(rng, { stepMs, endMs, series: 2, faults: pairFaults(rng, stepMs, endMs) }),
      )) {
        const { resets, markers, gapMs } = flawsOf(samples)
        expect(resets, `seed ${seed}`).toBe(0)
        // the active replica may return while the sample with which the standby would take over is being scraped or
        // queued
        expect(gapMs, `seed ${seed}`).toBeLessThanOrEqual(
          2 * stepMs + Math.min(Math.max(stepMs / 2, 7_500), 30_000) + 7_000,
        )
        if (stepMs >= 15_000) expect(markers, `seed ${seed}`).toBe(0)
      }
    }
  })

  it('a series ends when both servers have ended it', () => {
    for (let seed = 0; seed < seeds; seed++) {
      const rng = seededRng(seed)
      const faults = [1, 2].map((replica) => ({
        replica,
        kind: 'blind',
        fromMs: 10 * stepMs + rng.below(3 * stepMs),
        toMs: Infinity,
      }))
      for (const samples of stored(pairSamples(rng, { stepMs, endMs: 20 * stepMs, series: 2, faults })))
        expect(samples.at(-1).value, `seed ${seed}`).toBeNull()
    }
  })
})

/**
 * `b15` is a sample of replica b at 15 s, and `b15!` a staleness marker. Replica a is preferred. Returns the samples
 * that are stored.
 */
function check(script: string): string {
  const choice = new PairRows()
  const judged = script.split(' ').map((word) => {
    const result = judgeWithoutElection(
      choice,
      0,
      word.charCodeAt(0),
      parseFloat(word.slice(1)) * 1000,
      word.endsWith('!'),
    )
    return result === verdict.store ? word : result === verdict.late ? `late:${word}` : ''
  })
  return judged.filter(Boolean).join(' ')
}

it.each([
  ['a lone sender is not judged', 'a0 a15 a15 a7 a30!', 'a0 a15 a15 a7 a30!'],
  ['the standby takes over after a step and a half', 'a0 a15 b37.501 b52', 'a0 a15 b37.501 b52'],
  ['and not earlier', 'a0 a15 b37.5', 'a0 a15'],
  ['the margin is twice the observed lag', 'a0 a4 b9.5 a8 a12 b14.5 b18.5', 'a0 a4 a8 a12'],
  ['and no more', 'a0 a4 b9.5 a8 a12 b15.1 b19.1', 'a0 a4 a8 a12 b19.1'],
  ['the margin grows with the step', 'a0 a120 b270', 'a0 a120'],
  ['up to 30 s', 'a0 a120 b270.001', 'a0 a120 b270.001'],
  ['an unknown step is a minute', 'a0 b90 c90.001', 'a0 c90.001'],
  ['the preferred replica takes over at once half a step later', 'b0 b15 a22.5 b30', 'b0 b15 a22.5'],
  ['and skips a sample that is closer', 'b0 b15 a22.4 b30 a37.4', 'b0 b15 a37.4'],
  ['it must have caught up', 'b0 b15 a11.25 b30', 'b0 b15 b30'],
  ['to within half the margin', 'b0 b15 a11.3 b30 a26.3', 'b0 b15 a26.3'],
  ['a backlog is dropped', 'a0 a15 b40 b55 b70 a30 a45 a60 b85', 'a0 a15 b40 b55 b70 b85'],
  [
    'a repeated sample is late only within the turn of its replica',
    'a0 a15 b40 b55 a15 b25 b22',
    'a0 a15 b40 b55 late:b25',
  ],
  ['a marker of the standby ends nothing', 'a0 b5 a15 b20! a30', 'a0 a15 a30'],
  ['nor does one of the active replica, if the standby continues', 'a0 b5 a15 b20 a30! b35', 'a0 a15 b35'],
  ['the second marker ends the series', 'a0 b5 a15 b20 a30! b35!', 'a0 a15 b35!'],
  ['a marker is stored if the standby is down', 'a0 b5 a15 a30 a45!', 'a0 a15 a30 a45!'],
  ['any replica continues a series that has ended', 'a0 a15 a30! b31', 'a0 a15 a30! b31'],
  ['an outage of both does not delay the next change', 'a0 a15 a3000 b3050', 'a0 a15 a3000 b3050'],
])('%s', (_, script, expected) => expect(check(script)).toBe(expected))
