// Exports the series behind all refs of a shard's publishers, each with the time of its newest sample, encoded as
// records. A reader that starts in the middle of the log, such as remote write, needs them because it has missed the
// announcements. A publisher is one run of a node that writes records. It announces the labels of a series once, and
// then names the series by a number, its ref.
import { ByteWriter } from '../../../core/base/bytes.ts'
import { writeReplicaTag } from '../../../core/model/senders/replica-tag.ts'
import { markModulus, WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import type { Base } from '../../../../protocols/bus/peer-responses.ts'
import type { Shard } from './shard.ts'

/** Small records let a reader do other work in between. */
const seriesPerRecord = 2_000

export function announcedSeries({ publishers, head, applied, modulus }: Shard): Base {
  const labels = new ByteWriter(1024)
  const all = Array.from(publishers, ([publisher, { refs, replicas, lastSequence }]) => {
    const records: Uint8Array[] = []
    const builder = new WriteBatchBuilder()
    let count = 0
    // An entry is the series' number in the head + 1, or 0 for an unused ref
    refs.forEach((entry, ref) => {
      if (entry === 0) return
      labels.length = 0
      // A series from an HA pair gets a tag with its server, and with the state of its deduplication
      if (replicas?.[ref]) writeReplicaTag(replicas[ref], labels, head.replicas.base(entry - 1))
      head.writeLabels(entry - 1, labels)
      builder.announce(ref, labels.written())
      const newestMs = head.xor.times[entry - 1]!
      // This sample only carries the time, so its value is 0
      if (newestMs > -Infinity) builder.add(ref, newestMs, 0)
      if (++count % seriesPerRecord === 0) records.push(builder.encode(0))
    })
    // A modulus above 1 shows that the shard has split. The reader must learn that even if there are no series
    if (!builder.empty || modulus > 1) records.push(builder.encode(0))
    for (const record of records) markModulus(record, modulus)
    return { publisher, sequence: lastSequence, records }
  })
  return { offset: applied, publishers: all }
}
