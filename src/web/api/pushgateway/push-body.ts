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
/** A body that names one of these is still parsed as it is. The list only gives a better error if that fails. */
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
    const bytes = await unpacked(body.bytes, encoding, memory)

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
async function unpacked(bytes: Uint8Array, encoding: string, memory: RequestMemory): Promise<Uint8Array> {
  if (encoding === 'gzip') return decompress(encoding, Uint8Array.from(bytes), unpackedBytesMax, memory)
  if (encoding === 'snappy') return unframed(bytes, memory)
  // Pushgateway ignores all other values, and some clients send their charset here
  return Uint8Array.from(bytes)
}

/**
 * Decompresses snappy's framing format. Source: google/snappy framing_format.txt.
 *
 * A frame is: kind <1b> | length of the rest <3b> | CRC <4b> | data.
 * Kinds: 0 is compressed data, 1 is uncompressed data, 2 to 127 are invalid, and 128 to 255 are skipped.
 */
function unframed(bytes: Uint8Array, memory: RequestMemory): Uint8Array {
  const parts: Uint8Array[] = []
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let total = 0
  for (let at = 0; at < bytes.length;) {
    const kind = bytes[at]!
    const end = at + 4 + (bytes[at + 1]! | (bytes[at + 2]! << 8) | (bytes[at + 3]! << 16))
    if (!(end <= bytes.length) || (kind >= 2 && kind < 128))
      throw new PromhiveError('DECODE', 'snappy: the frame is broken')

    if (kind < 2) {
      const data = bytes.subarray(at + 8, end)
      // The part and its two copies at the end, plus 200 bytes for its object
      memory.reserve(200 + 3 * (kind === 1 ? data.length : snappyLength(data, unpackedBytesMax - total).length))
      const part = kind === 1 ? Uint8Array.from(data) : unsnappy(data, unpackedBytesMax - total)
      total += part.length
      if (total > unpackedBytesMax) throw new PromhiveError('TOO_LARGE', `snappy: more than ${unpackedBytesMax} bytes`)
      if (end < at + 8 || view.getUint32(at + 4, true) !== maskedCrc(part))
        throw new PromhiveError('DECODE', 'snappy: wrong checksum')
      parts.push(part)
    }
    at = end
  }
  return Uint8Array.from(Buffer.concat(parts))
}

/** The checksum of a frame, as snappy's framing format defines it. */
function maskedCrc(data: Uint8Array): number {
  const crc = crc32c(data)
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0
}
