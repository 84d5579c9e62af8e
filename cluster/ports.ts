/**
 * The ports for messaging, the log and shared values, whose adapters differ between one machine (embedded/), a hive
 * (nats/) and the simulator (simulated/). test/conformance/{bus,log,shared-log,table}.ts is the contract; nothing else
 * is promised. Delivery is asynchronous in every adapter.
 */
import type { Offset, ShardId } from '../src/core/model/ids.ts'

/**
 * Publish/subscribe and request/response. Subjects are dot-separated words; `*` matches one word, a final `>` one or
 * more.
 */
export interface Bus {
  publish(subject: string, message: BusMessage): void
  /** With `queue`, one member of the group gets each message. Returns a function that unsubscribes. */
  subscribe(subject: string, handler: (message: BusMessage, reply: BusReply) => void, queue?: string): () => void
  /**
   * Returns one response, or throws PromhiveError UNAVAILABLE (no subscriber), QUERY_TIMEOUT (deadline passed), or the
   * error given to `reply.fail`. All subscribers without a queue receive the request, and the first response wins.
   * `deadlineMs` counts from now.
   */
  request(subject: string, message: BusMessage, deadlineMs: number): Promise<BusMessage>
  /**
   * Yields responses until the responder ends. The request is sent when iteration starts, and leaving the loop cancels
   * it. `deadlineMs` covers the whole stream.
   */
  stream(subject: string, message: BusMessage, deadlineMs: number): AsyncIterable<BusMessage>
}
/**
 * `body` is anything that msgpackr or a structured clone can carry; `transfer` lists buffers in it that the sender
 * gives up.
 */
export type BusMessage = Readonly<{ body: unknown; transfer?: readonly ArrayBuffer[] }>
export interface BusReply {
  /** False once the requester no longer waits for responses, so the handler should stop. */
  readonly wanted: boolean
  /** One response of a stream, or the only one of a request. */
  send(message: BusMessage): void
  /**
   * Resolves when the requester has room for more, or is gone. Await it between responses: a stream that runs far ahead
   * fails.
   */
  room(): Promise<void>
  end(): void
  fail(thrown: unknown): void
}

/** An append-only log per shard. Offsets grow by one per record and start at 1 in a new log. */
export interface Log {
  /**
   * Resolves when the record is durable. A publisher may have only one append per shard in flight. A publisher is a
   * writer, and `sequence` its own count of its records, which lets readers drop the duplicate that a retry after
   * `ambiguous` may cause.
   */
  append(
    shard: ShardId,
    record: Uint8Array,
    id: Readonly<{ publisher: number; sequence: number }>,
  ): Promise<AppendOutcome>
  /** Records from `from` on, gapless and in order, up to the end at the time of the call. */
  read(shard: ShardId, from: Offset): AsyncIterable<LogRecord>
  /**
   * Calls the handler for every record from `from` on, in order, when it is durable, until cancelled.
   * @param room awaited before each batch of stored records, so that a long backlog is not read faster than it is used.
   */
  follow(
    shard: ShardId,
    from: Offset,
    handler: (record: LogRecord) => void,
    failed: (why: LogReadFailure) => void,
    room?: () => Promise<void>,
  ): () => void
  /** Offset of the last durable record; 0 if there is none. */
  end(shard: ShardId): Offset
  /** Offset of the first record that still exists; end + 1 if there is none. */
  first(shard: ShardId): Offset
  /** Records below `before` may be dropped. */
  trim(shard: ShardId, before: Offset): Promise<void>
  close(): Promise<void>
}
export type LogRecord = Readonly<{ offset: Offset; publisher: number; sequence: number; bytes: Uint8Array }>
export type AppendOutcome =
  | Readonly<{ kind: 'ok'; offset: Offset }>
  | Readonly<{ kind: 'ambiguous'; why: string }> // may be stored: retry with the same sequence
  | Readonly<{ kind: 'full'; why: string }>
  | Readonly<{ kind: 'unavailable'; why: string }>
  | Readonly<{ kind: 'tooBig'; bytesMax: number }>
