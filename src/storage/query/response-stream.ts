// Fetches a large response from a storage worker piece by piece, as fast as the client reads it. The worker keeps the
// result in columns and writes the JSON of one piece at a time (response-writer.ts), so the whole text is never in
// memory. The pieces are in pages of memory that the threads share. A reservation holds the query's memory, and is
// also the signal that cancels it.
import type { Reservation } from '../../core/base/query-memory/reservation.ts'
import { releasePages } from '../../core/base/memory/shared-pages.ts'
import type { StorageWorkers } from '../shards/main/workers.ts'
import { operations } from '../shards/shared/operations.ts'
import type { ResponsePiece } from '../shards/shared/query-protocol.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { freeColumn } from '../../core/base/short-lived-columns.ts'

/**
 * Returns all bytes of a response whose first piece has arrived. Cancelling the reservation ends the stream and
 * releases its pages. The bytes are views of pages that the worker uses again, so the consumer must not lag behind by
 * more than a megabyte.
 */
export function responseStream(
  workers: StorageWorkers,
  worker: number,
  firstPiece: readonly Uint8Array[],
  reservation: Reservation,
): AsyncIterable<Uint8Array> {
  /** The pieces whose pages are in use, oldest first. */
  const heldPieces = [firstPiece]
  let isComplete = false
  let fetching: Promise<ResponsePiece> | null = null
  // The worker knows the query by the slot of its reservation
  const request = { id: reservation.slot }

  const fetchPiece = async (): Promise<ResponsePiece> => {
    const piece = await workers.request(worker, operations.queryMore, request, reservation)
    isComplete = piece.isLast
    heldPieces.push(piece.data)
    return piece
  }

  const close = (): void => {
    // Keeps the memory reserved until the worker has dropped the query
    const release = reservation.retain()
    void Promise.allSettled([fetching])
      .then(() => (isComplete ? null : workers.request(worker, operations.queryDrop, request)))
      .catch(() => {}) // a worker that has ended has nothing left to drop
      .finally(() => {
        for (const data of heldPieces.splice(0)) releasePiece(data)
        release()
      })
  }
  if (reservation.aborted) close()
  else reservation.addEventListener('abort', close)

  return (async function* () {
    let piece: ResponsePiece = { data: firstPiece, isLast: false }
    while (!reservation.aborted) {
      // The worker writes the next piece while this one is sent
      fetching = piece.isLast ? null : fetchPiece()
      fetching?.catch(() => {}) // awaited below, unless the consumer stops
      yield* piece.data
      if (fetching === null) return
      // The end of this piece may still be in the socket's buffer, but the piece before it is not
      const holdsPreviousPiece = heldPieces[1] === piece.data
      if (holdsPreviousPiece) releasePiece(heldPieces.shift()!)
      piece = await fetching
    }
    throw new PromhiveError('QUERY_CANCELED', 'query was canceled while its response was sent')
  })()
}

/**
 * Releases a piece's shared pages, and frees its ordinary buffers, which would otherwise wait for the garbage
 * collector. A worker writes to ordinary buffers while all of its shared pages are in use.
 */
function releasePiece(data: readonly Uint8Array[]): void {
  releasePages(data)
  for (const part of data) freeColumn(part)
}
