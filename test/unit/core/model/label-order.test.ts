import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { orderOf } from '../../../../src/core/model/label-order.ts'
import { compareLabels, labelsFrom } from '../../../../src/core/model/labels.ts'

it('is the order of comparing label sets, equal ones as given', async () => {
  const word = fc.constantFrom('', 'a', 'b', 'aa', 'ab', '10', '2', 'é', '\uffff', '\u{1f600}')
  const labels = fc
    .array(fc.tuple(fc.constantFrom('__name__', 'A', 'i', 'job', 'z'), word), { maxLength: 5 })
    .map(labelsFrom)
  await fc.assert(
    fc.property(fc.array(labels, { maxLength: 200, size: 'max' }), (sets) => {
      const expected = sets.map((_, i) => i).sort((a, b) => compareLabels(sets[a]!, sets[b]!))
      expect([...orderOf(sets)]).toEqual(expected)
    }),
  )
})
