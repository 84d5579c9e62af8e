// Finds the labels that the series of a remote-write message have in common, without decoding its samples. These
// include the external labels of its sender. write-v1.ts and write-v2.ts describe the messages.
//
// Only some series are read, so the result may have labels that others lack. Each label is returned as a hash.
import { crc32 } from '../../src/core/base/crc32.ts'
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { firstCapacity, growTo } from '../../src/core/base/grow-column.ts'
import { metricNameLabel } from '../../src/core/model/labels.ts'
import { ProtoReader } from './protobuf.ts'

const v1Tags = { series: 0x0a, label: 0x0a, name: 0x0a, value: 0x12 } as const
const v2Tags = { symbol: 0x22, series: 0x2a, packedRefs: 0x0a } as const

/** About this many series are read, evenly spread over the message. */
const seriesReadCount = 16
/** Further labels of a series are ignored. */
const labelsMax = 64
const metricNameHash = crc32(utf8Bytes(metricNameLabel))

/** Reads the labels of the series at the reader, up to its `end`. */
type ReadSeries = (reader: ProtoReader) => number[]

/**
 * The hashes of the common labels of the message in bytes[0, length), without the metric name; null if it has no
 * series. Throws PromhiveError DECODE.
 */
export function commonLabelHashes(version: 1 | 2, bytes: Uint8Array, length: number): number[] | null {
  const reader = new ProtoReader(bytes, length)
  const seriesTag = version === 1 ? v1Tags.series : v2Tags.series
  const readSeries = version === 1 ? readV1Series : v2SeriesReader(bytes, length)

  let common: number[] | null = null
  let nextReadAt = 0
  while (reader.at < length) {
    const tag = reader.tag()
    if (tag !== seriesTag) {
      reader.skip(tag)
      continue
    }

    const end = reader.readFieldEnd()
    if (end > nextReadAt || end === length) {
      nextReadAt = end + length / seriesReadCount
      reader.end = end
      const hashes = readSeries(reader)
      common = (common ?? hashes).filter((hash: number) => hashes.includes(hash))
      reader.end = length
    }
    reader.at = end
  }
  return common
}

function addLabel(hashes: number[], name: Uint8Array, value: Uint8Array): void {
  const nameHash = crc32(name)
  if (nameHash !== metricNameHash) hashes.push(crc32(value, nameHash))
}

function readField(reader: ProtoReader): Uint8Array {
  const end = reader.readFieldEnd()
  const field = reader.bytes.subarray(reader.at, end)
  reader.at = end
  return field
}

/** Senders put the labels first, and a label's name before its value. Reading ends at anything else. */
function readV1Series(reader: ProtoReader): number[] {
  const hashes: number[] = []
  for (let count = 0; count < labelsMax && reader.at < reader.end && reader.tag() === v1Tags.label; count++) {
    const end = reader.readFieldEnd()
    const name = reader.at < end && reader.tag() === v1Tags.name ? readField(reader) : null
    const value = reader.at < end && reader.tag() === v1Tags.value ? readField(reader) : null
    if (name !== null && value !== null) addLabel(hashes, name, value)
    reader.at = end
  }
  return hashes
}

function v2SeriesReader(bytes: Uint8Array, length: number): ReadSeries {
  const symbols = new ProtoReader(bytes, length)
  let symbolOffsets = new Uint32Array(firstCapacity)
  let symbolCount = 0
  while (symbols.at < length) {
    const tag = symbols.tag()
    if (tag === v2Tags.symbol) {
      if (symbolCount === symbolOffsets.length) symbolOffsets = growTo(symbolOffsets, 2 * symbolCount)
      symbolOffsets[symbolCount++] = symbols.at
    }
    symbols.skip(tag)
  }

  const symbolOf = (ref: number): Uint8Array => {
    if (ref >= symbolCount) throw symbols.problem(`symbol ${ref} does not exist`)
    symbols.at = symbolOffsets[ref]!
    return readField(symbols)
  }
  return (reader) => {
    const hashes: number[] = []
    if (reader.at === reader.end || reader.tag() !== v2Tags.packedRefs) return hashes
    const end = reader.readFieldEnd()
    for (let count = 0; count < labelsMax && reader.at < end; count++)
      addLabel(hashes, symbolOf(reader.uint32()), symbolOf(reader.uint32()))
    return hashes
  }
}
