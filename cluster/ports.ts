/**
 * Ports whose adapters differ on one machine, in a hive and in the simulator. test/conformance/{bus,log,shared-log,table}.ts is the contract; nothing else is
 * promised. Delivery is asynchronous everywhere, the embedded adapters included.
 */

/** Subjects are dot-separated words; `*` matches one, a final `>` one or more. */
export interface Bus {
  publish(subject: string, message: BusMessage): void
  /** With `queue`, one member of the group gets each message. Returns a function that unsubscribes. */
  subscribe(subject: string, handler: (message: BusMessage, reply: BusReply) => void, queue?: string): () => void
  /**
   * Returns one response, or throws PromhiveError UNAVAILABLE (no subscriber) or QUERY_TIMEOUT (deadline passed), or the error that was passed to `reply.fail`.
   * If there are several subscribers without a queue, all receive the request, and the first response is returned. `deadlineMs` counts from now.
   */
  request(subject: string, message: BusMessage, deadlineMs: number): Promise<BusMessage>
  /** Yields responses until the responder ends. The loop sends the request when it starts, and stops the responder when it is left. `deadlineMs` is for all of it. */
  stream(subject: string, message: BusMessage, deadlineMs: number): AsyncIterable<BusMessage>
}
/** `body` is anything msgpackr or a structured clone can carry; `transfer` lists buffers in it that the sender gives away. */
export type BusMessage = Readonly<{ body: unknown; transfer?: readonly ArrayBuffer[] }>
export interface BusReply {
  /** False once the other side has gone: stop working. */
  readonly wanted: boolean
  /** One response of a stream, or the only one of a request. */
  send(message: BusMessage): void
  /** Resolves when the other side has room for more, or has gone. Long streams wait for it between responses; a stream that runs far ahead is failed. */
  room(): Promise<void>
  end(): void
  fail(thrown: unknown): void
}

/** An append-only log per shard. Offsets grow by one per record and start at 1 in a new log. */
export interface Log {
  /** Resolves when the record is durable. There may be only one append per (publisher, shard) at a time; `sequence` lets a reader drop the second copy after `ambiguous`. */
  append(shard: number, record: Uint8Array, id: Readonly<{ publisher: number; sequence: number }>): Promise<AppendOutcome>
  /** Records from `from` on, gapless and in order, up to the end at the time of the call. */
  read(shard: number, from: number): AsyncIterable<LogRecord>
  /** Calls the handler for every record from `from` on, in order, when it is durable, until cancelled. */
  follow(shard: number, from: number, handler: (record: LogRecord) => void, failed: (why: LogReadFailure) => void): () => void
  /** Offset of the last durable record; 0 if there is none. */
  end(shard: number): number
  /** Offset of the first record that still exists; end + 1 if there is none. */
  first(shard: number): number
  /** Records below `before` may be dropped. */
  trim(shard: number, before: number): Promise<void>
  close(): Promise<void>
}
export type LogRecord = Readonly<{ offset: number; publisher: number; sequence: number; bytes: Uint8Array }>
export type AppendOutcome =
  | Readonly<{ kind: 'ok'; offset: number }>
  | Readonly<{ kind: 'ambiguous'; why: string }> // may be stored: retry with the same sequence
  | Readonly<{ kind: 'full'; why: string }>
  | Readonly<{ kind: 'unavailable'; why: string }>
  | Readonly<{ kind: 'tooBig'; bytesMax: number }>
/** Why `read` or `follow` ends where records are missing: `read` throws it in a PromhiveError (read-failure.ts), `follow` hands it to `failed`. */
export type LogReadFailure = Readonly<
  { kind: 'truncated'; first: number } | { kind: 'regressed'; last: number } | { kind: 'corrupt'; offset: number; why: string }
>

/**
 * A log that all nodes write and read. Its end also grows with other nodes' records, and its servers may be unavailable for a while.
 * `end` and `first` return the last known state, up to which `read` can read. `follow` waits while the servers are unavailable. If servers have lost
 * durable records, `follow` fails with `regressed`, and appends end as `ambiguous` until `restart`.
 */
export interface SharedLog extends Log {
  /** Larger records are `tooBig`. */
  readonly recordBytesMax: number
  /** Requests the log's current start and end, which `first` and `end` return afterwards. Throws PromhiveError UNAVAILABLE if no server answers. */
  refresh(shard: number): Promise<Readonly<{ first: number; end: number }>>
  /** Returns false if the servers answer that a shard's log does not exist. Throws PromhiveError UNAVAILABLE if no server answers. */
  isThere(shard: number): Promise<boolean>
  /**
   * Declares that the log of a shard exists and begins at `first` or later. From then on, only `restart` creates it if it is missing: appends are
   * `unavailable` then, and `follow` fails with `regressed`. A record that gets an offset below `first` is in another log, so its append is `ambiguous`.
   */
  expect(shard: number, first: number): void
  /**
   * Continues a log that lost its end, or is missing, at offset `first`, after all records that were ever read from it. Its older records are
   * dropped. Does nothing if the log has already continued, so that several nodes may call this. Throws PromhiveError UNAVAILABLE if the outcome is unknown.
   */
  restart(shard: number, first: number): Promise<void>
}

/** A value that several nodes write: of the writers of one version, one wins. Versions grow. */
export interface VersionedValue {
  /** Null if no value was written yet. Throws PromhiveError UNAVAILABLE if the value can't be read. */
  read(): Promise<TableValue | null>
  /** @param expected the version that was read, 0 if there was none. Returns null if another writer was faster. Throws PromhiveError UNAVAILABLE if the outcome is unknown. */
  write(value: Uint8Array, expected: number): Promise<number | null>
}

/** Names a value about what the hive has sent: the progress of remote write in a shard, or the alerts that fire. */
export type SentName = number | 'alerts'

/** The one value that all nodes agree on. */
export interface Table extends VersionedValue {
  /**
   * Calls the handler with the current value and later ones, until cancelled. Values that were quickly replaced may be omitted. Versions increase, except if the
   * servers have lost the newest value: then an older value follows, and versions are reused.
   */
  watch(handler: (value: TableValue) => void): () => void
}
export type TableValue = Readonly<{ value: Uint8Array; version: number }>
