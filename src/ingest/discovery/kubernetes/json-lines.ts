import { PromhiveError } from '../../../core/base/errors.ts'

/**
 * API servers store objects of at most 1.5 MiB. In JSON, with their `managedFields`, they are a few times larger.
 */
const lineBytesMax = 32 << 20
const LF = 10

/** Splits a stream into lines. The stream may arrive in pieces of any size. */
export class LineReader {
  readonly #onLine: (line: string) => void
  readonly #decoder = new TextDecoder()
  /** The start of a line whose end has not arrived yet. */
  #pieces: Uint8Array[] = []
  /** The total length of `#pieces`. */
  #pieceBytes = 0

  constructor(onLine: (line: string) => void) {
    this.#onLine = onLine
  }

  /** Copies the parts of `bytes` that are needed later. Throws TOO_LARGE if a line is too long. */
  feed(bytes: Uint8Array): void {
    let lineStart = 0
    for (let lineFeed = bytes.indexOf(LF); lineFeed >= 0; lineFeed = bytes.indexOf(LF, lineStart)) {
      const lastPiece = bytes.subarray(lineStart, lineFeed)
      lineStart = lineFeed + 1
      const line = this.#pieces.length === 0 ? this.#decoder.decode(lastPiece) : this.#takeLine(lastPiece)
      if (line.trim() !== '') this.#onLine(line)
    }

    if (lineStart === bytes.length) return
    this.#pieceBytes += bytes.length - lineStart
    if (this.#pieceBytes > lineBytesMax)
      throw new PromhiveError('TOO_LARGE', `an object of more than ${lineBytesMax} bytes`)
    // `slice` would not copy the bytes of a Buffer
    this.#pieces.push(new Uint8Array(bytes.subarray(lineStart)))
  }

  /** Returns the bytes after the last line feed as text, and forgets them. */
  takeIncompleteLine(): string {
    return this.#takeLine(new Uint8Array(0))
  }

  /** Decodes the waiting pieces followed by `lastPiece`, and forgets the pieces. */
  #takeLine(lastPiece: Uint8Array): string {
    const lineBytes = new Uint8Array(this.#pieceBytes + lastPiece.length)
    let offset = 0
    for (const piece of [...this.#pieces, lastPiece]) {
      lineBytes.set(piece, offset)
      offset += piece.length
    }
    this.#pieces = []
    this.#pieceBytes = 0
    return this.#decoder.decode(lineBytes)
  }
}
