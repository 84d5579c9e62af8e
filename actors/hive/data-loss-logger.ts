// Logs an error when the table shows that records were permanently lost together with a shard's log. Only the first live node logs it, so
// that it appears once per hive.
import type { Logger } from '../../src/base/logger.ts'
import type { Clock, Timer } from '../../src/ports/clock.ts'
import { goneOf } from '../../cluster/placement/later-logs.ts'
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'
import type { GoneStatus } from '../../protocols/http/cluster-responses.ts'
import type { Membership } from '../membership/membership.ts'
import { logAfterMs } from '../membership/timers.ts'

export type DataLossLoggerDependencies = Readonly<{ membership: Membership; clock: Clock; logger: Logger }>

export class DataLossLogger {
  readonly #deps: DataLossLoggerDependencies
  readonly #unwatch: () => void
  #loggedMs: number
  #timer: Timer | null = null

  constructor(deps: DataLossLoggerDependencies) {
    this.#deps = deps
    this.#loggedMs = this.#newestMs
    this.#unwatch = deps.membership.onChange(() => {
      if (this.#newestMs > this.#loggedMs) this.#timer ??= deps.clock.after(logAfterMs, () => this.#log())
    })
  }

  get #newestMs(): number {
    return goneOf(this.#deps.membership.table)?.toMs ?? 0
  }

  #log(): void {
    const { membership, logger } = this.#deps
    const { table, number } = membership
    this.#timer = null
    this.#loggedMs = Math.max(this.#loggedMs, this.#newestMs)
    const first = table.nodes.find((node) => node.state !== 'left' && (node.number === number || membership.isAlive(node.number)))
    const gone = goneStatus(table)
    if (gone !== null && first?.number === number) logger.error(gone, describeGone(gone))
  }

  stop(): void {
    this.#unwatch()
    this.#timer?.cancel()
  }
}

export function goneStatus(table: ClusterTable): GoneStatus | null {
  const gone = goneOf(table)
  if (gone === null) return null
  const { records, shards, fromMs, toMs } = gone
  return { records, shards, from: fromMs === 0 ? null : new Date(fromMs).toISOString(), until: new Date(toMs).toISOString() }
}

export function describeGone({ records, shards, from, until }: GoneStatus): string {
  const many = records === 0 ? 'An unknown number of' : `At least ${records}`
  const when = from === null ? `all until ${until}` : `from ${from} until ${until}`
  return `${many} records of ${shards} ${shards === 1 ? 'shard' : 'shards'} are gone for good, ${when}: the NATS servers had lost them, and no node has them`
}
