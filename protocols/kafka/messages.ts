// Requests of a Kafka producer, and the broker's answers: Metadata (version 4) and Produce (version 3), which every broker since 0.11 supports, 4.x
// included. Spec: kafka.apache.org/protocol, "Record Batch" in its documentation.
import { ByteReader, ByteWriter } from '../../src/base/bytes.ts'
import { crc32c } from '../../src/base/crc32c.ts'
import { largest } from '../../src/base/extremes.ts'

export type KafkaCall = Readonly<{ key: number; version: number }>
export const metadataCall: KafkaCall = { key: 3, version: 4 }
export const produceCall: KafkaCall = { key: 0, version: 3 }

/** The compressions of a batch; the index is Kafka's number. */
export const kafkaCodecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
export type KafkaCodec = (typeof kafkaCodecs)[number]

class KafkaWriter extends ByteWriter {
  i16(value: number): void {
    this.u8((value >> 8) & 0xff)
    this.u8(value & 0xff)
  }
  i32(value: number): void {
    this.u32be(value >>> 0)
  }
  i64(value: number): void {
    this.i32(Math.floor(value / 2 ** 32))
    this.i32(value)
  }
  name(text: string): void {
    const bytes = utf8.encode(text)
    this.i16(bytes.length)
    this.raw(bytes)
  }
}
const utf8 = new TextEncoder()

class KafkaReader extends ByteReader {
  i16(): number {
    return (((this.u8() << 8) | this.u8()) << 16) >> 16
  }
  i32(): number {
    return this.u32be() | 0
  }
  /** Reads a text; '' for null. */
  name(): string {
    const length = this.i16()
    return length < 0 ? '' : new TextDecoder().decode(this.raw(length))
  }
  list<T>(one: () => T): T[] {
    const count = this.i32()
    // each item takes at least one byte
    if (count > this.remaining()) throw this.short(count)
    return Array.from({ length: Math.max(0, count) }, one)
  }
}

/** A request, preceded by its length. The answer contains the same `id`. */
export function kafkaRequest({ key, version }: KafkaCall, id: number, client: string, body: Uint8Array): Uint8Array {
  const writer = new KafkaWriter(body.length + 64)
  writer.i32(0)
  writer.i16(key)
  writer.i16(version)
  writer.i32(id)
  writer.name(client)
  writer.raw(body)
  writer.view.setInt32(0, writer.length - 4)
  return writer.written()
}

export function metadataRequest(topic: string): Uint8Array {
  const writer = new KafkaWriter()
  writer.i32(1)
  writer.name(topic)
  writer.u8(0) // does not create a missing topic
  return writer.written()
}

export type KafkaTopic = Readonly<{
  /** The broker's error code; 0 for none. */
  problem: number
  /** The address of each partition's leader, by partition number; null while a partition has no leader. */
  leaders: readonly (Readonly<{ host: string; port: number }> | null)[]
}>

/** Reads the first topic of the answer to `metadataRequest`. Throws PromhiveError DECODE. */
export function readMetadata(answer: Uint8Array): KafkaTopic {
  const reader = new KafkaReader(answer)
  reader.i32()
  const brokers = new Map(
    reader.list(() => {
      const broker = [reader.i32(), { host: reader.name(), port: reader.i32() }] as const
      reader.name()
      return broker
    }),
  )
  reader.name()
  reader.i32()
  const [topic] = reader.list(() => {
    const problem = reader.i16()
    reader.name()
    reader.u8()
    const partitions = reader.list(() => {
      reader.i16()
      const [index, leader] = [reader.i32(), reader.i32()]
      for (let i = 0; i < 2; i++) reader.list(() => reader.i32())
      return { index, leader }
    })
    return { problem, leaders: partitions.sort((a, b) => a.index - b.index).map(({ leader }) => brokers.get(leader) ?? null) }
  })
  return topic ?? { problem: 3, leaders: [] }
}

export type KafkaRecord = Readonly<{ timeMs: number; value: Uint8Array }>

