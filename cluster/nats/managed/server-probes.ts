// Decides when a NATS server is probed with a test connection, and when it counts as hung. A probe costs both sides a
// TLS handshake, so it is rare while ordinary messages show that the server works.

export const probeEveryMs = 5_000
/** A longer silence makes probes frequent, because a server that works delivers heartbeats every second. */
const silenceMsMax = 1_500
/** The interval of probes while messages arrive, which do not show whether the server still accepts new connections. */
const probeDespiteMessagesMs = 60_000
/**
 * A server is hung after this many failed probes in a row. Probes are counted instead of time, so that a pause of the
 * whole machine does not look like a hang.
 */
const failedProbesMax = 5

export class ServerProbes {
  #lastProbeMs: number
  /** When the count of messages last grew. */
  #lastMessageMs = -Infinity
  #messageCount = 0
  /** The number of failed probes in a row. */
  #failedProbes = 0

  constructor(startMs: number) {
    this.#lastProbeMs = startMs
  }

  /**
   * To be called every second. Returns whether the server is hung.
   * @param messageCount grows while messages arrive from the server.
   * @param probe returns whether the server responds.
   */
  async check(nowMs: number, messageCount: number, probe: () => Promise<boolean>): Promise<boolean> {
    if (messageCount > this.#messageCount) this.#lastMessageMs = nowMs
    this.#messageCount = messageCount

    const seemsWell = this.#failedProbes === 0 && nowMs - this.#lastMessageMs <= silenceMsMax
    const intervalMs = seemsWell ? probeDespiteMessagesMs : probeEveryMs
    if (nowMs - this.#lastProbeMs >= intervalMs) {
      this.#lastProbeMs = nowMs
      const hasResponded = await probe()
      this.#failedProbes = hasResponded ? 0 : this.#failedProbes + 1
    }
    return this.#failedProbes >= failedProbesMax
  }
}
