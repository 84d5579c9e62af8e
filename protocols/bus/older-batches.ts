// Reads the announcements of write batches that only old logs contain, which lack the creation times of series.
import { ByteReader, ByteWriter } from '../../src/core/base/bytes.ts'

/** Writes such announcements in today's form (announcements.ts), with a creation time of 0. */
export function fromUndatedAnnouncements(bytes: Uint8Array): Uint8Array {
  const out = new ByteWriter(bytes.length + 64)
  const reader = new ByteReader(bytes)
  const createdUsStep = 0
  while (reader.remaining() > 0) {
    const refStep = reader.varint()
    const prefix = reader.uvarint()
    const suffix = reader.uvarint()
    const labels = reader.raw(reader.uvarint())
    out.varint(refStep)
    for (const number of [createdUsStep, prefix, suffix, labels.length]) out.uvarint(number)
    out.raw(labels)
  }
  return out.written()
}
