// Records the events of a scenario with their times, for the report and its HTML page.

/** `lane` names what the event concerns, such as `n1` or `network`. `untilMs` is null while the event lasts. */
export type TimelineEvent = {
  readonly lane: string
  readonly text: string
  readonly atMs: number
  untilMs: number | null
}

export class Timeline {
  readonly startMs = Date.now()
  readonly events: TimelineEvent[] = []
  readonly #onLine: (line: string) => void

  constructor(onLine: (line: string) => void = () => {}) {
    this.#onLine = onLine
  }

  /** Begins an event that lasts. @returns a function that ends it. */
  begin(lane: string, text: string): () => void {
    const event: TimelineEvent = { lane, text, atMs: Date.now(), untilMs: null }
    this.events.push(event)
    this.#onLine(`${this.#elapsedText()}  ${lane} ${text}`)
    return () => {
      if (event.untilMs !== null) return
      event.untilMs = Date.now()
      this.#onLine(`${this.#elapsedText()}  ${lane} ${text}: over`)
    }
  }

  /** Records an event without duration, or one whose times are known. */
  note(lane: string, text: string, atMs = Date.now(), untilMs = atMs): void {
    this.events.push({ lane, text, atMs, untilMs })
  }

  /** Like `note`, and also prints the event at once. */
  emit(lane: string, text: string): void {
    this.note(lane, text)
    this.#onLine(`${this.#elapsedText()}  ${lane} ${text}`)
  }

  #elapsedText(): string {
    return `${((Date.now() - this.startMs) / 1000).toFixed(1).padStart(6)} s`
  }
}
