// Runs a list of handlers, a few at a time, and joins their JSON responses to one stream with a line for each:
//
//   {"index":1,"response":{"status":"success","data":…}}
//   {"index":0,"response":{"status":"error",…}}
//
// Further handlers start only while the client reads, so a slow one holds no more than a few responses.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { releasePages } from '../../../core/base/memory/shared-pages.ts'
import type { ResponseHold } from '../../../core/base/query-memory/reservation.ts'
import type { ApiResponse } from './envelope.ts'
import { graceMs } from './response-memory.ts'
import type { EdgeClock } from './routes.ts'

/** As many as a browser has connections, so that a page takes no more of --query.max-concurrency than with those. */
const runningMax = 6
/** Compressing and sending a short line costs as much as its query, so lines are collected up to these limits. */
const collectMs = 20
const collectedBytesMax = 256 << 10

const lineEnd = '}\n'

/** A response that has yet to be sent. Its line is complete unless it has a `rest`. */
type Finished = Pick<ApiResponse, 'hold'> & Readonly<{ line: Uint8Array; rest: ApiResponse['rest'] }>

export type ResponseLinesOptions = Readonly<{
  /** They must not reject. */
  handlers: readonly (() => Promise<ApiResponse>)[]
  clock: EdgeClock
  /** Called once the response has been sent or dropped. */
  onClose: () => void
}>

export function responseLines(options: ResponseLinesOptions): ApiResponse {
  const lines = new ResponseLines(options)
  return {
    status: 200,
    contentType: 'application/x-ndjson',
    // nginx would otherwise hold lines back until its buffer is full
    headers: { 'X-Accel-Buffering': 'no' },
    body: [],
    rest: lines.bytes(),
    hold: lines,
  }
}

/** As a hold, it stands for those of all responses that wait for the client. */
class ResponseLines implements ResponseHold {
  onPressure: ResponseHold['onPressure'] = null
  readonly #options: ResponseLinesOptions
  readonly #finished: Finished[] = []
  readonly #holds = new Set<ResponseHold>()
  /** Continues `bytes` if it waits. */
  #wake = (): void => {}
  #isClosed = false

  constructor(options: ResponseLinesOptions) {
    this.#options = options
  }

  readonly release = (): void => {
    if (this.#isClosed) return
    this.#isClosed = true
    for (const hold of this.#holds) hold.release()
    this.#options.onClose()
    this.#wake()
  }

  async *bytes(): AsyncGenerator<Uint8Array> {
    const { handlers, clock } = this.#options
    const collected = new CollectedLines(clock, () => this.#wake())
    let started = 0
    let taken = 0

    while (taken < handlers.length && !this.#isClosed) {
      while (started < Math.min(handlers.length, taken + runningMax)) void this.#run(started++)

      const finished = this.#finished.shift()
      if (finished !== undefined) {
        collected.add(finished.line)
        if (finished.hold !== undefined || finished.rest !== undefined) {
          yield collected.take()
          yield* this.#restOf(finished)
        }
        taken++
      } else if (!collected.isDue) await new Promise<void>((resolve) => (this.#wake = resolve))

      if (collected.isDue) yield collected.take()
    }
    yield collected.take()
  }

  async #run(index: number): Promise<void> {
    const { handlers, clock } = this.#options
    const { body, rest, hold } = await handlers[index]!()

    // The body may be in pages that a worker uses again, so it is copied
    const parts = typeof body === 'string' ? [utf8Bytes(body)] : body
    const lineStart = Buffer.from(`{"index":${index},"response":`)
    const line = Buffer.concat([lineStart, ...parts, Buffer.from(rest === undefined ? lineEnd : '')])
    releasePages(parts)
    if (this.#isClosed) return hold?.release()

    if (hold !== undefined) {
      const sinceMs = clock.monotonicMs()
      // Until this response was ready, the client has waited for the server, which does not make it a slow reader
      hold.onPressure = (isUrgent) => {
        if (clock.monotonicMs() - sinceMs >= graceMs) this.onPressure?.(isUrgent)
      }
      this.#holds.add(hold)
    }
    this.#finished.push({ line, rest, hold })
    this.#wake()
  }

  /** Yields what follows the beginning of a large response, and then frees its memory. */
  async *#restOf({ rest, hold }: Finished): AsyncGenerator<Uint8Array> {
    if (rest !== undefined) {
      // Copies, because releasing the hold frees pages whose bytes may still be on their way to the socket
      for await (const piece of rest) yield Buffer.from(piece)
      yield Buffer.from(lineEnd)
    }
    if (hold === undefined) return
    this.#holds.delete(hold)
    hold.release()
  }
}

/** Lines that are sent together. */
class CollectedLines {
  /** Whether they should be sent now. */
  isDue = false
  readonly #clock: EdgeClock
  readonly #onTimeout: () => void
  #lines: Uint8Array[] = []
  #bytes = 0
  #timer: ReturnType<EdgeClock['after']> | null = null

  constructor(clock: EdgeClock, onTimeout: () => void) {
    this.#clock = clock
    this.#onTimeout = onTimeout
  }

  add(line: Uint8Array): void {
    this.#lines.push(line)
    this.#bytes += line.length
    this.isDue ||= this.#bytes >= collectedBytesMax
    this.#timer ??= this.#clock.after(collectMs, () => {
      this.isDue = true
      this.#onTimeout()
    })
  }

  take(): Uint8Array {
    const bytes = Buffer.concat(this.#lines)
    this.#timer?.cancel()
    this.#timer = null
    this.#lines = []
    this.#bytes = 0
    this.isDue = false
    return bytes
  }
}
