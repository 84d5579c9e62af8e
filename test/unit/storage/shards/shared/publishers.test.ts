import { expect, it } from 'vitest'
import { publisherEpochs, replaces, successorOf } from '../../../../../src/storage/shards/shared/publishers.ts'

/** `2:5` is epoch 5 of node 2. */
const idOf = (text) => text.split(':').reduce((node, epoch) => Number(node) * publisherEpochs + Number(epoch))

it.each([
  ['a newer epoch of its node', ['1:9', '3:9', '2:6'], '2:6'],
  ['no older epoch', ['2:4'], '0:0'],
  ['no other node', ['1:9', '3:0', '3:9'], '0:0'],
  ['nothing while it is known itself', ['2:5', '2:6'], '0:0'],
])('publisher 2:5 is superseded by %s', (_, known, successor) => {
  expect(successorOf(idOf('2:5'), new Map(known.map((one) => [idOf(one), {}])))).toBe(idOf(successor))
})

it.each([
  ['2:5', '2:4', true],
  ['2:5', '1:4', false],
  ['2:5', '0:4', true],
  ['0:5', '2:4', true],
])('publisher %s ends %s: %s', (id, earlier, expected) => expect(replaces(idOf(id), idOf(earlier))).toBe(expected))
