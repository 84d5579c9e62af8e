// Holds the newest version of the hive's table that this node knows, and saves it to disk so that the node can start
// and answer queries while NATS is unavailable. Changes are written to NATS by compare-and-set; a node that loses a
// race retries on the newer table.
//
//   ‹data›/promhive/table.json   {check, table}
//
// If NATS loses the table, a member restores it from its own copy, possibly on other NATS servers (lost-table.ts).
//
// A table has two counters. Its revision is part of the table, and decides which of two tables is newer. Its version is
// assigned by NATS, and serves only for compare-and-set.
import { utf8Bytes, utf8Text } from '../../src/core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { isShortage } from '../../src/core/base/file-errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import { object, text } from '../../src/core/base/shape.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Disk } from '../../src/core/ports/disk.ts'
import { withShardsOf } from '../../cluster/placement/plan-splits.ts'
import type { Table, TableValue } from '../../cluster/ports.ts'
import { decodeTable, encodeTable, isOlder, type ClusterTable } from '../../protocols/bus/cluster-table.ts'
import { assertChange, assertTable } from '../../protocols/bus/table-invariants.ts'
import { retryMs, slowSyncMs, tableOutageMs } from './timers.ts'
import { readState, writeState, type StateFormat } from '../../src/core/ports/state-file.ts'
import { assert } from '../../src/core/base/assert.ts'
import { isFailedAssertion, type InvariantMonitor } from './invariant-monitor.ts'

export type LocalTableDependencies = Readonly<{
  table: Table
  disk: Disk
  clock: Clock
  logger: Logger
  path: string
  /** Whether this node's other disk syncs are slow. Changes of only leaders and work are then not saved. */
  isDiskSlow: () => boolean
  invariants: InvariantMonitor
}>

/** The file has the encoded table as text, and `check` is a checksum of that text. */
const format: StateFormat<Readonly<{ table: string }>> = {
  shape: object({ table: text }),
  checked: ({ table }) => table,
}
/** How long the disk counts as slow after a slow save. A save blocks the thread, so nothing else measures its delay. */
const afterSlowSaveMs = 60_000
/**
 * Added to the revision of a restored table, so that members that still change the old table never reach the restored
 * revision.
 */
export const revisionsAhead = 1_000_000

/** The version that stands for a key without a value in NATS. */
const noValueVersion = 0

export class LocalTable {
  readonly #deps: LocalTableDependencies
  readonly #handlers = new Set<(table: ClusterTable) => void>()
  #table: ClusterTable | null
  /** The version of the value last seen in NATS, which the next compare-and-set expects. */
  #version = noValueVersion
  /** The table last seen in NATS. It is `unknown` if the value is unreadable, or NATS has not responded yet. */
  #tableInNats: ClusterTable | 'absent' | 'unknown' = 'unknown'
  /** The value that was decoded last. */
  #lastDecoded: Readonly<{ bytes: Uint8Array; table: ClusterTable }> | null = null
  #unwatch: (() => void) | null = null
  /** Only members save the table to disk, so that a data directory refused by one hive can still join another. */
  #isMember: boolean
  /** When the last slow save ended. */
  #lastSlowSaveMs = -Infinity
  /** When NATS last responded to a read. */
  #lastResponseMs: number
  /** When NATS first responded after its last outage. */
  #outageEndedMs = -Infinity
  /** Why this process may no longer write the table; null until it is fenced, which ends its membership. */
  #fencedBecause: string | null = null

  /** @param isMember whether this node has been in the hive before. */
  constructor(deps: LocalTableDependencies, isMember: boolean) {
    this.#deps = deps
    this.#isMember = isMember
    this.#lastResponseMs = deps.clock.monotonicMs()
    this.#table = isMember ? readSavedTable(deps) : null
  }

  /** Saves the table to disk now and after every change. Called once this node is a member. */
  startSaving(): void {
    this.#isMember = true
    this.#save()
  }

  /** Makes all further writes fail, including those that are waiting for a retry. */
  fence(why: string): void {
    this.#fencedBecause = why
  }

  /** Null until a table is known. */
  get table(): ClusterTable | null {
    return this.#table
  }

  /**
   * Whether NATS has no table of this hive although this node knows one. If the hive has since been restored on other
   * NATS servers, the old table on these servers counts as missing, too: overwriting it with the restored one would
   * leave two tables that change independently.
   */
  get isMissing(): boolean {
    const localTable = this.#table
    const inNats = this.#tableInNats
    if (localTable === null || inNats === 'unknown') return false
    if (inNats === 'absent' || inNats.hive !== localTable.hive) return true
    return isRestoredSince(inNats, localTable)
  }

