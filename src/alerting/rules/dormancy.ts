// The built-in group of a service is dormant while no target has the service's metric: its rules are neither evaluated
// nor listed. It stays in the configuration, so the nodes of a hive agree on their groups, and a restart keeps alerts.
// A metric decides, and not a job, because jobs have any names, and samples may come from agents.
import { hourMs, minuteMs } from '../../core/base/time/units.ts'
import type { QueryVector } from './querying.ts'

/** A group stays awake for this long after the last sample, so that it does not come and go with its exporter. */
const absenceSeconds = hourMs / 1000
/** How often an awake group checks that its metric still exists. */
const awakeRecheckMs = 10 * minuteMs
/** A dormant one skips a short slot. A query in each would take a fifth of a small server's CPU time. */
const dormantRecheck = { slots: 2, msMax: 30_000 }

export class Dormancy {
  /** False for a group that needs no metric. */
  isAbsent: boolean
  readonly #metric: string | undefined
  /** When samples last showed whether the metric exists. */
  #checkedAtMs = -Infinity

  constructor(metric: string | undefined) {
    this.#metric = metric
    this.isAbsent = metric !== undefined
  }

  /** Updates `isAbsent`. Never rejects: if the samples cannot be read, the metric may exist. */
  async check(slotMs: number, intervalMs: number, query: (expr: string) => Promise<QueryVector>): Promise<void> {
    const recheckMs = this.isAbsent ? Math.min(dormantRecheck.slots * intervalMs, dormantRecheck.msMax) : awakeRecheckMs
    if (this.#metric === undefined || Math.abs(slotMs - this.#checkedAtMs) < recheckMs) return

    const result = await query(`group(last_over_time(${this.#metric}[${absenceSeconds}s]))`).catch(() => null)
    const isFound = result !== null && result.labels.length > 0
    this.isAbsent = result !== null && result.lacks === undefined && !isFound
    this.#checkedAtMs = isFound || this.isAbsent ? slotMs : -Infinity
  }
}
