// Keeps a connection that sends tiny pieces from holding up its thread.
//
// The event loop reads a socket up to 32 times in a row. That can be a million chunks of one byte, and seconds in which
// no timer fires, not even the request's own. So a connection that has delivered many pieces waits for the next turn.
//
// `socket.pause()` cannot do that: TLS goes on reading into the stream's buffer, and HTTP/2 reads without the stream.
// This uses the internal handle instead. If a version of Node has no such handle, reads are not paced.
//
// It does not suit the sessions of an HTTP/2 server. Node stops their reading while too many frames are unread, which
// cannot be seen from here, and would be undone.
import type { Socket } from 'node:net'

/** A few milliseconds of work, and megabytes of an ordinary body. The read that reaches the limit is still finished. */
const piecesMax = 1_024
const blockedWriteCheckMs = 10

/** See LibuvStreamWrap in Node's src/stream_wrap.cc. `reading` is whether Node's own code wants to read. */
type StreamHandle = { reading?: boolean; writeQueueSize: number; readStart(): void; readStop(): void }

export class ReadPacer {
  readonly #socket: Socket & { _handle?: StreamHandle | null }
  /** Since the last pause. */
  #pieces = 0
  #isPaused = false

  constructor(socket: Socket) {
    this.#socket = socket
  }

  /** Counts pieces that have arrived, such as chunks, lines, frames or TLS records. */
  count(pieces: number): void {
    this.#pieces += pieces
    if (this.#pieces < piecesMax || this.#isPaused) return
    const handle = this.#socket._handle
    if (handle?.reading !== true || this.#socket.destroyed) return

    this.#isPaused = true
    handle.readStop()
    setImmediate(() => this.#resume(handle))
  }

  #resume(handle: StreamHandle): void {
    if (this.#socket.destroyed) return
    // HTTP/2 stops reading while the other side does not take what is written, and that must not be undone
    if (handle.writeQueueSize > 0) return void setTimeout(() => this.#resume(handle), blockedWriteCheckMs).unref()

    this.#isPaused = false
    this.#pieces = 0
    if (handle.reading === true) handle.readStart()
  }
}
