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
import { entryIn, isBefore, offsetIn, shardCount, type EndpointPositions, type Positions } from './positions.ts'

export type Reading =
  | Readonly<{ state: 'repeating'; positions: EndpointPositions }>
  | Readonly<{ state: 'skipping'; done: readonly Positions[] }>
  | Readonly<{ state: 'following' }>

const following: Reading = { state: 'following' }

/** The state in which an endpoint starts from its stored positions. */
export function initialReading(positions: EndpointPositions): Reading {
  const wasInFlight = positions.done.some((row, writeShard) => isBefore(row, positions.sending[writeShard]!))
  return wasInFlight ? { state: 'repeating', positions } : { state: 'skipping', done: positions.done }
}

/** The next state, when all repeated requests have completed. */
export function afterRepeating(reading: Reading): Reading {
  return reading.state === 'repeating' ? { state: 'skipping', done: reading.positions.sending } : reading
}

/** Switches from skipping to following once the reader has passed all acknowledged entries. */
export function afterReadingTo(reading: Reading, readPositions: Positions): Reading {
  if (reading.state !== 'skipping') return reading
  return reading.done.every((row) => hasPassed(readPositions, row)) ? following : reading
}

/** Whether the reader has finished every record that has entries before the positions `done`. */
function hasPassed(readPositions: Positions, done: Positions): boolean {
  for (let shard = 0; shard < shardCount(done); shard++) {
    const isPartlyDone = entryIn(done, shard) !== 0
    const firstUntouchedRecord = isPartlyDone ? offsetIn(done, shard) + 1 : offsetIn(done, shard)
    if (offsetIn(readPositions, shard) < firstUntouchedRecord) return false
  }
  return true
}

/** Whether a write shard sends an entry in the current state. */
export function isToSend(reading: Reading, writeShard: number, shard: number, offset: number, entry: number): boolean {
  if (reading.state === 'following') return true

  const isAtOrAfter = (rows: readonly Positions[]): boolean => {
    const row = rows[writeShard] ?? rows[0]!
    const rowOffset = row[shard * 2]!
    const rowEntry = row[shard * 2 + 1]!
    return offset === rowOffset ? entry >= rowEntry : offset > rowOffset
  }
  if (reading.state === 'skipping') return isAtOrAfter(reading.done)
  return isAtOrAfter(reading.positions.done) && !isAtOrAfter(reading.positions.sending)
}
