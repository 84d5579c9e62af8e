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
  #bytes = 0

  constructor(onLine: (line: string) => void) {
    this.#onLine = onLine
  }

  /** Copies the parts of `bytes` that are needed later. Throws TOO_LARGE if a line is too long. */
  feed(bytes: Uint8Array): void {
    let from = 0
    for (let lf = bytes.indexOf(LF); lf >= 0; lf = bytes.indexOf(LF, from)) {
      const end = bytes.subarray(from, lf)
      from = lf + 1
      const line = this.#pieces.length === 0 ? this.#decoder.decode(end) : this.#join(end)
      if (line.trim() !== '') this.#onLine(line)
    }
    if (from === bytes.length) return
    this.#bytes += bytes.length - from
    if (this.#bytes > lineBytesMax) throw new PromhiveError('TOO_LARGE', `an object of more than ${lineBytesMax} bytes`)
    // `slice` would not copy the bytes of a Buffer
    this.#pieces.push(new Uint8Array(bytes.subarray(from)))
  }

  /** The bytes after the last line feed, as text. */
  rest(): string {
    return this.#join(new Uint8Array(0))
  }

  /** Decodes the waiting pieces followed by `end`, and forgets the pieces. */
  #join(end: Uint8Array): string {
    const whole = new Uint8Array(this.#bytes + end.length)
    let at = 0
    for (const piece of [...this.#pieces, end]) {
      whole.set(piece, at)
      at += piece.length
    }
    this.#pieces = []
    this.#bytes = 0
    return this.#decoder.decode(whole)
  }
}
