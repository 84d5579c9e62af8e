// Stores the records of blind spots in a file, and replicates them to every node of a hive. They are sent in the same
// messages as the records of rules (../rule-store.ts).
import type { SharedState } from '../../../cluster/shared-state/state.ts'
import { splitDelimited, type Delimited } from '../../../protocols/alertmanager/delimited.ts'
import { decodeBlindSpotRecord, encodeBlindSpotRecord } from '../../../protocols/bus/blind-spot-records.ts'
import { blindSpotsFile } from '../../../protocols/http/backup-responses.ts'
import { StateFile } from '../../alerting/alertmanager/state-file.ts'
import { BlindSpotRecords, type RecordsDependencies } from '../../alerting/blind-spots/records.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'

export type BlindSpotStoreDependencies = Pick<RecordsDependencies, 'node' | 'isExempt'> &
  Readonly<{ clock: Clock; disk: Disk; logger: Logger; dataDirectory: string }>

export class BlindSpotStore implements SharedState {
  /** Names this state in messages between nodes. */
  readonly key = 'bli'
  /** Sends a change to the other nodes. In a hive, the replication replaces this function. */
  broadcast: (data: Uint8Array) => void = () => {}
  readonly records: BlindSpotRecords
  readonly #deps: BlindSpotStoreDependencies
  readonly #path: string
  /** Null while there is nothing to store. */
  #file: StateFile | null = null
  /** The result of the latest write. */
  #lastWrite: Promise<boolean> = Promise.resolve(true)
  #isClosed = false

  /** Reads the file. If the disk fails, the records are kept in memory until it works again. */
  constructor(deps: BlindSpotStoreDependencies) {
    this.#deps = deps
    this.#path = `${deps.dataDirectory}/${blindSpotsFile}`
    this.records = new BlindSpotRecords({
      ...deps,
      nowMs: () => deps.clock.nowMs(),
      publish: (record) => {
        const bytes = encodeBlindSpotRecord(record)
        this.broadcast(bytes)
        this.#append(bytes)
      },
    })
    if (deps.disk.exists(this.#path)) this.#open()
  }

  /** Resolves when all changes so far are on the disk, or have failed to be written. */
  async whenWritten(): Promise<void> {
    await this.#lastWrite
  }

  /** The records that have changed since this time, by default all. A record's `version` is the time of its change. */
  encode(sinceMs = -Infinity): Uint8Array {
    const records = this.records.all().filter(({ version }) => version >= sinceMs)
    return Buffer.concat(records.map(encodeBlindSpotRecord))
  }

  /** Takes records from another node, and stores those that change something. */
  merge(data: Uint8Array): void {
    splitDelimited(data, ({ whole: messageWithLength, message }) => {
      const hasChanged = this.records.merge(decodeBlindSpotRecord(message))
      if (hasChanged) this.#append(new Uint8Array(messageWithLength))
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#file?.close()
  }

  #append(bytes: Uint8Array): void {
    // Incoming remote write and OTLP can still cause changes while the server stops
    if (!this.#isClosed) this.#lastWrite = this.#open().append(bytes)
  }

  /** Returns the file. The first call creates it, or reads it into `records`. */
  #open(): StateFile {
    if (this.#file !== null) return this.#file

    const { clock, logger, disk } = this.#deps
    const loadRecord = ({ message }: Delimited): void => void this.records.merge(decodeBlindSpotRecord(message))
    const recordsForRewrite = () => this.records.all().values().map(encodeBlindSpotRecord)
    this.#file = new StateFile({ clock, logger, disk, path: this.#path }, loadRecord, recordsForRewrite)
    return this.#file
  }
}
