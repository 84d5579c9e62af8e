// A cache of decoded names and help texts. These are the same in every response, and for all targets of a kind. Finding
// the string of an earlier response is faster than decoding, and lets the targets share it.
import { commonPrefix, viewOf } from '../../src/core/base/byte-ranges.ts'
import { hashRange } from '../../src/core/model/label-bytes.ts'

/** The size limits for the whole cache, and for a single text. */
export const sharedBytesMax = { all: 1 << 19, one: 1 << 10 }
/** Charged for each text, to bound the number of short ones. */
const entryBytes = 32

/** By hash: the text, and where its bytes are in `kept`. */
const known = new Map<number, Readonly<{ text: string; at: number; length: number }>>()
/** The bytes of the cached texts, to tell apart texts with the same hash. `keptBytes` of them are in use. */
let kept: DataView = new DataView(new ArrayBuffer(0))
let keptBytes = 0
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** The text in view[start, end). Throws RangeError if it is not UTF-8. */
export function sharedText(view: DataView, start: number, end: number): string {
  const length = end - start
  const hash = hashRange(view, start, end, 0)
  const found = known.get(hash)
  if (found?.length === length && commonPrefix(kept, found.at, view, start, length) === length) return found.text
  const bytes = new Uint8Array(view.buffer, view.byteOffset + start, length)
  let text: string
  try {
    text = decoder.decode(bytes)
  } catch {
    throw new RangeError('text is not valid UTF-8')
  }
  if (found === undefined && length <= sharedBytesMax.one) keep(hash, text, bytes)
  return text
}

function keep(hash: number, text: string, bytes: Uint8Array): void {
  // A full cache starts empty again. The first call allocates it in the same way.
  if (keptBytes + bytes.length >= kept.byteLength) {
    kept = viewOf(new Uint8Array(sharedBytesMax.all))
    keptBytes = 0
    known.clear()
  }
  new Uint8Array(kept.buffer).set(bytes, keptBytes)
  known.set(hash, { text, at: keptBytes, length: bytes.length })
  keptBytes += bytes.length + entryBytes
}
