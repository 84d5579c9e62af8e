// One node's SharedLog in the simulation, the counterpart of cluster/nats/log.ts. The streams are in memory and shared
// by all nodes; every access goes through the node's Wire, which adds delays and losses.
//
// cluster/ports.ts documents the methods. The callback of `wire.request` is the server's part of a request. A result of
// null means that no response arrived, although the callback may have run.
import type { Wire } from './wire.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { AppendOutcome, LogReadFailure, LogRecord, SharedLog } from '../ports.ts'
import { readFailed } from '../read-failure.ts'
import { logNotBegun, SharedEnds } from '../shared-ends.ts'
import type { Stream } from './stream.ts'

/** About what a NATS server accepts by default. */
const recordBytesMax = 1023 * 1024
/** The maximum number of records that one read request returns. */
const readRecordsMax = 64

/**
 * The NATS servers of a cluster: the time that each needs to store a record as a leader, and whether clients may change
 * leaders.
 */
export type SimulatedServers = { readonly syncMs: number[]; allowsStepDown: boolean }

/** @param existingStreams streams that a node learns of when it connects. */
export function simulatedSharedLog(
  wire: Wire,
  stream: (shard: number) => Stream,
  existingStreams: ReadonlyMap<number, Stream>,
  servers: SimulatedServers,
): SharedLog {
  /** The first and last offset of each log as far as this node knows, and whether the log has lost records. */
  const ends = new SharedEnds()
  for (const [shard, { first, last }] of existingStreams) ends.update(shard, { first, end: last })

  /**
   * Shards whose log is known to have existed, from a call of `expect`. If such a stream is missing, only `restart`
   * creates it again.
   */
  const shardsWithLog = new Set<number>()
  const isStreamMissing = (shard: number): boolean => shardsWithLog.has(shard) && stream(shard).isMissing
  /** The index of the server that leads a shard's stream. */
  const leaderIndex = (shard: number): number => (shard + stream(shard).stepDowns) % servers.syncMs.length

  const appendsInFlight = new Set<Promise<unknown>>()
  const cancels = new Set<() => void>()
  let isClosed = false

  const append = async (
    shard: number,
    bytes: Uint8Array,
    publisher: number,
    sequence: number,
  ): Promise<AppendOutcome> => {
    if (!ends.hasBegun(shard)) {
      await refresh(shard).catch(() => {})
      if (!ends.hasBegun(shard)) return logNotBegun
    }
    if (ends.isLost(shard)) {
      // A log that has lost its newest records would reuse offsets that readers have passed. So it takes no appends
      // until some node's `restart` has moved it beyond its previous end.
      const isStillLost = await refresh(shard).then(
        () => ends.isLost(shard),
        () => true,
      )
      if (isStillLost) return { kind: 'ambiguous', why: 'the log has lost its end' }
    }

    // If the record gets no higher offset than this, NATS has lost records and reuses their offsets
    const highestKnown = ends.highestDurable(shard)
    const appendOnServer = (): AppendOutcome => {
      if (isStreamMissing(shard)) return { kind: 'unavailable', why: 'simulated: there is no such stream' }
      const offset = stream(shard).append(publisher, sequence, bytes)
      return offset === null ? { kind: 'full', why: 'simulated: maximum bytes exceeded' } : { kind: 'ok', offset }
    }

    const outcome = await wire.request(stream(shard), appendOnServer, servers.syncMs[leaderIndex(shard)])
    if (outcome === null) return { kind: 'ambiguous', why: 'simulated: no response' }
    if (outcome.kind !== 'ok') return outcome
    // The append is `ambiguous` after all if its offset was used before
    return ends.noteAppend(shard, outcome.offset, highestKnown)
  }

  const request = async <T>(shard: number, what: string, serve: (shardStream: Stream) => T): Promise<T> => {
    const shardStream = stream(shard)
    const response = await wire.request(shardStream, () => ({ value: serve(shardStream) }))
    if (response === null)
      throw new PromhiveError('UNAVAILABLE', `cannot ${what} of shard ${shard}: simulated: no response`, { shard })
    return response.value
  }

  const refresh = async (shard: number): Promise<{ first: number; end: number }> => {
    const reported = await request(shard, 'ask for the log', ({ first, last }) => ({ first, end: last }))
    return ends.update(shard, reported)
  }

  async function* read(shard: number, from: number, end: number): AsyncGenerator<LogRecord, void, undefined> {
    const { first, end: last } = await refresh(shard)
    if (from > last + 1 || end > last) throw readFailed(shard, from, { kind: 'regressed', last })
    if (from < first) throw readFailed(shard, from, { kind: 'truncated', first })

    let next = from
    while (next <= end) {
      const batch = await request(shard, 'read the log', (shardStream) => readBatch(shardStream, next, end))
      if (batch.kind === 'truncated') throw readFailed(shard, from, batch)

      const { records } = batch
      if (records.length === 0) throw readFailed(shard, from, { kind: 'regressed', last: next - 1 })
      yield* records.map(copyRecord)
      next += records.length
    }
  }

  return {
    recordBytesMax,
    append(shard, record, { publisher, sequence }) {
      if (record.length > recordBytesMax) return Promise.resolve({ kind: 'tooBig', bytesMax: recordBytesMax })
      if (isClosed) return Promise.resolve({ kind: 'unavailable', why: 'the log is closed' })
      if (wire.knowsItIsDisconnected()) return Promise.resolve({ kind: 'unavailable', why: 'simulated: no connection' })
      const appending = append(shard, record.slice(), publisher, sequence)
      appendsInFlight.add(appending)
      return appending.finally(() => appendsInFlight.delete(appending))
    },
    read: (shard, from) => read(shard, from, ends.end(shard)),
    follow: createFollow({ wire, stream, ends, isStreamMissing, cancels }),
    end: (shard) => ends.end(shard),
    first: (shard) => ends.first(shard),
    refresh,
    usage: (shard) =>
      request(shard, 'ask for the log', ({ bytes, bytesMax }) => ({ bytes, usedShare: bytes / bytesMax })),
    exists: (shard) => request(shard, 'ask for the log', ({ isMissing }) => !isMissing),
    async leaderOf(shard, waitsForSync = false) {
      const syncMs = servers.syncMs[leaderIndex(shard)]!
      // Waiting outside of the request keeps a slow disk from causing a timeout
      if (waitsForSync) await wire.clock.sleep(syncMs)
      const leaderName = (): string => `s${leaderIndex(shard)}`
      return wire.request(stream(shard), leaderName, waitsForSync ? 0 : syncMs)
    },
    async stepDown(shard) {
      if (!servers.allowsStepDown) throw new PromhiveError('UNAVAILABLE', 'simulated: permissions violation', { shard })
      await request(shard, 'change the leader', (shardStream) => shardStream.stepDowns++)
    },
    expect(shard, first) {
      shardsWithLog.add(shard)
      ends.setLogStart(shard, first)
    },
    async restart(shard, first) {
      await request(shard, 'restart the log', (shardStream) => {
        // `dropBefore` also creates a missing stream. If `first` is beyond the end, the next record gets that offset
        if (shardStream.isMissing || shardStream.last + 1 < first) shardStream.dropBefore(first)
      })
      await refresh(shard)
    },
    async trim(shard, before) {
      const first = await wire.request(stream(shard), () => {
        const shardStream = stream(shard)
        if (!shardStream.isMissing) shardStream.dropBefore(Math.min(before, shardStream.last + 1))
        return shardStream.first
      })
      // If there was no response, the next trim replaces this one.
      if (first !== null) ends.noteTrim(shard, first)
    },
    async close() {
      isClosed = true
      await Promise.all(appendsInFlight)
      for (const cancel of cancels) cancel()
    },
  }
}

