// Stores the remote-write progress of one shard as a value in NATS, so that another node can take over the sending. The
// value names the sending node, its owner, and has these fields for each endpoint:
//
//   key, section     identify the endpoint's section of `remote_write`: by its name, and by its URL and settings
//   done, sending    a position in the log for each write shard. All samples before `done` are handled, and those from
//                    there to `sending` are in the HTTP request that is in flight
//   sharding         with `shard_by_labels`, how the series are assigned to the write shards
//   unsent, sentMs   the times of the oldest unsent and the newest sent samples, by which other shards keep pace
//
// The sender stores the positions by compare-and-set before each request, and stops when it finds that another node has
// overwritten them. So only one node makes new requests. If the sender fails, its successor builds the same request
// again from the two positions. A position has two numbers: an offset, and an entry within that record.
import { crc32c } from '../../core/base/crc32c.ts'
import { utf8Bytes, utf8Text } from '../../core/base/bytes.ts'
import { smallest } from '../../core/base/extremes.ts'
import { count, integer, list, object, text, withDefault } from '../../core/base/shape.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { VersionedValue } from '../../../cluster/ports.ts'
import type { Base } from '../../../protocols/bus/peer-responses.ts'
import { isSameMark } from '../../storage/remote-write/pace.ts'
import { isBefore, type EndpointPositions, type Mark } from '../../storage/remote-write/positions.ts'
import type { PositionsFile, PositionStore } from '../../storage/remote-write/positions-file.ts'
import { sectionShape, urlOf, type Progress, type Section } from '../../storage/remote-write/sections.ts'
import { shardingShape } from '../../storage/remote-write/sharding.ts'
import { retryMs } from '../../../actors/membership/timers.ts'
import type { NodeId, Offset, ShardId } from '../../core/model/ids.ts'

/**
 * How often positions are stored while no request is made. Positions advance even without requests, for example past
 * samples that relabelling drops.
 */
const idleWriteMs = 30_000
/** Limits the attempts of one write to NATS. */
const triesMax = 3

type Endpoints = ReadonlyMap<string, Progress>

/** The owner after a clean handover, with no request in flight. No node of a hive has this number. */
export const noOwner = 0
/** A compare-and-set that names this version succeeds only while NATS has no value. */
export const absentVersion = 0

/** A shard's progress. `epoch` is that of the owner's incarnation; release 0.1 does not write it. */
export type Sent = Readonly<{ owner: NodeId; epoch?: number | undefined; endpoints: Endpoints }>
/** The value as it was read from NATS, with the version that the next compare-and-set must name. */
export type VersionedSent = Sent & Readonly<{ version: number }>

const positionsShape = list(list(integer))
const markShape = withDefault<Mark | undefined>(object({ sampleMs: integer, writtenMs: integer }), undefined)
const sentShape = object({
  owner: count,
  epoch: withDefault<number | undefined>(count, undefined),
  endpoints: list(
    object({
      key: text,
      done: positionsShape,
      sending: positionsShape,
      section: sectionShape,
      sharding: shardingShape,
      unsent: markShape,
      sentMs: withDefault<number | undefined>(integer, undefined),
    }),
  ),
})

export function encodeSent({ owner, epoch, endpoints }: Sent): Uint8Array {
  const entries = Array.from(endpoints, ([key, { done, sending, section, sharding, unsent, sentMs }]) => ({
    key,
    done: done.map((position) => [...position]),
    sending: sending.map((position) => [...position]),
    section,
    sharding,
    unsent,
    sentMs,
  }))
  return utf8Bytes(JSON.stringify({ owner, epoch, endpoints: entries }))
}

/** Null if NATS has no progress for the shard. */
export async function readSent(value: VersionedValue): Promise<VersionedSent | null> {
  const stored = await value.read()
  return stored === null ? null : { ...decodeSent(stored.value), version: stored.version }
}

export function decodeSent(bytes: Uint8Array): Sent {
  // The shape validates the value, and names this path in its errors
  const rootPath = ''
  const { owner, epoch, endpoints } = sentShape(JSON.parse(utf8Text(bytes)), rootPath)
  const toPositions = (positions: readonly (readonly number[])[]): Float64Array[] =>
    positions.map((position) => Float64Array.from(position))
  const byKey = endpoints.map(
    ({ key, done, sending, ...otherFields }) =>
      [key, { ...otherFields, done: toPositions(done), sending: toPositions(sending) }] as const,
  )
  return { owner, epoch, endpoints: new Map(byKey) }
}