/**
 * Why a reader cannot continue: the records were trimmed (`truncated`), the log has lost its newest records
 * (`regressed`), or one is damaged. `read` throws it in a PromhiveError (read-failure.ts), and `follow` passes it to
 * `failed`.
 */
export type LogReadFailure = Readonly<
  | { kind: 'truncated'; first: Offset }
  | { kind: 'regressed'; last: Offset }
  | { kind: 'corrupt'; offset: Offset; why: string }
>

export type LogUsage = Readonly<{
  bytes: number
  /** The used share of the tightest limit that is known to apply to the log: 0 if there is none, 1 if NATS is full. */
  usedShare: number
}>

/**
 * A log on NATS that all nodes write and read, so it also grows by other nodes' records and may be unavailable for a
 * while. `end` and `first` return the last known state, up to which `read` reads. `follow` waits during an outage. If
 * NATS has lost durable records, `follow` fails with `regressed`, and appends end as `ambiguous` until `restart`.
 */
export interface SharedLog extends Log {
  /** Larger records are `tooBig`. */
  readonly recordBytesMax: number
  /**
   * Fetches the log's current start and end, which `first` and `end` then return. Throws UNAVAILABLE if NATS does not
   * respond.
   */
  refresh(shard: ShardId): Promise<Readonly<{ first: Offset; end: Offset }>>
  /** How much space a shard's log takes. Throws UNAVAILABLE if NATS does not respond. */
  usage(shard: ShardId): Promise<LogUsage>
  /** Whether a shard's log exists. Throws UNAVAILABLE if NATS does not respond. */
  exists(shard: ShardId): Promise<boolean>
  /**
   * The server that leads a shard's log; null if that is unknown, or if no other server could. Never rejects.
   * @param waitsForSync waits long enough for a server with a slow disk.
   */
  leaderOf(shard: ShardId, waitsForSync?: boolean): Promise<string | null>
  /** Asks the leader of a shard's log to hand over to another server. Throws UNAVAILABLE. */
  stepDown(shard: ShardId): Promise<void>
  /**
   * Connects to another server if this node uses the named one, and has a choice. Missing in adapters that have no real
   * connection.
   */
  leaveServer?(name: string): void
  /**
   * Declares that a shard's log has been created and begins at `first` or later. If it goes missing, only `restart`
   * creates it again; until then, appends are `unavailable` and `follow` fails with `regressed`. Appends are also
   * `unavailable` until the log has reached `first`. A record that still gets a lower offset went to another log, so
   * its append is `ambiguous`.
   */
  expect(shard: ShardId, first: Offset): void
  /**
   * Continues a log that is missing or has lost its newest records at offset `first`, which must be beyond all records
   * ever read from it. Older records are dropped. Does nothing if the log has already reached `first`, so several nodes
   * may call this. Throws UNAVAILABLE if the outcome is unknown.
   */
  restart(shard: ShardId, first: Offset): Promise<void>
}

/**
 * A value that several nodes change by compare-and-set: of all writers that expect the same version, one succeeds.
 * Versions grow.
 */
export interface VersionedValue {
  /** Null if no value was written yet. Throws PromhiveError UNAVAILABLE if the value can't be read. */
  read(): Promise<TableValue | null>
  /**
   * Returns the new version; null if another writer was faster. Throws PromhiveError UNAVAILABLE if the outcome is
   * unknown.
   * @param expected the version that was read, 0 if there was none.
   */
  write(value: Uint8Array, expected: number): Promise<number | null>
}

/** Stores the hive's table (protocols/bus/cluster-table.ts), the one value that all nodes agree on. */
export interface Table extends VersionedValue {
  /**
   * Calls the handler with the current value and later ones, until cancelled. Values that were quickly replaced may be
   * skipped. Versions increase, unless NATS has lost the newest value: then an older value follows, and versions are
   * reused.
   */
  watch(handler: (value: TableValue) => void): () => void
}
export type TableValue = Readonly<{ value: Uint8Array; version: number }>

/** Whether NATS would work without any one machine, or else why not. */
export type NatsRedundancy = 'redundant' | 'unknown' | 'too-few-replicas' | 'server-lost' | 'shared-machine'