  /** The table of another hive of the same name, if NATS has such a table in place of this hive's. */
  get otherHiveTable(): ClusterTable | null {
    const inNats = this.#tableInNats
    if (inNats === 'absent' || inNats === 'unknown') return null
    return inNats.hive !== this.#table?.hive ? inNats : null
  }

  /** For how long NATS has been responding since its last outage; 0 during an outage. */
  get answeringMs(): number {
    const nowMs = this.#deps.clock.monotonicMs()
    return nowMs - this.#lastResponseMs > tableOutageMs ? 0 : nowMs - this.#outageEndedMs
  }

  onChange(handler: (table: ClusterTable) => void): () => void {
    this.#handlers.add(handler)
    return () => void this.#handlers.delete(handler)
  }

  /** From now on, adopts each table that is written to NATS. */
  watch(): void {
    this.#unwatch ??= this.#deps.table.watch((value) => this.#onWatchedValue(value))
  }

  close(): void {
    this.#unwatch?.()
    this.#unwatch = null
  }

  /**
   * Reads the table from NATS; null if it is missing. Throws UNAVAILABLE, or what `decodeTable` throws for an
   * unreadable table.
   */
  async refresh(): Promise<ClusterTable | null> {
    const value = await this.#deps.table.read()
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - this.#lastResponseMs > tableOutageMs) this.#outageEndedMs = nowMs
    this.#lastResponseMs = nowMs

    this.#version = value?.version ?? noValueVersion
    // If decoding throws, the table must count as unknown rather than missing.
    this.#tableInNats = 'unknown'
    this.#tableInNats = value === null ? 'absent' : this.#decode(value.value)
    if (this.#tableInNats === 'absent') return null

    this.#adopt(this.#tableInNats)
    return this.isMissing ? null : this.#tableInNats
  }

  /**
   * Writes the first table of a hive, or restores one that NATS has lost. Returns false if another node was faster.
   * Throws UNAVAILABLE if the outcome is unknown.
   */
  async create(table: ClusterTable): Promise<boolean> {
    // `isOlder` compares when the two hives were founded
    const replaced = this.isMissing ? this.otherHiveTable : null
    assert(replaced === null || isOlder(table, replaced), 'a hive would replace the table of an older hive')
    assertTable(table)
    this.#throwIfFenced()

    // A restore overwrites the outdated table, or that of another hive, which NATS may have. A founder expects no value
    const expectedVersion = this.isMissing ? this.#version : noValueVersion
    const version = await this.#deps.table.write(encodeTable(table), expectedVersion)
    if (version === null) return false
    this.#version = version
    this.#tableInNats = table
    this.#adopt(table)
    return true
  }

  /** Adopts a table received from another node, if it is newer. */
  learn(table: ClusterTable): void {
    this.#adopt(table)
  }

  /**
   * Changes the table: `step` gets the newest one and returns the fields to change, or null if there is nothing to
   * change. Retries until the table is written, or throws UNAVAILABLE after `deadlineMs`.
   */
  async change(step: (table: ClusterTable) => Partial<ClusterTable> | null, deadlineMs: number): Promise<void> {
    const { clock, table } = this.#deps
    const endMs = clock.monotonicMs() + deadlineMs
    for (;;) {
      this.#throwIfFenced()
      try {
        if (this.#tableInNats === 'unknown') await this.refresh()
        // Only lost-table.ts may restore the table, because it first checks that the hive has not moved to other NATS
        // servers.
        if (this.isMissing)
          throw new PromhiveError(
            'UNAVAILABLE',
            'cannot change the table of the hive: these NATS servers do not have it',
          )
        const current = this.#table ?? (await this.refresh())
        if (current === null)
          throw new PromhiveError('UNAVAILABLE', 'cannot change the table of the hive: there is none')

        const changed = step(current)
        if (changed === null) return
        const next = { ...current, ...changed, revision: current.revision + 1 }
        assertChange(current, next)

        this.#throwIfFenced()
        const version = await table.write(encodeTable(next), this.#version)
        if (version !== null) {
          this.#version = version
          this.#tableInNats = next
          this.#adopt(next)
          return
        }
        // Another node has changed the table first
        await this.refresh()
      } catch (thrown) {
        // A bug is reported here, because most callers ignore a failure and try again later.
        if (isFailedAssertion(thrown)) this.#deps.invariants.report(thrown)

        // Retrying is safe even if the write may have succeeded: `step` sees in the newest table whether its change was
        // made.
        const isUnavailable = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
        if (!isUnavailable || clock.monotonicMs() >= endMs) throw thrown
        await clock.sleep(retryMs)
        await this.refresh().catch(() => {})
      }
    }
  }

  #throwIfFenced(): void {
    const why = this.#fencedBecause
    if (why !== null) throw new PromhiveError('UNAVAILABLE', `cannot change the table of the hive: ${why}`)
  }

  #onWatchedValue({ version, value }: TableValue): void {
    this.#version = version
    this.#tableInNats = 'unknown'
    try {
      this.#tableInNats = this.#decode(value)
      this.#adopt(this.#tableInNats)
    } catch (thrown) {
      this.#deps.logger.error(
        { version, err: messageOf(thrown) },
        'The table of the hive cannot be read: this node continues with the previous one',
      )
    }
  }

