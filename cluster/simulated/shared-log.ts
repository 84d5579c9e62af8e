// One node's SharedLog in the simulation, the counterpart of cluster/nats/log.ts. The streams are in memory and shared
// by all nodes; every access goes through the node's Wire, which adds delays and losses.
//
// cluster/ports.ts documents the methods. The callback of `wire.request` is the server's part of a request. A result of
// null means that no response arrived, although the callback may have run.
import type { Wire } from './wire.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { AppendOutcome, LogRecord, SharedLog } from '../ports.ts'
import { readFailed } from '../read-failure.ts'
import { SharedEnds } from '../shared-ends.ts'
import type { Stream } from './stream.ts'

/** About what a NATS server accepts by default. */
const recordBytesMax = (1 << 20) - 1024
/** The maximum number of records that one read request returns. */
const readRecordsMax = 64

/**
 * The NATS servers of a cluster: the time that each needs to store a record as a leader, and whether clients may change
 * leaders.
 */
export type SimulatedServers = { readonly syncMs: number[]; allowsStepDown: boolean }

/** @param known streams that a node learns of when it connects. */
export function simulatedSharedLog(
  wire: Wire,
  stream: (shard: number) => Stream,
  known: ReadonlyMap<number, Stream>,
  servers: SimulatedServers,
): SharedLog {
  /** The first and last offset of each log as far as this node knows, and whether the log has lost records. */
  const ends = new SharedEnds()
  for (const [shard, { first, last }] of known) ends.update(shard, { first, end: last })
  /**
   * Shards whose log is known to have existed, from a call of `expect`. If such a stream is missing, only `restart`
   * creates it again.
   */
  const expected = new Set<number>()
  const isStreamMissing = (shard: number): boolean => expected.has(shard) && stream(shard).isMissing
  /** The index of the server that leads a shard's stream. */
  const serverOf = (shard: number): number => (shard + stream(shard).stepDowns) % servers.syncMs.length
  const appendsInFlight = new Set<Promise<unknown>>()
  const cancels = new Set<() => void>()
  let closed = false

  const append = async (
    shard: number,
    bytes: Uint8Array,
    publisher: number,
    sequence: number,
  ): Promise<AppendOutcome> => {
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
    const outcome = await wire.request(
      stream(shard),
      () => (isStreamMissing(shard) ? 'lost' : (stream(shard).append(publisher, sequence, bytes) ?? 'full')),
      servers.syncMs[serverOf(shard)],
    )
    if (outcome === 'lost') return { kind: 'unavailable', why: 'simulated: there is no such stream' }
    if (outcome === null) return { kind: 'ambiguous', why: 'simulated: no response' }
    if (outcome === 'full') return { kind: 'full', why: 'simulated: maximum bytes exceeded' }
    // `outcome` is now the record's offset. The append is `ambiguous` if that offset was used before
    return ends.noteAppend(shard, outcome, highestKnown)
  }

  const request = async <T>(shard: number, what: string, serve: (shardStream: Stream) => T): Promise<T> => {
    const shardStream = stream(shard)
    const response = await wire.request(shardStream, () => ({ value: serve(shardStream) }))
    if (response === null)
      throw new PromhiveError('UNAVAILABLE', `cannot ${what} of shard ${shard}: simulated: no response`, { shard })
    return response.value
  }

  const refresh = async (shard: number): Promise<{ first: number; end: number }> =>
    ends.update(shard, await request(shard, 'ask for the log', ({ first, last }) => ({ first, end: last })))

  async function* read(shard: number, from: number, end: number): AsyncGenerator<LogRecord, void, undefined> {
    const { first, end: last } = await refresh(shard)
    if (from > last + 1 || end > last) throw readFailed(shard, from, { kind: 'regressed', last })
    if (from < first) throw readFailed(shard, from, { kind: 'truncated', first })
    for (let next = from; next <= end;) {
      // If the wanted records were trimmed, the response is the stream's first offset instead
      const records = await request(shard, 'read the log', (shardStream) =>
        next < shardStream.first
          ? shardStream.first
          : shardStream.records.slice(
              next - shardStream.first,
              Math.min(end + 1, next + readRecordsMax) - shardStream.first,
            ),
      )
      if (typeof records === 'number') throw readFailed(shard, from, { kind: 'truncated', first: records })
      if (records.length === 0) throw readFailed(shard, from, { kind: 'regressed', last: next - 1 })
      yield* records.map(copyOf)
      next += records.length
    }
  }

  return {
    recordBytesMax,
    append(shard, record, { publisher, sequence }) {
      if (record.length > recordBytesMax) return Promise.resolve({ kind: 'tooBig', bytesMax: recordBytesMax })
      if (closed) return Promise.resolve({ kind: 'unavailable', why: 'the log is closed' })
      if (wire.refuses()) return Promise.resolve({ kind: 'unavailable', why: 'simulated: no connection' })
      const work = append(shard, record.slice(), publisher, sequence)
      appendsInFlight.add(work)
      return work.finally(() => appendsInFlight.delete(work))
    },
    read: (shard, from) => read(shard, from, ends.end(shard)),
    follow: follower({ wire, stream, ends, isStreamMissing, cancels }),
    end: (shard) => ends.end(shard),
    first: (shard) => ends.first(shard),
    refresh,
    isThere: (shard) => request(shard, 'ask for the log', ({ isMissing }) => !isMissing),
    async leaderOf(shard, waitsForSync = false) {
      const syncMs = servers.syncMs[serverOf(shard)]!
      // Waiting outside of the request keeps a slow disk from causing a timeout
      if (waitsForSync) await wire.clock.sleep(syncMs)
      return wire.request(stream(shard), () => `s${serverOf(shard)}`, waitsForSync ? 0 : syncMs)
    },
    async stepDown(shard) {
      if (!servers.allowsStepDown) throw new PromhiveError('UNAVAILABLE', 'simulated: permissions violation', { shard })
      await request(shard, 'change the leader', (shardStream) => shardStream.stepDowns++)
    },
    expect(shard, first) {
      expected.add(shard)
      ends.setLogStart(shard, first)
    },
    // `Stream.begin` drops all records before an offset, and creates a missing stream. If the offset is beyond the end,
    // the next record gets it
    async restart(shard, first) {
      await request(
        shard,
        'restart the log',
        (shardStream) => (shardStream.isMissing || shardStream.last + 1 < first) && shardStream.begin(first),
      )
      await refresh(shard)
    },
    async trim(shard, before) {
      const first = await wire.request(stream(shard), () => {
        const shardStream = stream(shard)
        if (!shardStream.isMissing) shardStream.begin(Math.min(before, shardStream.last + 1))
        return shardStream.first
      })
      // If there was no response, the next trim replaces this one.
      if (first !== null) ends.noteTrim(shard, first)
    },
    async close() {
      closed = true
      await Promise.all(appendsInFlight)
      for (const cancel of cancels) cancel()
    },
  }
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
function follower({ wire, stream, ends, isStreamMissing, cancels }: FollowerDependencies): SharedLog['follow'] {
  return (shard, from, handler, failed, room) => {
    const { watchers } = stream(shard)
    let next = from
    /** The last record delivered. If its offset now holds another record, NATS has lost data. */
    let before: LogRecord | null = null
    let isDeliveryScheduled = false

    const cancel = (): void => {
      watchers.delete(wake)
      cancels.delete(cancel)
    }
    const wake = (): void => {
      if (isDeliveryScheduled) return
      isDeliveryScheduled = true
      wire.clock.after(wire.delayMs(), () => (room === undefined ? deliver() : void room().then(deliver)))
    }

    const deliver = (): void => {
      isDeliveryScheduled = false
      const shardStream = stream(shard)
      if (!watchers.has(wake) || !wire.hears(shardStream)) return

      const { first, last } = shardStream
      const wasReplaced = before !== null && next > first && shardStream.at(next - 1) !== before
      if (next > last + 1 || wasReplaced || next < first || isStreamMissing(shard)) {
        cancel()
        // The last delivered record is at `next - 1`. If it was replaced, the log is intact at most up to the one
        // before.
        return failed(
          next < first && !isStreamMissing(shard)
            ? { kind: 'truncated', first }
            : { kind: 'regressed', last: Math.min(last, next - (wasReplaced ? 2 : 1)) },
        )
      }

      for (
        let record = shardStream.at(next);
        record !== undefined && watchers.has(wake);
        record = shardStream.at(next)
      ) {
        before = record
        next++
        ends.noteRecord(shard, record.offset)
        handler(copyOf(record))
      }
    }

    // The reader already has the records before `from`, so an append that gets one of their offsets reveals a loss
    ends.noteDurable(shard, from - 1)
    watchers.add(wake)
    cancels.add(cancel)
    wake()
    return cancel
  }
}

/** Copies the bytes, because readers may transfer them to another thread. */
function copyOf(record: LogRecord): LogRecord {
  return { ...record, bytes: record.bytes.slice() }
}
