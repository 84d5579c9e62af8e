// Limits the memory of all responses that wait for their clients,
// so that a few slow readers of large responses can't exhaust the machine's memory.
import type { ServerResponse } from 'node:http'
import type { Logger } from '../../../core/base/logger.ts'
import type { EdgeClock } from './routes.ts'
import type { ResponseHold } from '../../../core/base/query-memory/reservation.ts'

/** The number of bytes that a client has read, which the responder updates. */
export type Progress = { takenBytes: number }
/** A large response that is being sent. */
type HeldResponse = Readonly<{ response: ServerResponse; bytes: number; sinceMs: number; progress: Progress }>

/** Smaller responses are not counted, so probes and most queries always get their response. */
const countedBytesMin = 1 << 20
/** A reader cannot count as slow before this time has passed. */
export const graceMs = 5_000
/** A reader is slow if it has read fewer bytes per millisecond than this. */
const slowBytesPerMsMax = 1_000

export class ResponseMemory {
  readonly #bytesMax: number
  readonly #clock: EdgeClock
  readonly #logger: Logger
  readonly #held = new Set<HeldResponse>()
  #heldBytes = 0

  /** @param bytesMax 0 for no limit. */
  constructor(bytesMax: number, clock: EdgeClock, logger: Logger) {
    this.#bytesMax = bytesMax
    this.#clock = clock
    this.#logger = logger
  }

  /**
   * Counts a response's bytes until it is closed. If that exceeds the limit, the slowest readers are disconnected; a
   * response that is alone may have any size. Returns null if there is still not enough memory: then the response must
   * be dropped.
   */
  hold(response: ServerResponse, bytes: number): Progress | null {
    const progress = { takenBytes: 0 }
    if (bytes < countedBytesMin || this.#bytesMax <= 0) return progress
    if (!this.#fits(bytes, this.#heldBytes) && !this.#makeRoom(bytes)) return null

    const held = { response, bytes, sinceMs: this.#clock.monotonicMs(), progress }
    this.#held.add(held)
    this.#heldBytes += bytes
    response.once('close', () => this.#stopCounting(held))
    return progress
  }

  /**
   * Watches a response whose memory a query has reserved. Its reader is disconnected if it is slow while other queries
   * wait for memory. If a rule's query waits (`isUrgent`), a fast reader is disconnected after `graceMs` too.
   */
  watch(response: ServerResponse, hold: ResponseHold): Progress {
    const progress = { takenBytes: 0 }
    const sinceMs = this.#clock.monotonicMs()
    hold.onPressure = (isUrgent) => {
      const elapsedMs = this.#clock.monotonicMs() - sinceMs
      if (elapsedMs < graceMs) return
      const isFast = progress.takenBytes / elapsedMs >= slowBytesPerMsMax
      if (isFast && !isUrgent) return

      this.#logger.warn(
        { read: progress.takenBytes },
        'Queries are waiting for the memory of a large response: its reader is disconnected',
      )
      hold.onPressure = null
      response.destroy()
    }
    response.once('close', hold.release)
    return progress
  }

  /** Whether a response fits beside others that take `otherBytes`. One that is alone always fits. */
  #fits(bytes: number, otherBytes: number): boolean {
    return otherBytes === 0 || otherBytes + bytes <= this.#bytesMax
  }

  #stopCounting(held: HeldResponse): void {
    if (this.#held.delete(held)) this.#heldBytes -= held.bytes
  }

  /** Disconnects the slowest readers until there is enough memory, but none if this would not suffice. */
  #makeRoom(bytes: number): boolean {
    const nowMs = this.#clock.monotonicMs()
    const rateOf = ({ sinceMs, progress }: HeldResponse): number => progress.takenBytes / (nowMs - sinceMs)
    const slowResponses = [...this.#held].filter(
      (held) => nowMs - held.sinceMs >= graceMs && rateOf(held) < slowBytesPerMsMax,
    )
    const bytesWithoutSlow = slowResponses.reduce((remaining, held) => remaining - held.bytes, this.#heldBytes)
    if (!this.#fits(bytes, bytesWithoutSlow)) return false

    for (const held of slowResponses.sort((a, b) => rateOf(a) - rateOf(b))) {
      if (this.#fits(bytes, this.#heldBytes)) break
      this.#logger.warn(
        { bytes: held.bytes, read: held.progress.takenBytes },
        'Too many large answers are being sent: the slowest reader is disconnected',
      )
      this.#stopCounting(held)
      held.response.destroy()
    }
    return true
  }
}
