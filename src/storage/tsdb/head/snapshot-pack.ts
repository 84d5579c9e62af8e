// Compresses the sections of a snapshot in pieces. A snapshot mostly consists of names and of columns of similar
// numbers, which shrink to a fifth.
//
//   piece   length u32 │ length when unpacked u32 │ bytes, packed with Zstandard unless both lengths are equal
// tidy: node: Zstandard is a computation of Node's
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { PromhiveError } from '../../../core/base/errors.ts'
import { freeColumn, type ShortLivedColumns } from '../../../core/base/short-lived-columns.ts'

/** Packing a piece takes about a millisecond. */
const pieceBytes = 256 << 10
/** A piece is stored packed only if it shrinks below this fraction. Otherwise unpacking costs more than it saves. */
const worthwhile = 0.9

const packing = { params: { [constants.ZSTD_c_compressionLevel]: 1 }, chunkSize: pieceBytes }
const unpacking = { chunkSize: pieceBytes, maxOutputLength: pieceBytes }

/** Collects bytes, and gives them to `write` in pieces. */
export class PiecePacker {
  readonly #write: (bytes: Uint8Array) => void
  readonly #packs: boolean
  readonly #piece: Uint8Array
  readonly #lengths = new Uint32Array(2)
  #used = 0

  /** @param packs false: the bytes stay as they are, which saves time. */
  constructor(write: (bytes: Uint8Array) => void, packs: boolean, memory: ShortLivedColumns) {
    this.#write = write
    this.#piece = memory.add(new Uint8Array(pieceBytes))
    this.#packs = packs
  }

  put(bytes: Uint8Array): void {
    for (let from = 0; from < bytes.length;) {
      const part = bytes.subarray(from, from + pieceBytes - this.#used)
      this.#piece.set(part, this.#used)
      this.#used += part.length
      from += part.length
      if (this.#used === pieceBytes) this.end()
    }
  }

  /** Writes what is left. */
  end(): void {
    if (this.#used === 0) return
    const plain = this.#piece.subarray(0, this.#used)
    const packed = this.#packs ? zstdCompressSync(plain, packing) : plain
    const bytes = packed.length < plain.length * worthwhile ? packed : plain
    this.#lengths[0] = bytes.length
    this.#lengths[1] = plain.length
    this.#write(new Uint8Array(this.#lengths.buffer))
    this.#write(bytes)
    // Node shares one smaller buffer between short results
    if (packed !== plain && packed.buffer.byteLength >= pieceBytes) freeColumn(packed)
    this.#used = 0
  }
}

/** Unpacks the pieces in [from, end). Throws PromhiveError STORAGE_CORRUPT if they do not fit. */
export function unpackPieces(bytes: Uint8Array, from: number, end: number): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  let total = 0
  for (let at = from; at < end; at += 8 + view.getUint32(at, true)) {
    if (at + 8 > end || at + 8 + view.getUint32(at, true) > end || view.getUint32(at + 4, true) > pieceBytes)
      throw unfit()
    total += view.getUint32(at + 4, true)
  }
  const out = new Uint8Array(total)
  for (let at = from, to = 0; at < end;) {
    const length = view.getUint32(at, true)
    const plainLength = view.getUint32(at + 4, true)
    const piece = bytes.subarray(at + 8, at + 8 + length)
    const plain = length === plainLength ? piece : zstdDecompressSync(piece, unpacking)
    if (plain.length !== plainLength) throw unfit()
    out.set(plain, to)
    if (plain !== piece && plain.buffer.byteLength >= pieceBytes) freeColumn(plain)
    to += plainLength
    at += 8 + length
  }
  return out
}

function unfit(): PromhiveError {
  return new PromhiveError('STORAGE_CORRUPT', 'cannot restore a snapshot: its pieces do not fit')
}
