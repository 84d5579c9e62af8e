// Takes the reports of cron jobs, stores them in a file, and shares them with every node of a hive.
import type { StateRegistry } from '../../cluster/shared-state/registry.ts'
import type { SharedState } from '../../cluster/shared-state/state.ts'
import { splitDelimited, type Delimited } from '../../protocols/alertmanager/delimited.ts'
import { decodeCronRecord, encodeCronRecord } from '../../protocols/bus/cron-records.ts'
import { cronJobsFile } from '../../protocols/http/backup-responses.ts'
import { StateFile } from '../alerting/alertmanager/state-file.ts'
import { PromhiveError } from '../core/base/errors.ts'
import type { Logger } from '../core/base/logger.ts'
import type { Clock } from '../core/ports/clock.ts'
import type { Disk } from '../core/ports/disk.ts'
import { CronJobs, versionOf } from '../ingest/checks/cron-jobs.ts'
import { hashCronToken } from '../ingest/checks/cron-token.ts'
import type { CronCheck } from '../ingest/checks/definition.ts'
import type { CheckResult } from '../ingest/checks/result.ts'
import type { DurableRuleStore } from './rule-store.ts'

export type CronStoreDependencies = Readonly<{
  clock: Clock
  disk: Disk
  logger: Logger
  dataDirectory: string
  isInHive: boolean
  /** Knows when the server was down. It is created after this store. */
  ruleStore: () => Pick<DurableRuleStore, 'uptime' | 'isWorking' | 'whenCurrent'>
  registry: Pick<StateRegistry, 'isMember' | 'minoritySinceMs'>
  /** The cron jobs that have or had this name in the configuration, whichever node checks them. */
  jobsNamed: (name: string) => readonly CronCheck[]
  /** False while the server starts or stops, when `jobsNamed` may lack jobs. */
  knowsJobs: () => boolean
}>

/**
 * How long a report of an unknown job waits. A job that was just added takes up to 5 s to pass service discovery, and
 * the job's `curl` gives up after 10 s.
 */
const newJobWaitMs = 8_000
const newJobPollMs = 100
/** Everybody may send reports, so only this many may occupy a connection by waiting. */
const waitingReportsMax = 32
/**
 * The file of a job that was added on another node takes about 20 s to arrive and to pass service discovery. So a node
 * of a hive asks for retries until it has looked for the job this long.
 */
const otherNodesMs = 35_000
/** The number of unknown jobs that a node remembers. Forgetting one only delays its refusal. */
const unknownJobsMax = 1_000

export class CronStore implements SharedState {
  /** Names this state in messages between nodes. */
  readonly key = 'cro'
  /** Sends a change to the other nodes. In a hive, the replication replaces this function. */
  broadcast: (data: Uint8Array) => void = () => {}
  readonly jobs: CronJobs
  readonly #deps: CronStoreDependencies
  readonly #path: string
  /** Null while there is nothing to store. */
  #file: StateFile | null = null
  #lastWrite: Promise<unknown> = Promise.resolve()
  #waitingReports = 0
  /** By the hash of a token: when it was first reported without a job, on the monotonic clock. The oldest is first. */
  readonly #unknownSinceMs = new Map<string, number>()
  #isClosed = false

