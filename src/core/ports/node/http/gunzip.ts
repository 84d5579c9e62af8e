// Decompresses gzip into existing memory, with a limit for the size of the result.
//
// Node's public functions create an inflater and output buffers for each body. On a server that scrapes all day, this
// would leave megabytes to the garbage collector. So inflaters are reused, through the internal handle that zlib's
// synchronous functions use. If a version of Node has no such handle, the public function is used.
import { constants, createGunzip, gunzip, type Gunzip } from 'node:zlib'
import { messageOf, PromhiveError } from '../../../base/errors.ts'
import { BodyBuffer } from '../../body-buffer.ts'
import type { Deadline } from './exchange.ts'
import { tooLarge } from '../net/errors.ts'
import { nextTurn } from '../turn.ts'

/** Bytes that are decompressed at a time, which takes about a millisecond. Other work runs in between. */
const stepBytes = 512 << 10
/** The input of a step has a limit too, because empty blocks take time and give no output. */
const stepInputBytes = 128 << 10
/** Number of idle inflaters that are kept, at about 40 KiB each. A body has one to itself until it is decompressed. */
const inflatersMax = 4
/** The size of gzip's header and trailer. The trailer ends with the uncompressed length, in four bytes. */
const gzipBytesMin = 18
/** The first reservation trusts the length in the trailer only up to this compression ratio. */
const trustedRatioMax = 64
const firstReservationBytesMin = 4096

/**
 * @param into memory for the result; undefined: new memory.
 * @param deadline its error is thrown once it is over.
 * @throws PromhiveError TOO_LARGE if the result is larger than `bytesMax`, UNAVAILABLE if the data is not gzip.
 */
export async function decompress(
  body: Uint8Array<ArrayBuffer>,
  bytesMax: number,
  deadline: Pick<Deadline, 'error'>,
  into: BodyBuffer = new BodyBuffer(),
): Promise<Uint8Array<ArrayBuffer>> {
  into.clear()
  if (body.length === 0) return into.view()
  into.reserve(firstReservationBytes(body, bytesMax))

  const inflater = Inflater.take()
  if (inflater === null) return decompressWithPublicApi(body, bytesMax, into)
  inflater.open(body)
  let isDone = false
  while (!isDone) {
    isDone = inflater.step(into, bytesMax)
    const isTooLarge = into.length > bytesMax || !into.accepts(into.length)
    if (isTooLarge || deadline.error !== null) {
      inflater.close()
      throw deadline.error ?? tooLarge(bytesMax)
    }
    if (!isDone) await nextTurn() // of the event loop
  }
  inflater.release()
  return into.view()
}

/**
 * The uncompressed length that the body's trailer claims, within limits, because the claim may be wrong. One more byte
 * is reserved to detect that there is no more data.
 */
function firstReservationBytes(body: Uint8Array, bytesMax: number): number {
  const claimedBytes = body.length < gzipBytesMin ? 0 : lastUint32(body)
  const wantedBytes = Math.max(claimedBytes + 1, firstReservationBytesMin)
  const plausibleBytes = body.length * trustedRatioMax + 1024
  return Math.min(wantedBytes, bytesMax + 1, plausibleBytes)
}

function lastUint32(bytes: Uint8Array): number {
  const isLittleEndian = true
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getUint32(bytes.length - 4, isLittleEndian)
}

async function decompressWithPublicApi(
  body: Uint8Array,
  bytesMax: number,
  into: BodyBuffer,
): Promise<Uint8Array<ArrayBuffer>> {
  try {
    const decompressed = await new Promise<Buffer>((resolve, reject) =>
      gunzip(body, { maxOutputLength: bytesMax }, (error, result) =>
        error === null ? resolve(result) : reject(error),
      ),
    )
    into.append(decompressed, 0, decompressed.length)
    return into.view()
  } catch (thrown) {
    if ((thrown as { code?: unknown }).code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(bytesMax)
    throw new PromhiveError('UNAVAILABLE', `gzip: ${messageOf(thrown)}`, {}, thrown)
  }
}

/** The methods of zlib's native object that are used; see src/node_zlib.cc. */
type ZlibHandle = {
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
  static readonly #idle: Inflater[] = []
  readonly #stream: Gunzip
  readonly #handle: ZlibHandle
  /** zlib updates this at each write: the room that is left in the output, and the number of unread input bytes. */
  readonly #writeState: Uint32Array
  #input: Uint8Array = noBytes
  #inputOffset = 0
  #problem: string | null = null

  private constructor(stream: Gunzip, handle: ZlibHandle, writeState: Uint32Array) {
    this.#stream = stream
    this.#handle = handle
    this.#writeState = writeState
    handle.onerror = (message) => {
      this.#problem = message
    }
  }

  /** Null if this version of Node has another internal structure. */
  static take(): Inflater | null {
    const idleInflater = Inflater.#idle.pop()
    if (idleInflater !== undefined) return idleInflater

    const stream = createGunzip()
    const { _handle: handle, _writeState: writeState } = stream as unknown as {
      _handle?: Partial<ZlibHandle> | null
      _writeState?: unknown
    }
    const isHandleUsable = typeof handle?.writeSync === 'function' && typeof handle.reset === 'function'
    if (isHandleUsable && writeState instanceof Uint32Array && writeState.length === 2)
      return new Inflater(stream, handle as ZlibHandle, writeState)
    stream.close()
    return null
  }

  open(input: Uint8Array): void {
    this.#input = input
    this.#inputOffset = 0
    this.#problem = null
  }

  /**
   * Appends the next piece.
   * @returns whether it was the last one. After an exception (PromhiveError UNAVAILABLE), the inflater must not be used
   * again.
   */
  step(into: BodyBuffer, bytesMax: number): boolean {
    if (into.length === into.bytes.length) into.reserve(Math.min(into.length * 2, bytesMax + 1))
    const roomBytes = Math.min(into.bytes.length - into.length, stepBytes)
    const input = this.#input
    const inputBytes = Math.min(input.length - this.#inputOffset, stepInputBytes)
    const isLastInput = this.#inputOffset + inputBytes === input.length
    const flush = isLastInput ? constants.Z_FINISH : constants.Z_NO_FLUSH
    this.#handle.writeSync(flush, input, this.#inputOffset, inputBytes, into.bytes, into.length, roomBytes)
    if (this.#problem !== null) {
      this.close()
      throw new PromhiveError('UNAVAILABLE', `gzip: ${this.#problem}`)
    }

    const unusedRoomBytes = this.#writeState[0]!
    const unreadInputBytes = this.#writeState[1]!
    this.#inputOffset += inputBytes - unreadInputBytes
    into.length += roomBytes - unusedRoomBytes
    // zlib leaves room in the output only when it needs more input, or has reached the end of the data
    const needsInput = unreadInputBytes === 0 && !isLastInput
    return unusedRoomBytes > 0 && !needsInput
  }

  /** Returns the inflater to the idle ones, or closes it if there are enough. */
  release(): void {
    this.#input = noBytes
    if (Inflater.#idle.length >= inflatersMax) return this.close()
    this.#handle.reset()
    Inflater.#idle.push(this)
  }

  close(): void {
    this.#input = noBytes
    this.#stream.close()
  }
}

const noBytes = new Uint8Array(0)
