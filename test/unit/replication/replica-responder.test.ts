// A query has no warning if some node is sure of the end of a log. A node without a replica must not mistake a lost log
// for a short one.
import { expect, it } from 'vitest'
import { ReplicaResponder } from '../../../src/replication/reading/replica-responder.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

function responderOf({ end, exists = true, written = 0, first = 1 }, membership = {}) {
  const row = { ready: [2, 3], learning: [], ...(first > 1 && { logs: [{ first, base: 0 }] }) }
  return new ReplicaResponder({
    membership: { table: { rows: [row], revision: 1 }, isPartitioned: false, fullNodes: new Set(), ...membership },
    workers: { holds: () => false, isFollowing: () => true, positionOf: () => null },
    log: { exists: async () => exists },
    hiveLog: {
      status: {
        endOf: async () => end,
        unsureMs: 0,
        confirmed: { firstEnd: () => undefined, completeMs: () => -Infinity },
      },
      writer: () => ({ written, discardedTo: 0, ackedTo: 0 }),
      spool: { whenLoaded: async () => {} },
      newestSpooled: () => [],
    },
    clock: simulatedClock(),
  })
}

it.each([
  ['has records', { end: 100 }, true],
  ['is still empty', { end: 0 }, true],
  ['is missing', { end: 0, exists: false }, false],
  ['ends at a record that this node has written', { end: 100, written: 100 }, true],
  ['lacks a record that this node has written', { end: 99, written: 100 }, false],
  ['has just replaced a lost one', { end: 2 ** 32 - 1, first: 2 ** 32 }, true],
  ['is older than the one in the table', { end: 100, first: 2 ** 32 }, false],
])('the stream %s: %j is sure: %s', async (_, stream, isSure) => {
  expect((await responderOf(stream).view([0], 1)).isSure).toEqual([isSure])
})

it('lists the members in contact under the released name, while NATS lacks the table', async () => {
  const responder = responderOf({ end: 0 }, { membersWithoutTable: [1, 3] })
  expect((await responder.view([], 1)).here).toEqual([1, 3])
})
