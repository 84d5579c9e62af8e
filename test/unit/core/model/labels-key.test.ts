import { expect, it } from 'vitest'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { labelsKey } from '../../../../src/core/model/labels.ts'

it('different lists have different keys, also if they contain the separator or its escape', () => {
  const characters = ['', 'ÿ', '\0', '0', '1']
  const texts = [...new Set(characters.flatMap((a) => characters.map((b) => a + b)))]
  const lists = texts.flatMap((a) => [[a], ...texts.map((b) => [a, b])])
  expect(new Set(lists.map(labelsKey)).size).toBe(lists.length)
})

it("the server's own metrics tell values with the separator apart", () => {
  const gauge = new MetricsRegistry().gauge('g', 'G.', ['a', 'b'])
  gauge.labels('1ÿ2', '3').set(1)
  gauge.labels('1', '2ÿ3').set(2)
  gauge.remove('1', '2ÿ3')
  expect(gauge.samples().map(({ value }) => value)).toEqual([1])
})