  /** Caches the last result, because the table is read every few seconds and rarely changes. */
  #decode(bytes: Uint8Array): ClusterTable {
    if (this.#lastDecoded === null || Buffer.compare(this.#lastDecoded.bytes, bytes) !== 0)
      this.#lastDecoded = { bytes, table: decodeTable(bytes) }
    return this.#lastDecoded.table
  }

  /** Makes a table the current one, unless it is outdated. Then saves it, and calls the handlers. */
  #adopt(incoming: ClusterTable): void {
    // The split of a shard cannot be undone, so the shards that the given table lacks are kept
    const table = this.#table === null ? incoming : withShardsOf(incoming, this.#table)
    if (!this.#replacesCurrent(table) || !this.#validate(table)) return

    // Saving blocks the main thread, so on a slow disk this node would look dead, which changes the table again.
    // Changes of leaders and work need not be saved: after a restart, the node learns of them as if it had been down
    // when they happened.
    const isDiskSlow =
      this.#deps.isDiskSlow() || this.#deps.clock.monotonicMs() - this.#lastSlowSaveMs < afterSlowSaveMs
    const maySkipSave = this.#table !== null && isDiskSlow && changesOnlyRoles(this.#table, table)
    this.#table = table
    if (this.#isMember && !maySkipSave) this.#save()
    for (const handler of this.#handlers) handler(table)
  }

  #replacesCurrent(table: ClusterTable): boolean {
    const current = this.#table
    if (current === null) return true
    if (table.hive === current.hive) return table.revision > current.revision

    // A member stays with its hive. A node that is still joining takes whichever hive NATS has now.
    return !this.#isMember
  }

  /** Reports an invalid table, and returns false. Throws if the node has no previous table to continue with. */
  #validate(table: ClusterTable): boolean {
    try {
      assertTable(table)
      return true
    } catch (thrown) {
      if (this.#table === null) throw thrown
      this.#deps.invariants.report(thrown)
      return false
    }
  }

  #save(): void {
    const { clock } = this.#deps
    const startMs = clock.monotonicMs()
    try {
      writeFile(this.#deps, this.#table!)
    } catch (thrown) {
      this.#deps.logger.error(
        { err: messageOf(thrown) },
        'Cannot save the table of the hive to disk: this node may be unable to restart while NATS is down',
      )
    }
    if (clock.monotonicMs() - startMs > slowSyncMs) this.#lastSlowSaveMs = clock.monotonicMs()
  }
}

/**
 * A restore adds `revisionsAhead` to the revision. A difference of half as much already counts as a restore, because
 * the old table's revision may have grown since.
 */
function isRestoredSince(old: ClusterTable, table: ClusterTable): boolean {
  return table.revision - old.revision > revisionsAhead / 2
}

function changesOnlyRoles(old: ClusterTable, table: ClusterTable): boolean {
  return !isRestoredSince(old, table) && withoutRoles(old) === withoutRoles(table)
}

/** Describes a table as text, except for the nodes' roles: who leads the shards, and who has the work. */
function withoutRoles(table: ClusterTable): string {
  // `ready` lists a shard's in-sync replicas, and its order decides the leader
  const rows = table.rows.map((row) => ({ ...row, ready: row.ready.toSorted((a, b) => a - b) }))
  return JSON.stringify({ ...table, revision: 0, work: [], rows })
}

/** Null if the file is missing or damaged. Throws if it only cannot be read now, for lack of a resource. */
export function readSavedTable({
  disk,
  path,
  logger,
}: Pick<LocalTableDependencies, 'disk' | 'path' | 'logger'>): ClusterTable | null {
  try {
    const { value: file, problem } = readState(disk, path, format)
    if (problem !== null) throw new Error(problem)
    return file === null ? null : decodeTable(utf8Bytes(file.table))
  } catch (thrown) {
    if (isShortage(thrown)) throw thrown
    logger.warn({ path, err: messageOf(thrown) }, 'The stored table of the hive is damaged: it will be read from NATS')
    return null
  }
}

function writeFile({ disk, path }: LocalTableDependencies, table: ClusterTable): void {
  writeState(disk, path, format, { table: utf8Text(encodeTable(table)) })
}
