import { PromhiveError } from '../../../core/base/errors.ts'
import { BodyBuffer } from '../../../core/ports/body-buffer.ts'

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
  readonly #incomplete = new BodyBuffer()

  constructor(onLine: (line: string) => void) {
    this.#onLine = onLine
  }

  /** Copies the parts of `bytes` that are needed later. Throws TOO_LARGE if a line is too long. */
  feed(bytes: Uint8Array): void {
    let lineStart = 0
    for (let lineFeed = bytes.indexOf(LF); lineFeed >= 0; lineFeed = bytes.indexOf(LF, lineStart)) {
      const lastPiece = bytes.subarray(lineStart, lineFeed)
      lineStart = lineFeed + 1
      const line = this.#incomplete.length === 0 ? this.#decoder.decode(lastPiece) : this.#takeLine(lastPiece)
      if (line.trim() !== '') this.#onLine(line)
    }

    if (lineStart === bytes.length) return
    if (this.#incomplete.length + bytes.length - lineStart > lineBytesMax)
      throw new PromhiveError('TOO_LARGE', `an object of more than ${lineBytesMax} bytes`)
    this.#incomplete.append(bytes, lineStart, bytes.length)
  }

  /** Returns the bytes after the last line feed as text, and forgets them. */
  takeIncompleteLine(): string {
    return this.#takeLine(new Uint8Array(0))
  }

  /** Decodes the incomplete line followed by `lastPiece`, and forgets it. */
  #takeLine(lastPiece: Uint8Array): string {
    this.#incomplete.append(lastPiece, 0, lastPiece.length)
    const line = this.#decoder.decode(this.#incomplete.view())
    this.#incomplete.free()
    return line
  }
}