type Batch = Readonly<{ kind: 'records'; records: readonly LogRecord[] } | { kind: 'truncated'; first: number }>

/** The server's part of a read: some records from the offset `from` on, and none beyond `end`. */
function readBatch({ first, records }: Stream, from: number, end: number): Batch {
  if (from < first) return { kind: 'truncated', first }

  const afterBatch = Math.min(end + 1, from + readRecordsMax)
  return { kind: 'records', records: records.slice(from - first, afterBatch - first) }
}

type FollowerDependencies = Readonly<{
  wire: Wire
  stream: (shard: number) => Stream
  ends: SharedEnds
  isStreamMissing: (shard: number) => boolean
  /** Holds a function that cancels each running subscription. */
  cancels: Set<() => void>
}>

/** Implements `follow`: each change of the stream schedules a delivery of all new records, after a network delay. */
function createFollow({ wire, stream, ends, isStreamMissing, cancels }: FollowerDependencies): SharedLog['follow'] {
  return (shard, from, handler, failed, room) => {
    const { watchers } = stream(shard)
    let next = from
    /** The last record delivered. If its offset now holds another record, NATS has lost data. */
    let lastDelivered: LogRecord | null = null
    let isDeliveryScheduled = false

    const cancel = (): void => {
      watchers.delete(scheduleDelivery)
      cancels.delete(cancel)
    }
    const scheduleDelivery = (): void => {
      if (isDeliveryScheduled) return
      isDeliveryScheduled = true
      wire.clock.after(wire.delayMs(), () => (room === undefined ? deliver() : void room().then(deliver)))
    }

    /** Why the reader cannot continue at `next`; null if it can. */
    const findFailure = (shardStream: Stream): LogReadFailure | null => {
      const { first, last } = shardStream
      const isMissing = isStreamMissing(shard)
      if (next < first && !isMissing) return { kind: 'truncated', first }

      const lastOffset = next - 1
      const isLastComparable = lastDelivered !== null && lastOffset >= first
      const wasReplaced = isLastComparable && shardStream.at(lastOffset) !== lastDelivered
      const hasLostRecords = isMissing || wasReplaced || lastOffset > last
      if (!hasLostRecords) return null

      // If the last delivered record was replaced, the log is intact at most up to the one before it
      const lastIntact = wasReplaced ? lastOffset - 1 : lastOffset
      return { kind: 'regressed', last: Math.min(last, lastIntact) }
    }

    const deliver = (): void => {
      isDeliveryScheduled = false
      const shardStream = stream(shard)
      if (!watchers.has(scheduleDelivery) || !wire.receivesFrom(shardStream)) return

      const failure = findFailure(shardStream)
      if (failure !== null) {
        cancel()
        return failed(failure)
      }

      // The handler may cancel the subscription
      while (watchers.has(scheduleDelivery)) {
        const record = shardStream.at(next)
        if (record === undefined) break

        lastDelivered = record
        next++
        ends.noteRecord(shard, record.offset)
        handler(copyRecord(record))
      }
    }

    // The reader already has the records before `from`, so an append that gets one of their offsets reveals a loss
    ends.noteDurable(shard, from - 1)
    watchers.add(scheduleDelivery)
    cancels.add(cancel)
    scheduleDelivery()
    return cancel
  }
}

/** Copies the bytes, because readers may transfer them to another thread. */
function copyRecord(record: LogRecord): LogRecord {
  return { ...record, bytes: record.bytes.slice() }
}
