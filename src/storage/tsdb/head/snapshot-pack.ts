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
const packedShareMax = 0.9

/** Each of the two lengths before a piece's bytes. */
const lengthBytes = 4
const pieceHeaderBytes = 2 * lengthBytes
const littleEndian = true

const packing = { params: { [constants.ZSTD_c_compressionLevel]: 1 }, chunkSize: pieceBytes }
const unpacking = { chunkSize: pieceBytes, maxOutputLength: pieceBytes }

/** Collects bytes, and gives them to `write` in pieces. */
export class PiecePacker {
  readonly #write: (bytes: Uint8Array) => void
  readonly #shouldPack: boolean
  readonly #piece: Uint8Array
  readonly #lengths = new Uint32Array(2)
  #used = 0

  /** @param shouldPack false: the bytes stay as they are, which saves time. */
  constructor(write: (bytes: Uint8Array) => void, shouldPack: boolean, memory: ShortLivedColumns) {
    this.#write = write
    this.#piece = memory.add(new Uint8Array(pieceBytes))
    this.#shouldPack = shouldPack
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
    const packed = this.#shouldPack ? zstdCompressSync(plain, packing) : plain
    const bytes = packed.length < plain.length * packedShareMax ? packed : plain

    this.#lengths[0] = bytes.length
    this.#lengths[1] = plain.length
    this.#write(new Uint8Array(this.#lengths.buffer))
    this.#write(bytes)
    if (packed !== plain) freeUnlessShared(packed)
    this.#used = 0
  }
}

/** Unpacks the pieces in [from, end). Throws PromhiveError STORAGE_CORRUPT if they do not fit. */
export function unpackPieces(bytes: Uint8Array, from: number, end: number): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const lengthsAt = (offset: number): Readonly<{ length: number; plainLength: number }> => ({
    length: view.getUint32(offset, littleEndian),
    plainLength: view.getUint32(offset + lengthBytes, littleEndian),
  })

  // The first pass checks the headers, and finds the size of the result
  let totalPlainBytes = 0
  for (let offset = from; offset < end;) {
    if (offset + pieceHeaderBytes > end) throw unfitError()
    const { length, plainLength } = lengthsAt(offset)
    offset += pieceHeaderBytes + length
    if (offset > end || plainLength > pieceBytes) throw unfitError()
    totalPlainBytes += plainLength
  }

  const out = new Uint8Array(totalPlainBytes)
  for (let offset = from, to = 0; offset < end;) {
    const { length, plainLength } = lengthsAt(offset)
    const pieceStart = offset + pieceHeaderBytes
    const piece = bytes.subarray(pieceStart, pieceStart + length)
    const plain = length === plainLength ? piece : zstdDecompressSync(piece, unpacking)
    if (plain.length !== plainLength) throw unfitError()
    out.set(plain, to)
    if (plain !== piece) freeUnlessShared(plain)
    to += plainLength
    offset = pieceStart + length
  }
  return out
}

/** Frees a result of Zstandard at once. A result in a smaller buffer stays, because Node shares such buffers. */
function freeUnlessShared(result: Uint8Array): void {
  if (result.buffer.byteLength >= pieceBytes) freeColumn(result)
}

function unfitError(): PromhiveError {
  return new PromhiveError('STORAGE_CORRUPT', 'cannot restore a snapshot: its pieces do not fit')
}
