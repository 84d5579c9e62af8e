// Writes many series through all nodes in turn, as senders behind a load balancer do, and checks them. Faults whose
// cost grows with the series of a node do not show with the few series of the clients in client.ts.
//
// A group of series is one request. Each round writes all groups, with the number of the round as the value. So the
// count and the sum of a group's samples are enough to check it.
import { setTimeout as sleep } from 'node:timers/promises'
import { encodeSnappy } from '../../../protocols/remote/snappy.ts'
import { encodeWriteV1 } from '../../../protocols/remote/write-encode.ts'
import { until, type NodeHandle } from './catch-up.ts'
import { remoteWrite, valuesBy } from './node-api.ts'

export const bulkMetric = 'chaos_bulk'
export const seriesPerGroup = 2_000
const roundMs = 30_000
/** The number of requests that may be under way. */
const queueCount = 4
/** As the default of Prometheus' remote_timeout. */
const responseMsMax = 30_000
const retryMs = 500
/** After this time, a write counts as failed, so that a hive that accepts nothing cannot hold up the scenario. */
const writeMsMax = 60_000
const queryEveryMs = 500
/** Keeps each query of the final check short, however many series there are. */
const groupsPerQuery = 25
/** Longer than any scenario. */
const checkedRange = '1y'
const completeResponseMsMax = 60_000

type Group = {
  readonly name: string
  /** The number of rounds that were acknowledged. */
  rounds: number
  /** The timestamp of the last of them. */
  timeMs: number
}

export class BulkLoad {
  /** Number of responses that lacked an acknowledged write without a warning or an info. */
  silentlyIncomplete = 0
  /** Number of responses that were marked as partial. */
  partial = 0
  /** Number of those that were errors. */
  refused = 0
  /** The longest time that one request has taken since `start`, including its retries. */
  slowestMs = 0
  readonly #nodes: readonly NodeHandle[]
  readonly #report: (problem: string) => void
  readonly #groups: readonly Group[]
  /** The groups with a write that was given up. It may or may not be stored, so they are not written again. */
  readonly #failed = new Set<Group>()
  readonly #stopping = new AbortController()
  #newest: Group | null = null
  #running: Promise<unknown> | null = null

  /**
   * @param nodes nodes that are added to this list later are used as well.
   * @param series is rounded up to whole groups.
   */
  constructor(nodes: readonly NodeHandle[], series: number, report: (problem: string) => void) {
    this.#nodes = nodes
    this.#report = report
    const length = Math.ceil(series / seriesPerGroup)
    this.#groups = Array.from({ length }, (_, i) => ({ name: String(i), rounds: 0, timeMs: 0 }))
  }

  /** Number of acknowledged samples. */
  get acknowledged(): number {
    return this.#groups.reduce((sum, { rounds }) => sum + rounds, 0) * seriesPerGroup
  }

