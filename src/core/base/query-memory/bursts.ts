// Tells when a burst of clients' queries is over, such as a visit to dashboards, so that a thread can give back the
// memory that it took. Rules do not count: they would take the same memory again at once. Time is counted in checks,
// which come about once a minute.

/** Queries are a burst if they use this much memory between two checks. A few dozen panels reach it. */
const burstBytesMin = 4 << 20
/**
 * A burst is over when the memory use has fallen to this share of its peak. It does not fall to zero, because probes
 * and autoscalers never stop querying.
 */
const quietShare = 1 / 10
/**
 * The minimum number of checks between two reported ends. Giving back memory also discards compiled code, which would
 * slow down every refresh of a dashboard that refreshes every few minutes.
 */
const checksBetweenMin = 10

export class QueryBursts {
  /** The memory that queries have used since the last check. */
  #recentBytes = 0
  /** The highest `#recentBytes` since the last burst ended. */
  #peakBytes = 0
  #checksSinceEnd = Infinity

  add(bytes: number): void {
    this.#recentBytes += bytes
  }

  /** Returns true once after each burst. */
  check(): boolean {
    const isOver = this.#peakBytes >= burstBytesMin && this.#recentBytes <= this.#peakBytes * quietShare
    this.#peakBytes = Math.max(this.#peakBytes, this.#recentBytes)
    this.#recentBytes = 0
    this.#checksSinceEnd++
    if (this.#checksSinceEnd < checksBetweenMin || !isOver) return false

    this.#peakBytes = 0
    this.#checksSinceEnd = 0
    return true
  }
}
