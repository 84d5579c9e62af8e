// This node's copy of the newest table it knows, stored on disk so that the node can start and answer queries while the servers are unavailable. Changes go through the
// servers; if several nodes change the table at the same time, each change is applied to the result of the previous one.
//
//   ‹data›/promhive/table.json   {check, table}
import { utf8Bytes, utf8Text } from '../../src/base/bytes.ts'
import { crc32c } from '../../src/base/crc32c.ts'
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { count, object, text } from '../../src/base/shape.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { replaceFile, type Disk } from '../../src/ports/disk.ts'
import type { Table, TableValue } from '../../cluster/ports.ts'
import { decodeTable, encodeTable, type ClusterTable } from '../../protocols/bus/cluster-table.ts'

export type LocalTableDependencies = Readonly<{ table: Table; disk: Disk; clock: Clock; logger: Logger; path: string }>

const fileShape = object({ check: count, table: text })
const retryMs = 500
/** Members read the table every few seconds (lost-table.ts): a longer time without a response is an outage. */
const outageMs = 10_000
/** How far a restored table's revision is ahead, so that members that still change the old table never reach it. */
export const revisionsAhead = 1_000_000

export class LocalTable {
  readonly #deps: LocalTableDependencies
  readonly #handlers = new Set<(table: ClusterTable) => void>()
  #table: ClusterTable | null
  /** The servers' version number of the newest value read from them; 0: they had none. */
  #version = 0
  /** The table in that value; undefined if it cannot be read, or the servers have not answered since this start. */
  #served: ClusterTable | null | undefined
  /** The value that was decoded last. */
  #decoded: Readonly<{ bytes: Uint8Array; table: ClusterTable }> | null = null
  #unwatch: (() => void) | null = null
  /** Only a member keeps the table: a directory that was refused by one hive may join another. */
  #isKept: boolean
  /** When the servers last answered a read, and when they first did so after their last outage. */
  #answeredMs: number
  #backMs = -Infinity

  /** @param isMember whether this node has been in the hive before. */
  constructor(deps: LocalTableDependencies, isMember: boolean) {
    this.#deps = deps
    this.#isKept = isMember
    this.#answeredMs = deps.clock.monotonicMs()
    this.#table = isMember ? readFile(deps) : null
  }

  /** Keeps the table on disk from now on, because this node is in it. */
  keep(): void {
    this.#isKept = true
    this.#save()
  }

  /** Null until a table is known. */
  get table(): ClusterTable | null {
    return this.#table
  }

