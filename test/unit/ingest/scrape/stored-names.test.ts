import { expect, it } from 'vitest'
import { StoredNames } from '../../../../src/ingest/scrape/stored-names.ts'

it.each([
  [[], ['a']],
  [[null, null], []],
  [[null, 'bb', 'bb', null], ['bb']],
  [
    ['a', 'bb', null, 'a', 'cc'],
    ['a', 'bb', 'cc'],
  ],
])('a family whose series are stored as %j is reported as %j', (stored, expected) => {
  const names = new StoredNames()
  for (const name of stored) names.note('a', name)
  expect(names.apply([{ family: 'a', type: 'gauge', help: '', unit: '' }]).map(({ family }) => family)).toEqual(
    expected,
  )
})
