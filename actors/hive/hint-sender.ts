// Keeps queries and rules working while NATS accepts no records. This node sends its spooled records over HTTP to every replica of their
// shard, as hints that queries can see. Each node gets them in order, with one request in flight at a time.
//
// Hints are held in memory only. So each request names the last record sent before, and a node that lacks it gets all records again.
import type { Clock, Timer } from '../../src/ports/clock.ts'
import type { HintRequest, SpooledId, PeerRequest } from '../../protocols/bus/peer-message.ts'
import { operations } from '../storage-shard/shared/operations.ts'
import type { StorageWorkers } from '../storage-shard/main/workers.ts'
import type { Membership } from '../membership/membership.ts'
import type { Spool } from './spool.ts'

export type HintSenderDependencies = Readonly<{
  spool: Pick<Spool, 'isSettled' | 'unapplied'>
  workers: Pick<StorageWorkers, 'requestOwner'>
  peers: Readonly<{ request(node: number, request: PeerRequest, timeoutMs: number): Promise<unknown> }>
  membership: Membership
  clock: Clock
}>

const deadlineMs = 5_000
const triesMax = 4
const retryMs = 100
/** The longest that a writer waits for replicas to receive its hint. */
const patienceMs = 1_000
/** How often nodes are asked whether they still have all spooled records. */
const pollEveryMs = 1_000
const requestBytesMax = 4 << 20

/** The last record of a shard that a node has received, with its offset in the spool. */
type Shown = SpooledId & Readonly<{ offset: number }>
/** The delivery state for one node. `next` resolves when the queued delivery ends. Writers do not wait for a node that `isUnresponsive`. */
type Line = { readonly shown: Map<number, Shown>; next: PromiseWithResolvers<void> | null; isSending: boolean; isUnresponsive: boolean }

export class HintSender {
  readonly #deps: HintSenderDependencies
  readonly #lines = new Map<number, Line>()
  #timer: Timer | null = null
  #stopped = false

  constructor(deps: HintSenderDependencies) {
    this.#deps = deps
    this.#poll()
  }

  /** Resolves when queries see all spooled records of the shard, or after `patienceMs`. */
  async send(shard: number): Promise<void> {
    const { membership, clock } = this.#deps
    const shown = this.#holders(shard).flatMap((node) => {
      const delivered = this.#deliverTo(node)
      return membership.isAlive(node) && !this.#lines.get(node)!.isUnresponsive ? [delivered] : []
    })
    this.#pollLater()
    const patience = Promise.withResolvers<void>()
    const timer = clock.after(patienceMs, patience.resolve)
    await Promise.race([Promise.all(shown), patience.promise])
    timer.cancel()
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }

  #holders(shard: number): number[] {
    const { ready, partial = [] } = this.#deps.membership.table.rows[shard]!
    return [...ready, ...partial]
  }

  #spooledShards(): number[] {
    const { membership, spool } = this.#deps
    return [...membership.table.rows.keys()].filter((shard) => !spool.isSettled(shard))
  }

  #poll(): void {
    const shards = this.#spooledShards()
    for (const node of new Set(shards.flatMap((shard) => this.#holders(shard)))) void this.#deliverTo(node)
    if (shards.length > 0) this.#pollLater()
  }

  #pollLater(): void {
    if (this.#stopped) return
    this.#timer ??= this.#deps.clock.after(pollEveryMs, () => {
      this.#timer = null
      this.#poll()
    })
  }

  /** Resolves when the node has all records that are spooled now, or has failed to take them. */
  #deliverTo(node: number): Promise<void> {
    let line = this.#lines.get(node)
    if (line === undefined) this.#lines.set(node, (line = { shown: new Map(), next: null, isSending: false, isUnresponsive: false }))
    const { promise } = (line.next ??= Promise.withResolvers())
    if (!line.isSending) void this.#deliver(node, line)
    return promise
  }

  async #deliver(node: number, line: Line): Promise<void> {
    const { membership, clock } = this.#deps
    line.isSending = true
    while (line.next !== null) {
      const { resolve } = line.next
      line.next = null
      for (let tries = 1; tries <= triesMax && !this.#stopped; tries++) {
        try {
          while (!this.#stopped && (await this.#sendSome(node, line.shown)));
          line.isUnresponsive = false
          break
        } catch {
          line.isUnresponsive = true
          if (!membership.isAlive(node)) break
          await clock.sleep(retryMs)
        }
      }
      resolve()
    }
    line.isSending = false
  }

  /** Sends one request. @returns whether another one is needed. */
  async #sendSome(node: number, shown: Map<number, Shown>): Promise<boolean> {
    const { spool, workers, peers, membership } = this.#deps
    const shards = this.#spooledShards().filter((shard) => this.#holders(shard).includes(node))
    if (shards.length === 0) return false
    const records: HintRequest['records'][number][] = []
    const after: SpooledId[] = []
    const lasts = new Map<number, Shown>()
    let bytes = 0
    for (const shard of shards) {
      const last = shown.get(shard)
      if (last !== undefined) after.push(last)
      for await (const { offset, ...record } of spool.unapplied(shard, last?.offset ?? 0)) {
        records.push({ shard, record })
        lasts.set(shard, { shard, offset, publisher: record.publisher, sequence: record.sequence })
        bytes += record.bytes.length
        if (bytes > requestBytesMax) break
      }
      if (bytes > requestBytesMax) break
    }
    const request: HintRequest = { kind: 'early', records, after }
    const response = node === membership.number ? showHinted(workers, request) : peers.request(node, request, deadlineMs)
    const lacking = ((await response) as readonly number[] | null) ?? []
    for (const [shard, last] of lasts) if (!lacking.includes(shard)) shown.set(shard, last)
    // A node that rejects even the first record has no replica yet. The next poll tries it again.
    const rewound = lacking.filter((shard) => shown.delete(shard))
    return rewound.length > 0 || (bytes > requestBytesMax && !lacking.includes(records.at(-1)!.shard))
  }
}

/** Passes hints to the local storage workers. @returns the shards that have no replica here, or lack a record listed in `after`. */
export async function showHinted(workers: HintSenderDependencies['workers'], { records, after = [] }: HintRequest): Promise<number[]> {
  const shards = [...new Set([...records, ...after].map(({ shard }) => shard))]
  const isTaken = await Promise.all(
    shards.map((shard) =>
      workers.requestOwner(shard, operations.addHints, {
        shard,
        after: after.filter((one) => one.shard === shard),
        records: records.flatMap((one) => (one.shard === shard ? [one.record] : [])),
      }),
    ),
  )
  return shards.filter((_, i) => !isTaken[i])
}