  /** Sends every series through every node, as a load balancer does in time. @throws Error if a write fails. */
  async fill(): Promise<void> {
    const fillQueue = async (groups: readonly Group[]): Promise<void> => {
      for (const group of groups)
        while (group.rounds < this.#nodes.length && this.#failed.size === 0) await this.#write(group)
    }
    await Promise.all(this.#queues().map(fillQueue))
    if (this.#failed.size > 0) throw new Error('the hive has not accepted the series of the load')
  }

  start(): void {
    this.slowestMs = 0
    this.#running = Promise.all([...this.#queues().map((groups) => this.#writeRounds(groups)), this.#queryNewest()])
  }

  /** Stops after the present requests. */
  async stop(): Promise<void> {
    this.#stopping.abort()
    await this.#running
  }

  /** Compares the samples that a node returns with those that were acknowledged. Call it after `stop`. */
  async check(node: NodeHandle): Promise<{ lost: number; wrong: number }> {
    let lost = 0
    let wrong = 0
    for (let first = 0; first < this.#groups.length; first += groupsPerQuery) {
      const groups = this.#groups.slice(first, first + groupsPerQuery)
      const selector = `${bulkMetric}{group=~"${groups.map(({ name }) => name).join('|')}"}[${checkedRange}]`
      const counts = await completeValues(node, `sum by (group) (count_over_time(${selector}))`)
      const sums = await completeValues(node, `sum by (group) (sum_over_time(${selector}))`)

      for (const group of groups) {
        const count = counts.get(group.name) ?? 0
        const acknowledged = group.rounds * seriesPerGroup
        const uncertain = this.#failed.has(group) ? seriesPerGroup : 0
        lost += Math.max(0, acknowledged - count)
        wrong += Math.max(0, count - acknowledged - uncertain)
        // A sum does not tell how many of its samples differ, so this counts the least number
        const expectedSum = (acknowledged * (group.rounds + 1)) / 2
        if (count === acknowledged && (sums.get(group.name) ?? 0) !== expectedSum) wrong++
      }
    }
    if (lost > 0) this.#report(`${node.name} lacks ${lost} samples of ${bulkMetric}`)
    if (wrong > 0) this.#report(`${node.name} answers with ${wrong} samples of ${bulkMetric} that nobody wrote`)
    return { lost, wrong }
  }

  /** Each group is in one queue, so that its samples arrive in order. */
  #queues(): Group[][] {
    return [...Map.groupBy(this.#groups, (_, i) => i % queueCount).values()]
  }

  async #writeRounds(groups: readonly Group[]): Promise<void> {
    const startMs = performance.now()
    for (let turn = 0; !this.#stopping.signal.aborted; turn++) {
      const group = groups[turn % groups.length]!
      if (!this.#failed.has(group)) await this.#write(group)
      const nextMs = startMs + ((turn + 1) * roundMs) / groups.length
      await this.#pause(Math.max(0, nextMs - performance.now()))
    }
  }

  async #write(group: Group): Promise<void> {
    // Timestamps must rise even if the clock has not moved
    const timeMs = Math.max(Date.now(), group.timeMs + 1)
    const body = encodeRound(group, timeMs)
    const startMs = performance.now()

    for (let turn = Number(group.name) + group.rounds; ; turn++) {
      const node = this.#nodes[turn % this.#nodes.length]!
      if (node.isOutOfService === true) continue
      const { status, text } = await remoteWrite(node.url, body, responseMsMax)
      const durationMs = performance.now() - startMs
      this.slowestMs = Math.max(this.slowestMs, durationMs)
      if (status === 204) break

      const isRefused = status >= 400 && status < 500 && status !== 429
      if (isRefused || durationMs > writeMsMax) {
        this.#failed.add(group)
        const why = status === 0 ? 'no response' : `${status} ${text}`
        return this.#report(`a write of group ${group.name} of ${bulkMetric} has failed, last at ${node.name}: ${why}`)
      }
      await sleep(retryMs)
    }

    group.rounds++
    group.timeMs = timeMs
    this.#newest = group
  }

  /** Queries the nodes in turn for the write that was acknowledged last. As in asker.ts, errors are allowed. */
  async #queryNewest(): Promise<void> {
    for (let turn = 0; !this.#stopping.signal.aborted; turn++) {
      const node = this.#nodes[turn % this.#nodes.length]!
      const takesQueries = node.isRunning && node.isOutOfService !== true
      if (this.#newest !== null && takesQueries) await this.#checkWrite(node, this.#newest).catch(() => {})
      await this.#pause(queryEveryMs)
    }
  }

  async #checkWrite(node: NodeHandle, { name, rounds, timeMs }: Group): Promise<void> {
    const query = `count by (group) (${bulkMetric}{group="${name}"} == ${rounds})`
    const { values, isPartial, refusal, hasInfos } = await valuesBy(node.url, 'group', query, timeMs)
    if (isPartial) this.partial++
    if (refusal !== null) this.refused++

    const missing = seriesPerGroup - (values.get(name) ?? 0)
    if (missing === 0 || isPartial || hasInfos) return
    this.silentlyIncomplete++
    this.#report(`${node.name} lacked ${missing} samples of ${new Date(timeMs).toISOString()}, and did not say so`)
  }

  /** Ends early at `stop`. */
  #pause(durationMs: number): Promise<void> {
    return sleep(durationMs, undefined, { signal: this.#stopping.signal }).catch(() => {})
  }
}

function encodeRound({ name, rounds }: Group, timeMs: number): Uint8Array<ArrayBuffer> {
  const series = Array.from({ length: seriesPerGroup }, (_, n) => ({
    labels: ['__name__', bulkMetric, 'group', name, 'n', String(n)],
    family: bulkMetric,
    value: rounds + 1,
    timeMs,
  }))
  return new Uint8Array(encodeSnappy(encodeWriteV1(series, [])))
}

/** The values of a query by group, from the first response that is not partial. */
async function completeValues({ name, url }: NodeHandle, query: string): Promise<ReadonlyMap<string, number>> {
  let result: ReadonlyMap<string, number> = new Map()
  await until(`${name} gives a complete response`, completeResponseMsMax, async () => {
    const { values, isPartial } = await valuesBy(url, 'group', query, Date.now())
    result = values
    return !isPartial
  })
  return result
}
