import { expect, it } from 'vitest'
import { smallBytesMax, WorkerOutbox } from '../../../../src/storage/shards/main/worker-outbox.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

it.each([[[3]], [[8]], [[0, 8]], [[3, smallBytesMax, smallBytesMax + 1, 9]]])(
  'records of %j bytes reach a worker unchanged',
  (lengths) => {
    const recordsOf = () =>
      lengths.map((length, i) => ({ shard: i, offset: 1, bytes: new Uint8Array(length).fill(i + 1) }))
    let received
    const outbox = new WorkerOutbox(
      new VirtualClock(0),
      (records, transfer) => (received = structuredClone(records, { transfer })),
    )
    for (const record of recordsOf()) outbox.add(record, false)
    outbox.flush()
    expect(received).toEqual(recordsOf())
    expect(received.filter(({ bytes }) => bytes.byteOffset % 8 !== 0)).toEqual([])
    if (lengths.length > 2)
      expect(received.map(({ bytes }) => bytes.buffer === received[0].bytes.buffer)).toEqual([true, true, false, true])
  },
)