const offsetOf = (position: Float64Array): Offset => position[0]!

/** The first record that one endpoint has yet to send completely. */
export const firstUnsentOffset = ({ done }: EndpointPositions): Offset => smallest(done.map(offsetOf))

/** The first record that some endpoint still needs; Infinity without endpoints. */
export function firstNeededOffset({ endpoints }: Sent): number {
  return smallest(Array.from(endpoints.values(), firstUnsentOffset))
}

/**
 * Finds an endpoint in another shard's progress. While a new name is rolled out, that shard's sender may know the
 * endpoint by another key. All endpoints with the same URL then match.
 */
export function progressTo({ endpoints }: Sent, key: string, section: Section | undefined): Progress[] {
  const exact = endpoints.get(key)
  if (exact !== undefined) return [exact]

  return [...endpoints]
    .filter(([otherKey, progress]) => urlOf(otherKey, progress) === section?.url)
    .map(([, progress]) => progress)
}

function hasRequestInFlight({ done, sending }: EndpointPositions): boolean {
  return done.some((position, i) => isBefore(position, sending[i] ?? position))
}

/**
 * Forgets in-flight requests whose records were in a lost log.
 * @param logStart the first offset of the log that replaced it.
 */
export function withoutLostRequests(sent: VersionedSent, logStart: Offset): VersionedSent {
  const entries = Array.from(sent.endpoints, ([key, progress]) => {
    const isLost = progress.done.some((position) => offsetOf(position) < logStart)
    return [key, isLost ? { ...progress, sending: progress.done } : progress] as const
  })
  return { ...sent, endpoints: new Map(entries) }
}

export type SentPositionsDependencies = Readonly<{
  shard: ShardId
  /** This node, and the epoch of its incarnation. */
  node: NodeId
  epoch: number
  value: VersionedValue
  /** Stores the bases on this node's disk. A successor uses its own, or fetches one from a peer. */
  file: PositionsFile
  clock: Clock
  /**
   * Whether a request may be sent to the endpoint with this key. The child of a split must wait until its parent has
   * sent the older samples (split-sending.ts).
   */
  allows: (key: string, section: Section | undefined) => Promise<boolean>
  /** Called when the stored value no longer names this process as the sender. */
  onTakenOver: () => void
}>

export class SentPositions implements PositionStore {
  readonly #deps: SentPositionsDependencies
  /** The current progress, which may be ahead of `#stored`. */
  #endpoints: Map<string, Progress>
  #owner: NodeId
  #version: number
  /** Checksum of the stored value, to skip a write that would change nothing; 0 before the first write. */
  #storedChecksum = 0
  /** The progress that NATS has confirmed, and the monotonic time of that write. */
  #stored: Endpoints
  #storedMs = 0
  /** The most recently queued write to NATS. */
  #lastWrite: Promise<boolean> = Promise.resolve(true)
  /** The write that is queued but has not started. */
  #queuedWrite: Promise<boolean> | null = null
  /** Whether a write has found that the value no longer names this process as the sender. */
  isTakenOver = false

  private constructor(deps: SentPositionsDependencies, endpoints: Endpoints, version: number) {
    this.#deps = deps
    this.#owner = deps.node
    this.#endpoints = new Map(endpoints)
    this.#stored = endpoints
    this.#version = version
  }

  /** Makes this node the sender. Returns null if another node won the race. `previous` is null without any progress. */
  static async take(deps: SentPositionsDependencies, previous: VersionedSent | null): Promise<SentPositions | null> {
    const endpoints = previous?.endpoints ?? new Map<string, Progress>()
    const version = await deps.value.write(
      encodeSent({ owner: deps.node, epoch: deps.epoch, endpoints }),
      previous?.version ?? absentVersion,
    )
    return version === null ? null : new SentPositions(deps, endpoints, version)
  }

