// Three or five Alertmanagers in virtual time, with faults drawn from a seed: test/support/alertmanager/lives.ts.
// SIM_SEED=17 runs one seed and prints what was told. LONG=1 runs thousands.
import { expect, it } from 'vitest'
import { mistakes } from '../support/alertmanager/cluster.ts'
import { live } from '../support/alertmanager/lives.ts'

const one = process.env['SIM_SEED']
const seeds =
  one !== undefined ? [Number(one)] : Array.from({ length: process.env['LONG'] === '1' ? 5000 : 6 }, (_, i) => i)

it(
  'sends every alert, and no duplicate notification without a fault',
  { timeout: 60_000 + seeds.length * 2000 },
  async () => {
    const failed: string[] = []
    for (const seed of seeds) {
      const { fault, problems, trace } = await live(seed)
      if (one !== undefined) console.log(trace())
      if (problems.length > 0)
        failed.push(
          `SIM_SEED=${seed} npx vitest run test/sim/alertmanager-cluster.test.ts (${fault})\n  ${problems.join('\n  ')}`,
        )
    }
    expect(failed.join('\n')).toBe('')
  },
)

it.each(mistakes)('finds the mistake that %s', { timeout: 60_000 }, async (mistake) => {
  for (let seed = 0; seed < 100; seed++) if ((await live(seed, mistake)).problems.length > 0) return
  throw new Error('no seed finds it')
})
