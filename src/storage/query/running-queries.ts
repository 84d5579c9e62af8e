// Lists running queries, so that users can see and stop them, and the slowest queries of the last hour.
import type { Cancel } from '../../core/base/cancel.ts'
import { hourMs } from '../../core/base/time/units.ts'

type StartedQuery = Readonly<{
  query: string
  /** The evaluated times. `stepMs` is 0 for an instant query. */
  range: Readonly<{ startMs: number; endMs: number; stepMs: number }>
  startedMs: number
  /** Address of the client; '' for a query of this server. */
  client: string
  /** The name of the client's user or token; '' if it has none. */
  user: string
}>
export type KnownQuery = StartedQuery & Readonly<{ id: number; tookMs: number }>

const slowestMax = 20
const rememberedMs = hourMs
/** Longer texts are cut, because the list is only for recognizing a query. */
const queryLengthMax = 10_000

export class RunningQueries {
  readonly #running = new Map<number, Readonly<{ started: StartedQuery; cancel: Cancel }>>()
  /** Sorted, the slowest first. */
  #slowest: KnownQuery[] = []
  #nextId = 1

  enter(started: StartedQuery, cancel: Cancel): number {
    const id = this.#nextId++
    this.#running.set(id, { started, cancel })
    return id
  }

  leave(id: number, nowMs: number): void {
    const { started } = this.#running.get(id)!
    this.#running.delete(id)
    const tookMs = nowMs - started.startedMs

    // A full list changes only for a query that is slower than its last entry, or if an entry has expired
    const quickest = this.#slowest[slowestMax - 1]
    const isTooQuick = quickest !== undefined && tookMs <= quickest.tookMs
    if (isTooQuick && !this.#slowest.some((listed) => isExpired(listed, nowMs))) return

    const finished = asOf(nowMs, id, started)
    const recent = this.#slowest.filter((listed) => !isExpired(listed, nowMs))
    // A query that a user repeats is listed once, with its slowest run
    const isSame = ({ query, user }: KnownQuery): boolean => query === finished.query && user === finished.user
    if (recent.some((listed) => isSame(listed) && listed.tookMs >= tookMs)) return
    const otherQueries = recent.filter((listed) => !isSame(listed))
    this.#slowest = [...otherQueries, finished].sort((a, b) => b.tookMs - a.tookMs).slice(0, slowestMax)
  }

  list(nowMs: number): Readonly<{ running: readonly KnownQuery[]; slowest: readonly KnownQuery[] }> {
    const running = Array.from(this.#running, ([id, { started }]) => asOf(nowMs, id, started))
    return { running, slowest: this.#slowest.filter((listed) => !isExpired(listed, nowMs)) }
  }

  /** Stops a query. Returns false if it has already ended. */
  stop(id: number): boolean {
    const running = this.#running.get(id)
    running?.cancel.cancel()
    return running !== undefined
  }
}

const asOf = (nowMs: number, id: number, started: StartedQuery): KnownQuery => ({
  ...started,
  id,
  query: started.query.slice(0, queryLengthMax),
  tookMs: nowMs - started.startedMs,
})

const isExpired = ({ startedMs, tookMs }: KnownQuery, nowMs: number): boolean =>
  nowMs - startedMs - tookMs > rememberedMs
