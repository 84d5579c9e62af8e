// Determines which log entries an endpoint sends after a restart. Requests that were in flight may have reached the
// receiver. They are repeated unchanged, because a receiver that has some of a request's samples rejects all of it.
// Then the endpoint skips the entries that were acknowledged before the restart, and finally follows the log and sends
// everything.
//
//   repeating ──all requests completed──▶ skipping ──read past all acknowledged entries──▶ following
//
// An entry is a sample. Each write shard (parallel sender) has a row of positions in `done`, up to which it has sent,
// and in `sending`, where its request in flight ends. A row has two numbers for each log shard: a record's offset at
// `shard * 2`, and then the index of an entry in that record. A single row applies to all write shards.
import { isBefore, type EndpointPositions, type Positions } from './positions.ts'

export type Reading =
  | Readonly<{ state: 'repeating'; positions: EndpointPositions }>
  | Readonly<{ state: 'skipping'; done: readonly Positions[] }>
  | Readonly<{ state: 'following' }>

const following: Reading = { state: 'following' }

/** The state in which an endpoint starts from its stored positions. */
export function begun(positions: EndpointPositions): Reading {
  const isUnderWay = positions.done.some((row, writeShard) => isBefore(row, positions.sending[writeShard]!))
  return isUnderWay ? { state: 'repeating', positions } : { state: 'skipping', done: positions.done }
}

/** Must be called when all repeated requests have completed. */
export function repeated(reading: Reading): Reading {
  return reading.state === 'repeating' ? { state: 'skipping', done: reading.positions.sending } : reading
}

/** Switches from skipping to following once the reader's positions `at` have passed all acknowledged entries. */
export function readTo(reading: Reading, at: Positions): Reading {
  if (reading.state !== 'skipping') return reading
  const isPast = (row: Positions): boolean =>
    row.every((position, i) => i % 2 === 1 || position < at[i]! || (position === at[i] && row[i + 1] === 0))
  return reading.done.every(isPast) ? following : reading
}

/** Whether a write shard sends an entry in the current state. */
export function isToSend(reading: Reading, writeShard: number, shard: number, offset: number, entry: number): boolean {
  if (reading.state === 'following') return true
  const isFrom = (rows: readonly Positions[]): boolean => {
    const row = rows[writeShard] ?? rows[0]!
    return offset > row[shard * 2]! || (offset === row[shard * 2] && entry >= row[shard * 2 + 1]!)
  }
  if (reading.state === 'skipping') return isFrom(reading.done)
  return isFrom(reading.positions.done) && !isFrom(reading.positions.sending)
}
