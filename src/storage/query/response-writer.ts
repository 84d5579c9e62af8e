// Writes the JSON of a query's result in a storage worker, as a whole or in pieces that the main thread fetches
// (response-stream.ts).
import type { MemoryAccount } from '../../core/base/query-memory/account.ts'
import { sharedPageBytes, type SharedPages } from '../../core/base/memory/shared-pages.ts'
import type { JsonBytes } from '../../core/model/json-bytes.ts'
import type { Steps } from '../../core/base/steps.ts'
import type { Budget } from '../../promql/engine.ts'
import type { WorkerResponse } from '../shards/worker/state.ts'
import { WrittenResponse } from '../shards/worker/written-response.ts'
import type { ResponsePiece } from '../shards/shared/query-protocol.ts'

/** A piece ends after the series that fills this many pages (1.5 MiB). */
const piecePages = 6
/** The pages of three pieces: one is being written, one is being sent, and one waits to leave the socket's buffer. */
const streamPages = 3 * (piecePages + 1)

export class ResponseWriter {
  readonly #written: WrittenResponse
  readonly #steps: Steps<void>
  readonly #memory: MemoryAccount
  readonly #isStreamed: boolean
  /** The number of pieces that have been passed on. */
  #passedPieces = 0
  /** The number of pages that the current piece has begun. */
  #begunPages = 0

  /**
   * @param write must pause when the budget asks for it.
   * @param isStreamed false: the first piece is the whole response.
   */
  constructor(
    pages: SharedPages,
    budget: Budget,
    memory: MemoryAccount,
    isStreamed: boolean,
    write: (out: JsonBytes) => Steps<void>,
  ) {
    this.#memory = memory
    this.#isStreamed = isStreamed
    // The callback runs before each new page
    this.#written = new WrittenResponse(pages, () => {
      // Only the first piece reserves memory: once the client has a part of the response, it is too late to wait for
      // memory. The first page needs no reservation, because it is the worker's own
      if (this.#passedPieces === 0 && this.#begunPages > 0) memory.reserve(sharedPageBytes)
      this.#begunPages++
      if (this.#isPieceFull()) budget.pauseSoon()
    })
    this.#steps = write(this.#written.out)
  }

  *nextPiece(): Steps<WorkerResponse<ResponsePiece>> {
    while (this.#steps.next().done !== true) {
      if (!this.#isPieceFull()) {
        yield
        continue
      }

      const isFirstPiece = this.#passedPieces === 0
      this.#passedPieces++
      if (isFirstPiece) {
        const furtherPages = Math.max(0, streamPages - this.#begunPages)
        this.#memory.reserve(furtherPages * sharedPageBytes)
      }

      // The page that is still being filled stays for the next piece
      this.#begunPages = 1
      const { data, transfer } = this.#written.takeFullPages()
      return { body: { data, isLast: false }, transfer }
    }

    const { data, transfer } = this.#written.finish()
    return { body: { data, isLast: true }, transfer }
  }

  /** Releases the pages that have not been passed on. */
  drop(): void {
    this.#written.drop()
  }

  #isPieceFull(): boolean {
    return this.#isStreamed && this.#begunPages > piecePages
  }
}
