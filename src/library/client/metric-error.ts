/**
 * An error in how a program uses its metrics: an invalid name, a missing label, a negative increment.
 * The message names the metric and the reason.
 */
export class MetricError extends Error {
  override readonly name: string = 'MetricError'
}

/** The metric has already been registered. `existing` can be used instead. */
export class AlreadyRegisteredError extends MetricError {
  override readonly name = 'AlreadyRegisteredError'
  readonly existing: unknown
  constructor(message: string, existing: unknown) {
    super(message)
    this.existing = existing
  }
}
