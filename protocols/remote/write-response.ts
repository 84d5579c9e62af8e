// The response to a request of remote write. In a hive, the node that decodes a forwarded request returns it too.

/**
 * `message` is plain text for the response body, without a newline; '' on success. `written` has the counts for the
 * response headers; null if the response must not have them.
 */
export type WriteResponse = Readonly<{
  status: number
  message: string
  /** The line of `message` that refuses a sample as too old or out of order, if there is one. */
  lateRefusal?: string | undefined
  /** The senders whose `up` or `target_info` the request has had (`Appender.targetsIn`). */
  targetIds?: readonly string[]
  retryAfterSeconds: number
  written: Readonly<{ samples: number; histograms: number; exemplars: number }> | null
}>
