// Buffers a storage worker's JSON response for the main thread. A small response is copied; a large one stays in shared
// memory pages until it has been sent to the client.
import { releasePages, type SharedPages } from '../../../core/base/memory/shared-pages.ts'
import { JsonBytes } from '../../../core/model/json-bytes.ts'

/** The most pages that a worker keeps for responses (16 MiB). Unused ones are freed over time. */
export const responsePagesMax = 64
const copyBytesMax = 16 << 10

/** Bytes for the main thread, and those of their buffers that a message must transfer because they are not shared. */
type ResponseBytes = { data: Uint8Array[]; transfer: ArrayBuffer[] }

/** A response being written. `finish` or `drop` ends it. */
export class WrittenResponse {
  readonly out: JsonBytes
  readonly #pages: Uint8Array[] = []

  /** @param beforePage called before each page is taken; may throw. */
  constructor(pages: SharedPages, beforePage = (): void => {}) {
    this.out = new JsonBytes(() => {
      beforePage()
      const page = pages.take()
      this.#pages.push(page)
      return page
    })
  }

  /**
   * Ends the response and returns its bytes. The receiver must call `releasePages` with `data` once it has been sent.
   */
  finish(): ResponseBytes {
    if (this.out.length <= copyBytesMax) {
      const copy = this.out.copy()
      this.drop()
      return { data: [copy], transfer: [] }
    }
    return this.#passOn(this.out.parts(), this.#pages.splice(0))
  }

  /** Like `finish`, but only for the pages that are full. Writing can continue afterwards. */
  takeFullPages(): ResponseBytes {
    const data = this.out.takeFullParts()
    const allButLastPage = this.#pages.splice(0, this.#pages.length - 1)
    return this.#passOn(data, allButLastPage)
  }

  #passOn(data: Uint8Array[], pages: readonly Uint8Array[]): ResponseBytes {
    // pages without a byte of the response are released here, because the receiver does not get them
    releasePages(pages.slice(data.length))
    return { data, transfer: data.flatMap(({ buffer }) => (buffer instanceof ArrayBuffer ? [buffer] : [])) }
  }

  /** Releases the pages of a response that is not needed. */
  drop(): void {
    releasePages(this.#pages.splice(0))
  }
}