  /**
   * Whether the servers have no table, although this node knows one. A table that has been restored elsewhere since counts as none: if a node that was left
   * behind with it wrote the restored one there, two tables would be changed side by side.
   */
  get isMissing(): boolean {
    const [own, served] = [this.#table, this.#served]
    if (own === null || served === undefined) return false
    return served === null || (served.hive === own.hive && own.revision - served.revision > revisionsAhead / 2)
  }

  /** For how long the servers have answered since their last outage; 0 during one. */
  get answeringMs(): number {
    const nowMs = this.#deps.clock.monotonicMs()
    return nowMs - this.#answeredMs > outageMs ? 0 : nowMs - this.#backMs
  }

  onChange(handler: (table: ClusterTable) => void): () => void {
    this.#handlers.add(handler)
    return () => void this.#handlers.delete(handler)
  }

  watch(): void {
    this.#unwatch ??= this.#deps.table.watch((value) => this.#hear(value))
  }

  close(): void {
    this.#unwatch?.()
    this.#unwatch = null
  }

  /** The servers' current table; null if they have none, or one that was replaced. Throws UNAVAILABLE, and DECODE if a newer program wrote it. */
  async refresh(): Promise<ClusterTable | null> {
    const value = await this.#deps.table.read()
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - this.#answeredMs > outageMs) this.#backMs = nowMs
    this.#answeredMs = nowMs
    this.#version = value?.version ?? 0
    // a table that cannot be read is not missing
    this.#served = undefined
    this.#served = value === null ? null : this.#decode(value.value)
    if (this.#served !== null) this.#adopt(this.#served)
    return this.isMissing ? null : this.#served
  }

  /** Writes the first table, or the stored one if the servers have lost theirs. Returns false if another node was faster. Throws UNAVAILABLE if the outcome is unknown. */
  async found(table: ClusterTable): Promise<boolean> {
    const version = await this.#deps.table.write(encodeTable(table), this.isMissing ? this.#version : 0)
    if (version === null) return false
    this.#version = version
    this.#served = table
    this.#adopt(table)
    return true
  }

  /** Takes over a table that another node knows, if it is newer. */
  learn(table: ClusterTable): void {
    this.#adopt(table)
  }

  /**
   * Changes the table: `step` gets the newest one and returns the fields to change, or null where nothing is left to change. Tries again until the
   * table is written, or throws UNAVAILABLE after `deadlineMs`.
   */
  async change(step: (table: ClusterTable) => Partial<ClusterTable> | null, deadlineMs: number): Promise<void> {
    const { clock, table } = this.#deps
    const endMs = clock.monotonicMs() + deadlineMs
    for (;;) {
      try {
        if (this.#served === undefined) await this.refresh()
        // only lost-table.ts gives the servers a table again, after it has made sure that the hive is not on others
        if (this.isMissing) throw new PromhiveError('UNAVAILABLE', 'cannot change the table of the hive: the servers have lost it')
        const known = this.#table ?? (await this.refresh())
        if (known === null) throw new PromhiveError('UNAVAILABLE', 'cannot change the table of the hive: there is none')
        const changed = step(known)
        if (changed === null) return
        const next = { ...known, ...changed, revision: known.revision + 1 }
        const version = await table.write(encodeTable(next), this.#version)
        if (version !== null) {
          this.#version = version
          this.#served = next
          this.#adopt(next)
          return
        }
        await this.refresh()
      } catch (thrown) {
        // also if the outcome is unknown: `step` then sees whether its change was made
        if (!(thrown instanceof PromhiveError) || thrown.code !== 'UNAVAILABLE' || clock.monotonicMs() >= endMs) throw thrown
        await clock.sleep(retryMs)
        await this.refresh().catch(() => {})
      }
    }
  }

  #hear({ version, value }: TableValue): void {
    this.#version = version
    this.#served = undefined
    try {
      this.#served = this.#decode(value)
      this.#adopt(this.#served)
    } catch (thrown) {
      this.#deps.logger.error(
        { version, err: messageOf(thrown) },
        'The table of the hive cannot be read: this node continues with the previous one',
      )
    }
  }

  /** Members read the table every few seconds, and it has rarely changed. */
  #decode(bytes: Uint8Array): ClusterTable {
    if (this.#decoded === null || Buffer.compare(this.#decoded.bytes, bytes) !== 0) this.#decoded = { bytes, table: decodeTable(bytes) }
    return this.#decoded.table
  }

  #adopt(table: ClusterTable): void {
    if (this.#table !== null && (table.hive !== this.#table.hive || table.revision <= this.#table.revision)) return
    this.#table = table
    if (this.#isKept) this.#save()
    for (const handler of this.#handlers) handler(table)
  }

  #save(): void {
    try {
      writeFile(this.#deps, this.#table!)
    } catch (thrown) {
      this.#deps.logger.error(
        { err: messageOf(thrown) },
        'The table of the hive cannot be kept on disk: this node would not start without the servers',
      )
    }
  }
}

function readFile({ disk, path, logger }: LocalTableDependencies): ClusterTable | null {
  if (!disk.exists(path)) return null
  try {
    const { check, table } = fileShape(JSON.parse(utf8Text(disk.read(path))), '')
    const bytes = utf8Bytes(table)
    if (crc32c(bytes) !== check) throw new Error('checksum does not match')
    return decodeTable(bytes)
  } catch (thrown) {
    logger.warn({ path, err: messageOf(thrown) }, 'The kept table of the hive is damaged: the servers will be asked')
    return null
  }
}

function writeFile({ disk, path }: LocalTableDependencies, table: ClusterTable): void {
  const bytes = encodeTable(table)
  replaceFile(disk, path, utf8Bytes(JSON.stringify({ check: crc32c(bytes), table: utf8Text(bytes) })))
}
