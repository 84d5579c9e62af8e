// The entries of the file rule-state/cron-jobs, which the nodes of a hive also send each other. They have the framing
// of rule-records.ts, and may likewise come in any order and more than once.
import { decodeChecked, encodeChecked } from './rule-records.ts'

export type CronReport = Readonly<{
  /** Of two reports of a job, the higher version is the later. It is the wall time, or the last version + 1. */
  version: number
  atMs: number
  exitCode: number
}>

/** When a job was expected to run at its last check. A difference from its configuration shows a change. */
export type RecordedTiming = Readonly<{
  /** As that of a report. */
  version: number
  /** The job's options as text. */
  options: Readonly<{ [Option in 'every' | 'schedule' | 'timezone']?: string | undefined }>
  graceMs: number
  /** The last change of the job's times. The deadline counts from it until a report has a higher version. */
  change: Readonly<{ version: number; atMs: number }> | null
}>

export type CronRecord = Readonly<{
  /** The job's first name and the hash of its token. A job that is added again has a new token, and so begins anew. */
  id: string
  /** When the job was first checked. Its first deadline counts from then. */
  sinceMs: number
  lastReport: CronReport | null
  lastSuccess: CronReport | null
  /** Release 0.11 neither writes nor keeps it. */
  timing?: RecordedTiming | undefined
}>

export const encodeCronRecord = (record: CronRecord): Uint8Array => encodeChecked(record)
/** Decodes an entry whose length prefix has been removed. Throws if it is damaged. */
export const decodeCronRecord = (message: Uint8Array): CronRecord => decodeChecked(message) as CronRecord
