// Builds responses of reads other than PromQL queries, such as federation, within the memory budget for queries.
import type { Cancellation } from '../../../core/base/cancel.ts'
import type { Reservation } from '../../../core/base/query-memory/reservation.ts'
import type { ApiResponse } from '../edge/envelope.ts'
import { byteLength } from '../edge/responder.ts'

export interface ReadMemory {
  /**
   * Runs a read within the memory for queries. `work` must pass the reservation to the storage as its cancellation
   * signal, and may be run several times. Throws QUERY_LIMIT, with `advice` in the message, if it needs too much
   * memory.
   */
  reserving<T>(signal: Cancellation, advice: string, work: (reservation: Reservation) => Promise<T>): Promise<T>
}

/** Smaller responses fit into the socket's buffer, so their memory is not kept reserved while they are sent. */
const heldBytesMin = 64 << 10

/**
 * Makes a response within the memory for queries, and keeps that memory reserved until the response has been sent.
 * @param advice tells the user how to request less, in the error for a read that needs too much memory.
 */
export function reservedResponse(
  memory: ReadMemory,
  signal: Cancellation,
  advice: string,
  respond: (reservation: Reservation) => Promise<ApiResponse>,
): Promise<ApiResponse> {
  return memory.reserving(signal, advice, async (reservation) => {
    const response = await respond(reservation)
    const { body, rest } = response
    const isSmall = rest === undefined && (typeof body === 'string' || byteLength(body) < heldBytesMin)
    return isSmall ? response : { ...response, hold: reservation.keepForResponse() }
  })
}
