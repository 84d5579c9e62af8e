// Tells when a burst of clients' queries is over, such as a visit to dashboards, so that a thread can give back the
// memory that it took. Rules do not count: they would take the same memory again at once. Time is counted in checks,
// which come about once a minute.

/** The memory that the queries between two checks must have used in all. A few dozen panels reach it. */
const burstBytesMin = 4 << 20
/** A burst is over when queries have fallen to this share, because probes and autoscalers never stop. */
const quietShare = 1 / 10
/**
 * The minimum number of checks between two reported ends. Giving back memory also discards compiled code, which would
 * slow down every refresh of a dashboard that refreshes every few minutes.
 */
const checksBetweenMin = 10

export class QueryBursts {
  /** The memory that queries have used since the last check. */
  #bytes = 0
  /** The highest `#bytes` since the last burst ended. */
  #peakBytes = 0
  #checksSinceEnd = Infinity

  add(bytes: number): void {
    this.#bytes += bytes
  }

  /** Returns true once after each burst. */
  check(): boolean {
    const isOver = this.#peakBytes >= burstBytesMin && this.#bytes <= this.#peakBytes * quietShare
    this.#peakBytes = Math.max(this.#peakBytes, this.#bytes)
    this.#bytes = 0
    if (++this.#checksSinceEnd < checksBetweenMin || !isOver) return false
    this.#peakBytes = this.#checksSinceEnd = 0
    return true
  }
}
