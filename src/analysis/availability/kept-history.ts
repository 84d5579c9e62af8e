// How a report learns whether the server keeps its series (series.ts) for 400 days.

export interface KeptHistory {
  /** The command that makes the server keep them; null if it already does, or if a bucket has all samples. */
  command(): string | null
}
