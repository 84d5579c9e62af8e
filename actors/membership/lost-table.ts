// Handles NATS servers without the table of the hive: either they have lost their data, or the hive uses other servers. A member with a connection to them
// has no contact, and the hive continues without it. If no member is left on other servers, one here writes its stored table to these servers.
import { PromhiveError } from '../../src/base/errors.ts'
import { smallest } from '../../src/base/extremes.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { revisionsAhead, type LocalTable } from './local-table.ts'

/**
 * Asks all other members, and gives this node the newest table that one of them has. `hearing`: the number of members on servers with the table. `unresponsive`: the members that
 * do not answer. `groups`: for each member without the table, the members with which it has contact.
 */
export type FindOthers = () => Promise<
  Readonly<{ hearing: number; unresponsive: readonly number[]; groups: readonly (readonly number[])[] }>
>

/** How often, in heartbeats, the table is requested from the servers while there is no problem. */
const pollEvery = 3
/** How long to wait for members that do not answer. */
const unresponsiveMsMax = 15_000
const heardMsMax = 5_000

export class LostTable {
  /** Null until this node can ask. */
  others: FindOthers | null = null
  readonly #own: number
  /** The members that sent heartbeats over these servers, with the time of the last one. */
  readonly #heard = new Map<number, number>()
  readonly #localTable: LocalTable
  readonly #clock: Clock
  readonly #logger: Logger
  #heartbeats = 0
  #isPolling = false
  #hasWarned = false
  /** When the hive was last known to be on other servers, or may have been. */
  #elsewhereMs: number

  constructor(own: number, localTable: LocalTable, { clock, logger }: Readonly<{ clock: Clock; logger: Logger }>) {
    this.#own = own
    this.#localTable = localTable
    this.#clock = clock
    this.#logger = logger
    this.#elsewhereMs = clock.monotonicMs()
  }

  hear(node: number): void {
    this.#heard.set(node, this.#clock.monotonicMs())
  }

  get here(): number[] {
    const sinceMs = this.#clock.monotonicMs() - heardMsMax
    return [...this.#heard].flatMap(([node, atMs]) => (atMs > sinceMs ? [node] : [])).sort((a, b) => a - b)
  }

  /** To be called with every heartbeat. Never rejects. */
  async poll(): Promise<void> {
    if (this.#isPolling || (!this.#localTable.isMissing && ++this.#heartbeats % pollEvery !== 0)) return
    this.#isPolling = true
    try {
      await this.#poll()
    } catch (thrown) {
      // servers that do not answer are asked again with the next heartbeat
      if (!(thrown instanceof PromhiveError)) throw thrown
    } finally {
      this.#isPolling = false
    }
  }

  async #poll(): Promise<void> {
    const localTable = this.#localTable
    const own = localTable.table!
    const found = await localTable.refresh()
    if (found !== null) {
      this.#elsewhereMs = this.#clock.monotonicMs()
      this.#hasWarned = false
      // the servers have lost the latest changes: this node writes its newer table
      if (found.hive === own.hive && found.revision < own.revision) await localTable.change(() => ({}), 0)
      return
    }
    if (!this.#hasWarned) this.#logger.warn({ hive: own.hive }, 'These NATS servers do not have the table of the hive: this node looks for the others') // prettier-ignore
    this.#hasWarned = true
    if (this.others === null) return
    const { hearing, unresponsive, groups } = await this.others()
    const nowMs = this.#clock.monotonicMs()
    const { here } = this
    // of several groups of members on servers without a table, the largest restores it
    const isElsewhere = hearing > 0 || groups.some((group) => !group.includes(this.#own) && isBefore(group, here))
    if (isElsewhere) this.#elsewhereMs = nowMs
    if (isElsewhere || !here.includes(this.#own) || (unresponsive.length > 0 && nowMs - this.#elsewhereMs < unresponsiveMsMax)) return
    // another node may have restored it meanwhile
    if (!localTable.isMissing) return
    const table = localTable.table!
    if (await localTable.found({ ...table, revision: table.revision + revisionsAhead }))
      this.#logger.warn({ hive: table.hive }, 'The servers have lost the table of the hive: they get the one this node has kept')
  }
}

function isBefore(group: readonly number[], other: readonly number[]): boolean {
  return group.length === other.length ? smallest(group) < smallest(other) : group.length > other.length
}
