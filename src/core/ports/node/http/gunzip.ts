// Decompresses gzip into existing memory, with a limit for the size of the result.
//
// Node's public functions create an inflater and output buffers for each body. On a server that scrapes all day, this
// would leave megabytes to the garbage collector. So inflaters are reused, through the internal handle that zlib's
// synchronous functions use. If a version of Node has no such handle, the public function is used.
import { createGunzip, gunzip, type Gunzip } from 'node:zlib'
import { constants } from 'node:zlib'
import { messageOf, PromhiveError } from '../../../base/errors.ts'
import { BodyBuffer } from '../../body-buffer.ts'
import type { Deadline } from './exchange.ts'
import { tooLarge } from '../net/errors.ts'
import { nextTurn } from '../turn.ts'

/** Bytes that are decompressed at a time, which takes about a millisecond. Other work runs in between. */
const stepBytes = 512 << 10
/** Number of idle inflaters that are kept, at about 40 KiB each. A body has one to itself until it is decompressed. */
const inflatersMax = 4

/**
 * @param into memory for the result; undefined: new memory.
 * @param deadline its error is thrown once it is over.
 * @throws PromhiveError TOO_LARGE if the result is larger than `bytesMax`, UNAVAILABLE if the data is not gzip.
 */
export async function decompress(
  body: Uint8Array<ArrayBuffer>,
  bytesMax: number,
  deadline: Pick<Deadline, 'over'>,
  into: BodyBuffer = new BodyBuffer(),
): Promise<Uint8Array<ArrayBuffer>> {
  into.clear()
  if (body.length === 0) return into.view()
  // gzip data has at least 18 bytes, and ends with its uncompressed length. This may be wrong, so it is limited.
  // One more byte is reserved to detect that there is no more data
  const claimed =
    body.length < 18 ? 0 : new DataView(body.buffer, body.byteOffset + body.length - 4, 4).getUint32(0, true)
  // The first reservation trusts the claim only up to a compression of 64 to 1
  into.reserve(Math.min(Math.max(claimed + 1, 4096), bytesMax + 1, body.length * 64 + 1024))
  const inflater = Inflater.take()
  if (inflater === null) return decompressPublic(body, bytesMax, into)
  inflater.open(body)
  for (let done = false; !done;) {
    done = inflater.step(into, bytesMax)
    if (into.length > bytesMax || !into.accepts(into.length) || deadline.over !== null) {
      inflater.drop()
      throw deadline.over ?? tooLarge(bytesMax)
    }
    if (!done) await nextTurn()
  }
  inflater.keep()
  return into.view()
}

async function decompressPublic(
  body: Uint8Array,
  bytesMax: number,
  into: BodyBuffer,
): Promise<Uint8Array<ArrayBuffer>> {
  try {
    const out = await new Promise<Buffer>((resolve, reject) =>
      gunzip(body, { maxOutputLength: bytesMax }, (error, result) =>
        error === null ? resolve(result) : reject(error),
      ),
    )
    into.append(out, 0, out.length)
    return into.view()
  } catch (thrown) {
    if ((thrown as { code?: unknown }).code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(bytesMax)
    throw new PromhiveError('UNAVAILABLE', `gzip: ${messageOf(thrown)}`, {}, thrown)
  }
}

/** The methods of zlib's native object that are used; see src/node_zlib.cc. */
type Handle = {
  writeSync(
    flush: number,
    input: Uint8Array,
    inputAt: number,
    inputBytes: number,
    output: Uint8Array,
    outputAt: number,
    outputBytes: number,
  ): void
  reset(): void
  onerror: (message: string, errno: number, code: string) => void
}

class Inflater {
  static readonly #kept: Inflater[] = []
  readonly #stream: Gunzip
  readonly #handle: Handle
  /** Remaining bytes of output and of input after the last write. */
  readonly #left: Uint32Array
  #input: Uint8Array = nothing
  #at = 0
  #problem: string | null = null

  private constructor(stream: Gunzip, handle: Handle, left: Uint32Array) {
    this.#stream = stream
    this.#handle = handle
    this.#left = left
    handle.onerror = (message) => void (this.#problem = message)
  }

  /** Null if this version of Node has another internal structure. */
  static take(): Inflater | null {
    const kept = Inflater.#kept.pop()
    if (kept !== undefined) return kept
    const stream = createGunzip()
    const { _handle: handle, _writeState: left } = stream as unknown as {
      _handle?: Partial<Handle> | null
      _writeState?: unknown
    }
    if (
      typeof handle?.writeSync === 'function' &&
      typeof handle.reset === 'function' &&
      left instanceof Uint32Array &&
      left.length === 2
    )
      return new Inflater(stream, handle as Handle, left)
    stream.close()
    return null
  }

  open(input: Uint8Array): void {
    this.#input = input
    this.#at = 0
    this.#problem = null
  }

  /**
   * Appends the next piece.
   * @returns whether it was the last one. After an exception (PromhiveError UNAVAILABLE), the inflater must not be used
   * again.
   */
  step(into: BodyBuffer, bytesMax: number): boolean {
    if (into.length === into.bytes.length) into.reserve(Math.min(into.length * 2, bytesMax + 1))
    const room = Math.min(into.bytes.length - into.length, stepBytes)
    const input = this.#input
    this.#handle.writeSync(constants.Z_FINISH, input, this.#at, input.length - this.#at, into.bytes, into.length, room)
    if (this.#problem !== null) {
      this.drop()
      throw new PromhiveError('UNAVAILABLE', `gzip: ${this.#problem}`)
    }
    this.#at = input.length - this.#left[1]!
    into.length += room - this.#left[0]!
    // zlib leaves room in the output only when it has reached the end of the data
    return this.#left[0]! > 0
  }

  /** Returns the inflater to the idle ones, or closes it if there are enough. */
  keep(): void {
    this.#input = nothing
    if (Inflater.#kept.length >= inflatersMax) return this.drop()
    this.#handle.reset()
    Inflater.#kept.push(this)
  }

  drop(): void {
    this.#input = nothing
    this.#stream.close()
  }
}

const nothing = new Uint8Array(0)
