import { expect, it } from 'vitest'
import { MetadataByName } from '../../../../src/web/api/prometheus/search-metadata.ts'

it.each([
  ['requests', 'counter'],
  ['requests_total', 'counter'],
  ['requests_sum', undefined],
  ['requests_created', undefined],
  ['old_total', 'counter'],
  ['old_total_total', undefined],
  ['seconds_bucket', 'histogram'],
  ['seconds_count', 'histogram'],
  ['seconds_gsum', undefined],
  ['size_gcount', 'gaugehistogram'],
  ['mixed', 'gauge'],
  ['mixed_sum', 'summary'],
  ['build_info', 'info'],
  ['up', undefined],
  ['no_such', undefined],
])('%s has the metadata of its family: %s', (name, type) => {
  const metadata = new MetadataByName()
  for (const [family, ofType] of [
    ['requests', 'counter'],
    ['old_total', 'counter'],
    ['seconds', 'histogram'],
    ['size', 'gaugehistogram'],
    ['mixed', 'gauge'],
    ['mixed', 'summary'],
    ['build', 'info'],
  ] as const) {
    metadata.add(family, { type: ofType, help: 'first', unit: '' })
    metadata.add(family, { type: ofType, help: 'second', unit: '' })
  }
  expect(metadata.lookUp(name)).toEqual(type === undefined ? undefined : { type, help: 'first', unit: '' })
})
