// What the senders and readers of a hive under load see during one step of the plan.

const tally = (counts: Map<string, number>, text: string): void => void counts.set(text, (counts.get(text) ?? 0) + 1)

export class Observations {
  /** Acknowledged samples. */
  samples = 0
  /** Bytes of all write requests, including repeated ones. */
  sentBytes = 0
  /** The duration of each acknowledged request. */
  readonly writesMs: number[] = []
  /** The greatest age of a sample at its acknowledgement. */
  behindMs = 0
  /** How often each violation was seen. Any of them fails the test. */
  readonly problems = new Map<string, number>()
  /** How often each event was seen that a hive is allowed, such as a refusal after which the sender retries. */
  readonly notes = new Map<string, number>()

  problem(text: string): void {
    tally(this.problems, text)
  }

  /** Notes that differ only in their numbers count as one. */
  note(what: string, detail = ''): void {
    const shortDetail = detail.replace(/\b\d[\d.,:]*/g, 'N').slice(0, 140)
    tally(this.notes, `${what} ${shortDetail}`.trim())
  }
}

/** Gives the observations of the step that is running. */
export type Observe = () => Observations
