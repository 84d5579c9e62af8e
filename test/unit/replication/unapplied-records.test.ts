import { expect, it } from 'vitest'
import { currentProtocol } from '../../../protocols/bus/protocol.ts'
import { UnappliedRecords } from '../../../src/replication/reading/unapplied-records.ts'

it.each([
  ['has opened its storage', { freeBytes: 1 }, []],
  ['is starting', undefined, ['b']],
])('a receiver that only sends heartbeats, and %s, is named if its spool is unknown', (_, disk, named) => {
  const receiver = {
    number: 2,
    name: 'b',
    state: 'member',
    receivesWrites: true,
    incarnation: {},
    reads: currentProtocol,
  }
  const membership = {
    number: 1,
    table: { nodes: [receiver] },
    isPartitioned: false,
    sinceHeartbeatMs: () => 0,
    diskOf: () => disk,
    unappliedOf: () => [],
  }
  expect(new UnappliedRecords(membership).unreachableReceivers(() => false)).toEqual(named)
})