/** Encodes records with the same key, each preceded by its length, for compression. */
export function kafkaRecords(key: Uint8Array, records: readonly KafkaRecord[]): Uint8Array {
  const [writer, record] = [new KafkaWriter(1 << 12), new KafkaWriter(1 << 10)]
  for (const [i, { timeMs, value }] of records.entries()) {
    record.length = 0
    record.u8(0)
    record.varint(timeMs - records[0]!.timeMs)
    record.varint(i)
    record.varint(key.length)
    record.raw(key)
    record.varint(value.length)
    record.raw(value)
    record.varint(0)
    writer.varint(record.length)
    writer.raw(record.written())
  }
  return writer.written()
}

/** A batch of records. @param packed the output of `kafkaRecords` for these records, compressed with the codec. */
export function kafkaBatch(records: readonly KafkaRecord[], packed: Uint8Array, codec: KafkaCodec): Uint8Array {
  const writer = new KafkaWriter(packed.length + 64)
  writer.i64(0)
  writer.i32(0) // length of the rest
  writer.i32(-1)
  writer.u8(2)
  writer.i32(0) // checksum of the rest
  const start = writer.length
  writer.i16(kafkaCodecs.indexOf(codec))
  writer.i32(records.length - 1)
  writer.i64(records[0]!.timeMs)
  writer.i64(largest(records.map(({ timeMs }) => timeMs)))
  writer.i64(-1) // producer, epoch and sequence, which are only needed to detect duplicates
  writer.i16(-1)
  writer.i32(-1)
  writer.i32(records.length)
  writer.raw(packed)
  writer.view.setInt32(8, writer.length - 12)
  writer.view.setUint32(start - 4, crc32c(writer.bytes, start, writer.length))
  return writer.written()
}

/** @param acks which brokers must have the batch before the answer: 0 none, and there is no answer; 1 the leader; −1 all replicas. */
export function produceRequest(topic: string, partition: number, batch: Uint8Array, acks: number, timeoutMs: number): Uint8Array {
  const writer = new KafkaWriter(batch.length + 64)
  writer.i16(-1)
  writer.i16(acks)
  writer.i32(timeoutMs)
  writer.i32(1)
  writer.name(topic)
  writer.i32(1)
  writer.i32(partition)
  writer.i32(batch.length)
  writer.raw(batch)
  return writer.written()
}

/** Reads the broker's error code for a batch; 0 for none. Throws PromhiveError DECODE. */
export function readProduced(answer: Uint8Array): number {
  const reader = new KafkaReader(answer)
  const [problem] = reader.list(() => {
    reader.name()
    const [first] = reader.list(() => {
      reader.i32()
      const code = reader.i16()
      reader.raw(16)
      return code
    })
    return first
  })
  return problem ?? -1
}

/** The partition that Kafka's own clients choose for a key, by murmur2. */
export function partitionOf(key: Uint8Array, partitions: number): number {
  const m = 0x5bd1e995
  let hash = 0x9747b28c ^ key.length
  const whole = key.length & ~3
  for (let i = 0; i < whole; i += 4) {
    let k = Math.imul(key[i]! | (key[i + 1]! << 8) | (key[i + 2]! << 16) | (key[i + 3]! << 24), m)
    k = Math.imul(k ^ (k >>> 24), m)
    hash = Math.imul(hash, m) ^ k
  }
  for (let i = key.length - 1; i >= whole; i--) hash ^= key[i]! << (8 * (i - whole))
  if (whole < key.length) hash = Math.imul(hash, m)
  hash = Math.imul(hash ^ (hash >>> 13), m)
  return ((hash ^ (hash >>> 15)) & 0x7fffffff) % partitions
}

/** Writes an LZ4 frame with uncompressed blocks, which every reader accepts. */
export function lz4Frame(bytes: Uint8Array): Uint8Array {
  const writer = new ByteWriter(bytes.length + 32)
  writer.raw(Uint8Array.of(0x04, 0x22, 0x4d, 0x18, 0x60, 0x70, 0x73))
  for (let at = 0; at < bytes.length; at += 4 << 20) {
    const block = bytes.subarray(at, at + (4 << 20))
    writer.u32((block.length | 0x80000000) >>> 0)
    writer.raw(block)
  }
  writer.u32(0)
  return writer.written()
}
