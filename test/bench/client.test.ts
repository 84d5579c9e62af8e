// What metrics cost a program, beside prom-client: calls with labels, an exposition, memory. BENCH=1 makes it 100,000
// series.
import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import type { ClientCosts } from '../support/client-load.ts'

const large = process.env['BENCH'] === '1'
const program = fileURLToPath(new URL('../support/client-load.ts', import.meta.url))

function costsOf(library: string): ClientCosts {
  // a young generation that is never full shows everything that is allocated
  const flags = ['--expose-gc', '--min-semi-space-size=512', '--max-semi-space-size=512']
  return JSON.parse(
    execFileSync(process.execPath, [...flags, program, library, large ? '100000' : '1000'], { encoding: 'utf8' }),
  ) as ClientCosts
}

it('the client costs less than prom-client', () => {
  const own = costsOf('promhive')
  const other = costsOf('prom-client')
  const ratio = (key: keyof ClientCosts): number => other[key] / own[key]
  for (const key of Object.keys(own) as (keyof ClientCosts)[]) {
    console.log(
      `${key}: ${own[key].toPrecision(3)}, prom-client ${other[key].toPrecision(3)} (${ratio(key).toFixed(1)} times)`,
    )
  }
  expect(own.bodyBytes / other.bodyBytes).toBeCloseTo(1, 2)
  if (!large) return
  for (const key of ['incNs', 'observeNs', 'exposeMs'] as const) expect(ratio(key), key).toBeGreaterThan(3)
  for (const key of ['exposeBytes', 'bytesPerSeries'] as const) expect(ratio(key), key).toBeGreaterThan(2)
})
