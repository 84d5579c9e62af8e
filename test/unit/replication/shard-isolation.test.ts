// A node gets only the isolation of the shards that it reads, and hides the same records in them.
import { expect, it } from 'vitest'
import { narrowIsolation, questionOf } from '../../../src/replication/reading/shard-isolation.ts'
import { operations } from '../../../src/storage/shards/shared/operations.ts'

const unfinishedIn = (shard) => [shard, 9, 0, 5]
const unackedIn = (shard) => [shard, 8]
const hidden = {
  publisher: 7,
  sequences: [10, 11],
  unfinished: [0, 1].map(unfinishedIn),
  unacked: [0, 1].map(unackedIn),
}

function received(isolation, shards) {
  const sent = narrowIsolation({ operation: operations.runLeaves.name, question: { isolation }, shards })
  expect(sent.question.isolation).toEqual([])
  return questionOf(sent).isolation
}

it('keeps what is hidden in the shards that are read, and hides nothing in a new shard', () => {
  expect(received([hidden], [2, 1])).toEqual([
    { publisher: 7, sequences: [undefined, 11, Infinity], unfinished: [unfinishedIn(1)], unacked: [unackedIn(1)] },
  ])
})

it('takes the report of an older node, which lists no unacked records', () => {
  const older = { publisher: 7, sequences: [10], unfinished: [] }
  expect(received([older], [0])).toEqual([older])
})

it('leaves other operations as they are', () => {
  const request = { operation: operations.status.name, question: null, shards: [0] }

  expect(narrowIsolation(request)).toBe(request)
  expect(questionOf(request)).toBeNull()
})
