// A cache of decoded names and help texts. These are the same in every response, and for all targets of a kind. Finding
// the string of an earlier response is faster than decoding, and lets the targets share it.
import { commonPrefix, viewOf } from '../../src/core/base/byte-ranges.ts'
import { hashRange } from '../../src/core/model/label-bytes.ts'

/** The size limits for the whole cache, and for a single text. */
export const sharedBytesMax = { all: 1 << 19, one: 1 << 10 }
/** Charged for each text, to bound the number of short ones. */
const entryBytes = 32

/** A collision only keeps a text out of the cache, so the seed need not be secret. */
const hashSeed = 0

/** Each entry has a text, and says where its bytes are in `storage`. */
const entriesByHash = new Map<number, Readonly<{ text: string; offset: number; length: number }>>()
/** The bytes of the cached texts, to tell apart texts with the same hash. `usedBytes` of them are in use. */
let storage: DataView = new DataView(new ArrayBuffer(0))
let usedBytes = 0
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** The text in view[start, end). Throws RangeError if it is not UTF-8. */
export function sharedText(view: DataView, start: number, end: number): string {
  const length = end - start
  const hash = hashRange(view, start, end, hashSeed)
  const cached = entriesByHash.get(hash)
  if (cached?.length === length) {
    const equalBytes = commonPrefix(storage, cached.offset, view, start, length)
    if (equalBytes === length) return cached.text
  }

  const bytes = new Uint8Array(view.buffer, view.byteOffset + start, length)
  let text: string
  try {
    text = decoder.decode(bytes)
  } catch {
    throw new RangeError('text is not valid UTF-8')
  }
  if (cached === undefined && length <= sharedBytesMax.one) addToCache(hash, text, bytes)
  return text
}

function addToCache(hash: number, text: string, bytes: Uint8Array): void {
  // A full cache starts empty again. This also allocates the storage at the first call, since it begins with size 0.
  if (usedBytes + bytes.length >= storage.byteLength) {
    storage = viewOf(new Uint8Array(sharedBytesMax.all))
    usedBytes = 0
    entriesByHash.clear()
  }
  new Uint8Array(storage.buffer).set(bytes, usedBytes)
  entriesByHash.set(hash, { text, offset: usedBytes, length: bytes.length })
  usedBytes += bytes.length + entryBytes
}
