// Reads the body of a push: the text format, or protobuf if the content type says so; optionally compressed with gzip
// or framed snappy.
import { crc32c } from '../../../core/base/crc32c.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { readPushedProtobuf, readPushedText, type PushedFamily } from '../../../../protocols/exposition/families.ts'
import { snappyLength, unsnappy } from '../../../../protocols/remote/snappy.ts'
import { decompress, readBody, type BodySource } from '../edge/read-body.ts'
import type { RequestMemory } from '../edge/request-memory.ts'
import { pushedProtobufCost, pushedTextCost } from './push-cost.ts'

export type PushBody = Readonly<{
  bytesReceived: number
  /** Parses the metrics. Throws PromhiveError SCRAPE if they are invalid. */
  families: () => PushedFamily[]
}>

const bytesMax = 64 << 20
const unpackedBytesMax = 256 << 20
/** A body with one of these encodings is parsed as uncompressed. The list only gives a better error if that fails. */
const unsupportedCompressions = ['br', 'deflate', 'zstd']

/**
 * Throws TOO_LARGE or MemoryRefusal, and DECODE if the compressed data is invalid.
 * @param utf8Names whether metrics and labels may have names outside the legacy alphabet.
 */
export async function readPush({ raw, memory }: BodySource, utf8Names: boolean): Promise<PushBody> {
  const body = await readBody({ raw, memory }, bytesMax)
  if (body === null) throw new PromhiveError('TOO_LARGE', `cannot accept a push of more than ${bytesMax} bytes`)
  try {
    const encoding = String(raw.headers['content-encoding'] ?? '').toLowerCase()
    const bytes = await decompressedCopy(body.bytes, encoding, memory)

    const type = String(raw.headers['content-type'] ?? '')
    const isProtobuf =
      /^application\/vnd\.google\.protobuf\b/.test(type) &&
      /proto="?io\.prometheus\.client\.MetricFamily"?/.test(type) &&
      /encoding="?delimited"?/.test(type)
    // Reserves the memory that parsing will take, and may wait for it
    await memory.acquireParsed(bytes, isProtobuf ? pushedProtobufCost : pushedTextCost)
    return {
      bytesReceived: body.bytes.length,
      families() {
        try {
          return isProtobuf ? readPushedProtobuf(bytes, utf8Names) : readPushedText(bytes, utf8Names)
        } catch (thrown) {
          if (!unsupportedCompressions.includes(encoding)) throw thrown
          throw new PromhiveError(
            'SCRAPE',
            `content encoding "${encoding}" is not supported: use gzip or snappy`,
            {},
            thrown,
          )
        }
      },
    }
  } finally {
    body.release()
  }
}

/** Always returns a copy, because the body's memory is reused. */
async function decompressedCopy(bytes: Uint8Array, encoding: string, memory: RequestMemory): Promise<Uint8Array> {
  if (encoding === 'gzip') return decompress(encoding, Uint8Array.from(bytes), unpackedBytesMax, memory)
  if (encoding === 'snappy') return decompressSnappyFrames(bytes, memory)
  // Pushgateway ignores all other values, and some clients send their charset here
  return Uint8Array.from(bytes)
}

/** Kinds of frames in snappy's framing format. The kinds between `uncompressed` and `firstSkipped` are invalid. */
const frameKinds = { compressed: 0, uncompressed: 1, firstSkipped: 128 }
const frameHeaderBytes = 4
const crcBytes = 4
/** The memory of the object that holds a decompressed part. */
const partObjectBytes = 200
/** Each part is in memory three times at the end: itself, concatenated with the others, and copied from there. */
const copiesPerPart = 3

/**
 * Decompresses snappy's framing format. Source: google/snappy framing_format.txt.
 *
 * A frame is: kind <1b> | length of the rest <3b> | CRC <4b> | data. Numbers are little-endian.
 */
function decompressSnappyFrames(bytes: Uint8Array, memory: RequestMemory): Uint8Array {
  const parts: Uint8Array[] = []
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let totalBytes = 0
  for (let offset = 0; offset < bytes.length;) {
    const kind = bytes[offset]!
    const length = bytes[offset + 1]! | (bytes[offset + 2]! << 8) | (bytes[offset + 3]! << 16)
    const crcOffset = offset + frameHeaderBytes
    const dataOffset = crcOffset + crcBytes
    const end = crcOffset + length

    const hasData = kind === frameKinds.compressed || kind === frameKinds.uncompressed
    const isValidKind = hasData || kind >= frameKinds.firstSkipped
    if (end > bytes.length || !isValidKind) throw new PromhiveError('DECODE', 'snappy: the frame is broken')

    if (hasData) {
      const data = bytes.subarray(dataOffset, end)
      const isCompressed = kind === frameKinds.compressed
      const allowedBytes = unpackedBytesMax - totalBytes
      const partBytes = isCompressed ? snappyLength(data, allowedBytes).length : data.length
      memory.reserve(partObjectBytes + copiesPerPart * partBytes)

      const part = isCompressed ? unsnappy(data, allowedBytes) : Uint8Array.from(data)
      totalBytes += part.length
      if (totalBytes > unpackedBytesMax)
        throw new PromhiveError('TOO_LARGE', `snappy: more than ${unpackedBytesMax} bytes`)
      if (end < dataOffset || view.getUint32(crcOffset, true) !== maskedCrc(part))
        throw new PromhiveError('DECODE', 'snappy: wrong checksum')
      parts.push(part)
    }
    offset = end
  }
  return Uint8Array.from(Buffer.concat(parts))
}

/** The checksum of a frame, as snappy's framing format defines it. */
function maskedCrc(data: Uint8Array): number {
  const crc = crc32c(data)
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0
}