  /** The current positions, with the version of the value in NATS. */
  get current(): VersionedSent {
    return { owner: this.#owner, endpoints: this.#endpoints, version: this.#version }
  }

  read(): Map<string, Progress> {
    return new Map(this.#endpoints)
  }

  /**
   * Updates the progress between requests, and returns the progress that NATS has. Stores it only if other
   * senders need the change, if sending stops, or after `idleWriteMs`.
   */
  async write(endpoints: Endpoints, isStopping: boolean): Promise<Endpoints> {
    this.#endpoints = new Map(endpoints)
    const haveKeysChanged =
      endpoints.size !== this.#stored.size || [...endpoints.keys()].some((key) => !this.#stored.has(key))
    // The end of a request is stored at once, because the child of a split sends nothing until the stored positions
    // show that its parent has sent the older samples.
    const hasRequestEnded = [...this.#stored].some(
      ([key, stored]) => hasRequestInFlight(stored) && !hasRequestInFlight(endpoints.get(key) ?? stored),
    )
    // Other shards' senders may be waiting for this shard's progress. The mark `unsent` shows it to them.
    const hasMarkMoved = [...this.#stored].some(([key, { unsent }]) => !isSameMark(unsent, endpoints.get(key)?.unsent))
    const isOverdue = this.#deps.clock.monotonicMs() - this.#storedMs > idleWriteMs

    if (haveKeysChanged || hasRequestEnded || hasMarkMoved || isStopping || isOverdue) await this.#queueWrite()
    return this.#stored
  }

  /**
   * Stores an endpoint's positions before a request. Resolves with true if the request may be sent; otherwise the
   * caller tries again.
   */
  async note(key: string, positions: Progress): Promise<boolean> {
    const { allows, clock } = this.#deps
    const isAllowed = await allows(key, positions.section).catch(() => false)
    if (!isAllowed) return clock.sleep(retryMs).then(() => false)

    this.#endpoints.set(key, positions)
    return this.#queueWrite()
  }

  /** Lets another node take over at once. The caller must have finished its requests. */
  async release(): Promise<void> {
    this.#owner = noOwner
    await this.#queueWrite()
  }

  forget(key: string): void {
    this.#endpoints.delete(key)
  }

  clear(): void {
    this.#endpoints.clear()
    for (const offset of this.bases()) this.removeBase(this.#deps.shard, offset)
  }

  close(): void {}

  /** Stores the positions. Changes made during a write are batched into the next one. */
  #queueWrite(): Promise<boolean> {
    if (this.#queuedWrite !== null) return this.#queuedWrite
    const write = this.#lastWrite.then(() => {
      this.#queuedWrite = null
      return this.#writeToNats()
    })
    this.#queuedWrite = write
    this.#lastWrite = write
    return write
  }

  /** Resolves with false if the write is not confirmed. Never rejects. */
  async #writeToNats(): Promise<boolean> {
    const { value, clock, node, epoch, onTakenOver } = this.#deps
    const endpoints = new Map(this.#endpoints)
    const bytes = encodeSent({ owner: this.#owner, epoch, endpoints })
    const checksum = crc32c(bytes, 0, bytes.length)

    for (let tries = 0; tries < triesMax && !this.isTakenOver; tries++) {
      try {
        const isAlreadyStored = checksum === this.#storedChecksum
        const version = isAlreadyStored ? this.#version : await value.write(bytes, this.#version)
        if (version !== null) {
          this.#version = version
          this.#storedChecksum = checksum
          this.#stored = endpoints
          this.#storedMs = clock.monotonicMs()
          return true
        }

        // A version conflict is a takeover if the value names another node or a newer incarnation of this one.
        // Otherwise the response to an earlier write was lost, or NATS has lost the value, and the write is repeated.
        const stored = await readSent(value)
        const namesOtherNode = stored !== null && stored.owner !== node
        const namesNewerIncarnation = stored?.epoch !== undefined && stored.epoch > epoch
        if (namesOtherNode || namesNewerIncarnation) {
          this.isTakenOver = true
          onTakenOver()
        } else this.#version = stored?.version ?? absentVersion
      } catch {
        await clock.sleep(retryMs)
      }
    }

    // Callers retry until the sender is stopped, and must not spin meanwhile.
    if (this.isTakenOver) await clock.sleep(retryMs)
    return false
  }

  // Remote write sees this shard as the only one, and passes 0 as `_shard`. The bases are stored under its real number.

  bases(): number[] {
    return this.#deps.file.bases(this.#deps.shard)
  }
  readBase(_shard: ShardId, offset: Offset): Base | null {
    return this.#deps.file.readBase(this.#deps.shard, offset)
  }
  writeBase(_shard: ShardId, base: Base, takenMs: number): Promise<void> {
    return this.#deps.file.writeBase(this.#deps.shard, base, takenMs)
  }
  baseTakenMs(_shard: ShardId, offset: Offset): number {
    return this.#deps.file.baseTakenMs(this.#deps.shard, offset)
  }
  removeBase(_shard: ShardId, offset: Offset): void {
    this.#deps.file.removeBase(this.#deps.shard, offset)
  }
}
