import { expect, it } from 'vitest'
import { globalSection, limitSection } from '../../../../src/config/operator/settings.ts'

it.each([
  ['0', '1MB', '1MB'],
  ['2MB', '1MB', '1MB'],
  ['1KB', '1MB', '1KB'],
  [undefined, '1MB', '1MB'],
  ['2MB', '0', '2MB'],
  ['2MB', undefined, '2MB'],
])('bodySizeLimit %s with an enforced limit of %s is %s', (bodySizeLimit, enforcedBodySizeLimit, limit) => {
  expect(limitSection({ bodySizeLimit }, { enforcedBodySizeLimit }).body_size_limit).toBe(limit)
  expect(globalSection({ bodySizeLimit, enforcedBodySizeLimit }).body_size_limit).toBe(limit)
})
