import { expect, it } from 'vitest'
import { openCursor } from '../../../../protocols/exposition/read.ts'
import { protoTypes } from '../../../support/metric-family.ts'
import { bodyOf } from '../../../twin/ingestion/bodies.ts'

function fingerprints(labelSets) {
  const metrics = labelSets.map((labels) => ({ labels, value: 1 }))
  const cursor = openCursor(
    bodyOf([{ name: 'm', type: protoTypes.gauge, metrics }], 'protobuf'),
    'protobuf',
    {},
    1,
    null,
  )
  const found = []
  for (let kind = cursor.next(); kind !== 'end'; kind = cursor.next())
    if (kind === 'series') found.push(structuredClone(cursor.fingerprint))
  return found
}

it('in protobuf, the order of labels does not change the fingerprint', () => {
  const [first, ...others] = fingerprints([
    { a: '1', b: '2' },
    { b: '2', a: '1' },
  ])
  expect(others).toEqual([first])
})

it('values that are exchanged between labels change both halves of it', () => {
  const all = fingerprints(Array.from({ length: 4096 }, (_, i) => ({ a: String(i >> 6), b: String(i & 63) })))
  for (const half of ['high', 'low']) expect(new Set(all.map((one) => one[half])).size).toBe(4096)
})
