// One direction of a connection between two programs. It can be slow or cut. As with TCP, nothing is lost within a
// connection: data that is held back arrives when the link works again.

export class Link {
  /** How long the proxy (network.ts) holds data back before it passes it on. */
  delayMs = 0
  #isCut = false
  #waiting: (() => void)[] = []

  get isCut(): boolean {
    return this.#isCut
  }

  cut(): void {
    this.#isCut = true
  }

  mend(): void {
    this.#isCut = false
    const waiting = this.#waiting
    this.#waiting = []
    for (const wake of waiting) wake()
  }

  /** Resolves when the link is not cut. */
  async whenConnected(): Promise<void> {
    while (this.#isCut) await new Promise<void>((resolve) => this.#waiting.push(resolve))
  }
}
