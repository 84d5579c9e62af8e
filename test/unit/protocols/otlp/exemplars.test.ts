import { expect, it } from 'vitest'
import { readExemplars } from '../../../../protocols/otlp/exemplars.ts'
import { ProtoReader, ProtoWriter } from '../../../../protocols/remote/protobuf.ts'

it.each([
  [128, true],
  [129, false],
])('an exemplar with %d characters of labels keeps its attributes: %s', (characters, isKept) => {
  const span = ['span_id', '0101010101010101']
  const value = 'é'.repeat(characters - span.join('').length - 1)
  const point = new ProtoWriter(512)
  point.message(5, () => {
    point.data(4, new Uint8Array(8).fill(1))
    point.message(7, () => {
      point.string(1, 'a')
      point.message(2, () => point.string(1, value))
    })
  })
  const [exemplar] = readExemplars(new ProtoReader(point.written()), 0, point.length, 0x2a)
  expect(exemplar!.labels).toEqual(isKept ? ['a', value, ...span] : span)
})
