// The messages between the main thread (client.ts) and the history thread (worker.ts), which reads and writes the bucket.
import type { HistoryOverview } from '../../protocols/http/history-responses.ts'
import type { ErrorCode } from '../../src/base/errors.ts'
import type { HistoryOptions, HistoryStatus } from '../../src/history/history.ts'
import type { HiveWindow } from '../../src/history/window.ts'
import type { HistoryResponse, HistoryIdentity, HistoryRequest, LabelResponse, LabelRequest } from '../../src/history/reader.ts'

export type HistorySetup = Readonly<{
  options: HistoryOptions
  /** The text of --objstore.config, or '' if `configFile` is used. That file is read again when the bucket rejects the credentials. */
  config: string
  configFile: string
  userAgent: string
}>

/** For each call, the types of its argument and its result. */
export type HistoryCalls = Readonly<{
  /** Lists the bucket. Fails if the bucket can't be used. */
  list: [null, null]
  read: [HistoryRequest, HistoryResponse]
  labelTexts: [LabelRequest, LabelResponse]
  identify: [HistoryIdentity, null]
  /** Uploads the blocks that are queued for upload. */
  upload: [null, null]
  /** In a hive: merges the blocks of a window, and uploads the result. */
  ship: [HiveWindow, null]
  /** In a hive: removes the queued blocks, because uploading is now assigned to another node. */
  drop: [null, null]
  /** Merges blocks in the bucket, if this is enabled. */
  compact: [null, boolean]
  status: [null, HistoryStatus]
  overview: [null, HistoryOverview]
  close: [null, null]
}>
export type HistoryCall = keyof HistoryCalls

export type ToHistory = Readonly<{ kind: 'call'; id: number; name: HistoryCall; body: unknown }> | Readonly<{ kind: 'cancel'; id: number }>

export type FromHistory =
  | Readonly<{ kind: 'answer'; id: number; body: unknown }>
  | Readonly<{ kind: 'failure'; id: number; code: ErrorCode; message: string; detail: Readonly<Record<string, unknown>> }>
  /** Sent after each listing, so that queries need not request the status. */
  | Readonly<{ kind: 'status'; status: HistoryStatus }>
  | Readonly<{ kind: 'log'; level: 'debug' | 'info' | 'warn' | 'error'; fields: Readonly<Record<string, unknown>>; message: string }>
