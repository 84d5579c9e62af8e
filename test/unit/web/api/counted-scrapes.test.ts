import { expect, it } from 'vitest'
import { countedScrapes } from '../../../../src/web/api/edge/counted-scrapes.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'

it('counts scrapes by their status, and those under way', async () => {
  const metrics = new MetricsRegistry()
  let isBroken = false
  const gather = countedScrapes(metrics, async () => {
    if (isBroken) throw new Error('broken')
    return metrics.gather()
  })
  const values = (families) =>
    families.flatMap(({ samples }) => samples.map(({ labels, value }) => [...labels, value].join(' ')))
  expect(values(await gather())).toEqual(['1', 'code 200 0', 'code 500 0', 'code 503 0'])
  isBroken = true
  await expect(gather()).rejects.toThrow('broken')
  isBroken = false
  expect(values(await gather())).toEqual(['1', 'code 200 1', 'code 500 1', 'code 503 0'])
})
