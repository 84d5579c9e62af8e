import { expect, it } from 'vitest'
import { UnackedRecords } from '../../../src/replication/writing/unacked-records.ts'
import { strictInvariants } from '../../support/hive/writer.ts'

const sent = (sequence, offset = sequence, sentMs = 0) => ({ record: { publisher: 1, sequence }, offset, sentMs })
function listOf(...sequences) {
  const acked = []
  const list = new UnackedRecords(
    ({ record, offset, sentMs }) => acked.push([record.sequence, offset, sentMs]),
    strictInvariants,
  )
  for (const sequence of sequences) list.add(sent(sequence))
  return { list, acked, states: () => list.all.map(({ record, state }) => `${record.sequence} ${state.kind}`) }
}

it('keeps records in the order of their sequences, and a lost record only once', () => {
  const { list, states } = listOf(4, 2, 3)
  expect(states()).toEqual(['2 accepted', '3 accepted', '4 accepted'])
  list.lose([sent(5), sent(3), sent(1)])
  expect(states()).toEqual(['1 lost', '2 lost', '3 lost', '4 lost', '5 lost'])
})

it('releases a lost record only when it has been resent and acked', () => {
  const { list, acked, states } = listOf(1, 2)
  list.lose([])
  list.ack(100)
  list.resent(sent(2, 99))
  expect(states()).toEqual(['1 lost', '2 lost'])
  list.resent(sent(1, 100, 7))
  list.resent(sent(2, 101))
  expect([acked, states()]).toEqual([[[1, 100, 7]], ['2 resent']])
})

it('leaves an acked record to the spool if the spool takes it', () => {
  const { list, acked } = listOf(1, 2)
  const records = list.beginSpooling()
  list.ack(2)
  list.endSpooling(records, new Set([records[0]]))
  expect([acked, list.all]).toEqual([[[2, 2, 0]], []])
})

it('releases an acked record behind a record that is being spooled', () => {
  const { list, acked, states } = listOf(1)
  list.beginSpooling()
  for (const sequence of [2, 3]) list.add(sent(sequence))
  list.ack(2)
  expect([acked, states()]).toEqual([[[2, 2, 0]], ['1 accepted', '3 accepted']])
})

// With a full disk, the list grows for as long as no replica acks
it('does not read the whole list to add, resend or ack one record', () => {
  const { list, acked } = listOf()
  const count = 1_000
  let reads = 0
  const records = Array.from(
    { length: count },
    (_, i) => new Proxy(sent(i).record, { get: (record, key) => (reads++, record[key]) }),
  )
  records.forEach((record, i) => list.add({ record, offset: 1 + i, sentMs: 0 }))
  list.lose([])
  records.forEach((record, i) => list.resent({ record, offset: 1 + count + i, sentMs: 0 }))
  records.forEach((_, i) => list.ack(1 + count + i))
  expect(reads / count).toBeLessThan(50)
  expect([acked.length, list.all]).toEqual([count, []])
})
