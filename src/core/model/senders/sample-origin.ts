// The origin of written samples: what the receiver knows about them, and the storage cannot find out itself. It is
// stored in the log's records, so that all readers of the log treat a sample alike.
//
// For each target, one server of an HA pair is elected for a range of time. A backlog is the old samples that a sender
// delivers after an outage.

export const origin = {
  /** None of the following cases, such as a sample of a scrape or a rule. */
  plain: 0,
  /** From remote write or OTLP. A backlog is accepted, however much newer the shard's samples of other series are. */
  received: 1,
  /**
   * From the server of an HA pair that is elected for the target at the sample's time. A backlog is accepted, and may
   * fill a gap.
   */
  elected: 2,
  /** From another server of an HA pair. Stored only where the elected one does not send the series. */
  standby: 3,
  /**
   * Added by Promhive: a zero at a series' start time, or a staleness marker of a removed target. It does not count as
   * a scrape. It is never stored before a newer sample of its series, where it would be a false counter reset or gap.
   */
  synthetic: 4,
  /** Like `elected` and `standby`, but handled as in releases 0.3 to 0.8 (protocols/bus/older-origins.ts). */
  olderElected: 5,
  olderStandby: 6,
} as const
export type Origin = (typeof origin)[keyof typeof origin]