  /** Reads the file. If the disk fails, the records are kept in memory until it works again. */
  constructor(deps: CronStoreDependencies) {
    const { clock, disk, ruleStore, registry } = deps
    this.#deps = deps
    this.#path = `${deps.dataDirectory}/${cronJobsFile}`
    this.jobs = new CronJobs({
      nowMs: () => clock.nowMs(),
      publish: (record) => {
        const bytes = encodeCronRecord(record)
        this.broadcast(bytes)
        this.#append(bytes)
      },
      // The time before the first start is no downtime, and that before the first scrape has no end yet
      downtimes: () =>
        ruleStore()
          .uptime.downtimes()
          .filter(({ startMs }) => startMs > -Infinity)
          .map(({ startMs, endMs }) => ({ startMs, endMs: Math.min(endMs, clock.nowMs()) })),
      // A survivor keeps working, although the jobs may be reporting to the other side
      partitionedSinceMs: () => (ruleStore().isWorking ? registry.minoritySinceMs : ruleStore().uptime.lastWorkMs),
    })
    if (disk.exists(this.#path)) this.#open()
  }

  /** Resolves when the report is on the disk. Throws FORBIDDEN, or UNAVAILABLE if a retry may succeed. */
  async report(name: string, token: string, exitCode: number): Promise<void> {
    const tokenHash = hashCronToken(token)
    const job = this.#findJob(name, tokenHash) ?? (await this.#waitForJob(name, tokenHash))
    this.jobs.report(job, exitCode)
    await this.#lastWrite
  }

  /** Null if there is no such job. Throws UNAVAILABLE if this server cannot take its report now. */
  #findJob(name: string, tokenHash: string): CronCheck | null {
    if (this.#isClosed) throw new PromhiveError('UNAVAILABLE', 'the server is stopping')
    if (!this.#deps.registry.isMember)
      throw new PromhiveError('UNAVAILABLE', 'this node is no member of its hive any more: report to another')

    const job = this.#deps.jobsNamed(name).find((candidate) => candidate.tokenHash === tokenHash) ?? null
    if (job === null && !this.#deps.knowsJobs())
      throw new PromhiveError('UNAVAILABLE', 'the server has yet to read its targets')
    return job
  }

  /** Throws FORBIDDEN only when a job that was just added would have arrived, because `curl` does not retry that. */
  async #waitForJob(name: string, tokenHash: string): Promise<CronCheck> {
    const { clock, isInHive } = this.#deps
    const refusesFromMs = isInHive ? this.#noteUnknown(tokenHash) + otherNodesMs : -Infinity
    const notYetKnown = (): Error =>
      new PromhiveError('UNAVAILABLE', 'no cron job has this name and this token yet: try again')
    if (this.#waitingReports >= waitingReportsMax) throw notYetKnown()

    const untilMs = clock.monotonicMs() + newJobWaitMs
    this.#waitingReports++
    try {
      while (clock.monotonicMs() < untilMs) {
        await clock.sleep(newJobPollMs)
        const job = this.#findJob(name, tokenHash)
        if (job !== null) return job
      }
    } finally {
      this.#waitingReports--
    }

    if (clock.monotonicMs() < refusesFromMs) throw notYetKnown()
    throw new PromhiveError('FORBIDDEN', 'no cron job has this name and this token')
  }

  /** Returns when this token was first reported without a job. */
  #noteUnknown(tokenHash: string): number {
    const unknown = this.#unknownSinceMs
    const sinceMs = unknown.getOrInsert(tokenHash, this.#deps.clock.monotonicMs())
    if (unknown.size > unknownJobsMax) unknown.delete(unknown.keys().next().value!)
    return sinceMs
  }

  async judge(job: CronCheck): Promise<CheckResult> {
    // After a start or a freeze, other nodes may have reports that this one lacks
    await this.#deps.ruleStore().whenCurrent()
    // If a job is listed twice with different times, its two checks must not take each other for changes
    const firstListed = this.#deps.jobsNamed(job.name).find(({ tokenHash }) => tokenHash === job.tokenHash)
    this.jobs.noteTiming(firstListed ?? job)
    return this.jobs.judge(job)
  }

  /** The records that have changed since this time, by default all. */
  encode(sinceMs = -Infinity): Uint8Array {
    const records = this.jobs.records.filter((record) => versionOf(record) >= sinceMs)
    return Buffer.concat(records.map(encodeCronRecord))
  }

  /** Takes records from another node, and stores those that change something. */
  merge(data: Uint8Array): void {
    splitDelimited(data, ({ whole: messageWithLength, message }) => {
      const hasChanged = this.jobs.merge(decodeCronRecord(message))
      if (hasChanged) this.#append(new Uint8Array(messageWithLength))
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#file?.close()
  }

  #append(bytes: Uint8Array): void {
    if (!this.#isClosed) this.#lastWrite = this.#open().append(bytes)
  }

  /** Returns the file. The first call creates it, or reads it into `jobs`. */
  #open(): StateFile {
    if (this.#file !== null) return this.#file

    const { clock, logger, disk } = this.#deps
    const loadRecord = ({ message }: Delimited): void => void this.jobs.merge(decodeCronRecord(message))
    const recordsForRewrite = () => this.jobs.records.values().map(encodeCronRecord)
    this.#file = new StateFile({ clock, logger, disk, path: this.#path }, loadRecord, recordsForRewrite)
    return this.#file
  }
}
