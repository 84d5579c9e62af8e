// Queries a hive under load, each time on the next node: what has just been written, what a dashboard shows, and the
// hive's own alerts. At the end, it compares the stored samples with the senders' ledger.
import { setTimeout as sleep } from 'node:timers/promises'
import type { HiveNode, Nodes } from './nodes.ts'
import type { Observe } from './observations.ts'
import { largeQuery, probeRecord, rateRange } from './rules.ts'
import type { Senders } from './senders.ts'
import { clusterOf, jobOf, workloadsPerSender } from './workloads.ts'

/** A little longer than the default of --query.timeout. */
const timeoutMs = 125_000
/** After a node has returned, the others must probe it and scrape themselves before the next evaluation sees it. */
const returnNoticedMs = 30_000

export class Readers {
  readonly #nodes: Nodes
  readonly #nextNode: () => HiveNode
  readonly #senders: Senders
  readonly #intervalMs: number
  readonly #observe: Observe
  readonly #stopping = new AbortController()
  readonly #loops: Promise<unknown>
  #writesChecked = 0
  #hasSeenNodeDownRule = false

  constructor(nodes: Nodes, senders: Senders, intervalMs: number, observe: Observe) {
    this.#nodes = nodes
    this.#nextNode = nodes.roundRobin()
    this.#senders = senders
    this.#intervalMs = intervalMs
    this.#observe = observe
    this.#loops = Promise.all([
      this.#every(intervalMs / 12, () => this.#checkNewestWrite()),
      this.#every(intervalMs / 3, () => this.#checkAlerts()),
      this.#every(intervalMs / 2, () => this.#openDashboard()),
      this.#every(intervalMs, () => this.#query(largeQuery(intervalMs))),
    ])
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    await this.#loops
  }

  /** Call it when the senders are idle. */
  async verify(): Promise<void> {
    const observed = this.#observe()
    if (this.#writesChecked === 0) observed.problem('no query has returned a write that was just acknowledged')
    if (!this.#hasSeenNodeDownRule) observed.problem('the hive does not have the alert HiveNodeDown')

    const range = `${Math.ceil((Date.now() - this.#senders.startMs) / 1000) + timeoutMs / 1000}s`
    await this.#verifyLedger(range)
    await this.#verifyRecords(range)
  }

  async #verifyLedger(range: string): Promise<void> {
    const { ledger } = this.#senders
    for (let first = 0; first < ledger.length; first += workloadsPerSender) {
      const byJob = async (overTime: string): Promise<Map<string, number>> => {
        const response = await this.#query(`sum by (job) (${overTime}({cluster="${clusterOf(first)}"}[${range}]))`)
        return new Map(response?.data.result.map(({ metric, value }) => [metric.job, Number(value[1])]))
      }
      const counts = await byJob('count_over_time')
      const sums = await byJob('sum_over_time')

      for (const [i, { count, sum }] of ledger.slice(first, first + workloadsPerSender).entries()) {
        const job = jobOf(first + i)
        const storedCount = counts.get(job) ?? 0
        const storedSum = sums.get(job) ?? 0
        if (storedCount !== count || storedSum !== sum)
          this.#observe().problem(
            `${job} has ${storedCount} samples with the sum ${storedSum}, not ${count} with ${sum}`,
          )
      }
    }
  }

  /** A rule that no node evaluates logs no failure, but leaves a gap. */
  async #verifyRecords(range: string): Promise<void> {
    const response = await this.#query(`${probeRecord}[${range}]`)
    const seconds: number[] = response?.data.result[0]?.values.map(([time]) => time) ?? []
    if (seconds.length === 0) return this.#observe().problem(`no rule has recorded ${probeRecord}`)

    const slots = Math.round(((seconds.at(-1)! - seconds[0]) * 1000) / this.#intervalMs) + 1
    if (seconds.length < slots) this.#observe().problem(`${slots - seconds.length} evaluations of a rule are missing`)
  }

  /** A response must have what was acknowledged before the query began, or say that it may not. */
  async #checkNewestWrite(): Promise<void> {
    const { workload, timeMs, sum } = this.#senders.newest!
    const response = await this.#query(`sum({job="${jobOf(workload)}"})`, timeMs)
    if (response === null) return

    const returnedSum = Number(response.data.result[0]?.value[1] ?? 0)
    if (returnedSum === sum) this.#writesChecked++
    else if (response.remarks.length > 0) this.#observe().note('a response lacked a write, and said so')
    else {
      const write = `${jobOf(workload)} at ${new Date(timeMs).toISOString()}`
      this.#observe().problem(
        `${response.node} gave the sum ${returnedSum} for ${write}, not ${sum}, without a warning`,
      )
    }
  }

  async #checkAlerts(): Promise<void> {
    const askedMs = Date.now()
    const response = await this.#get('rules', { type: 'alert' })
    for (const { name, alerts } of response?.data.groups.flatMap(({ rules }) => rules) ?? []) {
      this.#hasSeenNodeDownRule ||= name === 'HiveNodeDown'
      for (const { state, labels } of alerts) {
        const upSinceMs = this.#nodes.all.find((node) => node.name === labels.member)?.upSinceMs ?? Infinity
        const isRunning = upSinceMs + returnNoticedMs + this.#intervalMs < askedMs
        if (name === 'HiveNodeDown' && state === 'firing' && isRunning)
          this.#observe().problem(`HiveNodeDown fires for ${labels.member}, which is running`)
        else this.#observe().note(`${name} is ${state}`, labels.member)
      }
    }
  }

  async #openDashboard(): Promise<void> {
    const step = this.#intervalMs / 1000
    const end = Math.floor(Date.now() / 1000)
    const range = { start: end - 30 * step, end }
    const query = `sum by (pod) (rate(http_requests_total{job="${jobOf(0)}"}[${rateRange(this.#intervalMs)}]))`
    await this.#get('query_range', { query, step, ...range })
    await this.#get('label/namespace/values', range)
    await this.#get('label/pod/values', { 'match[]': `http_requests_total{job="${jobOf(0)}"}`, ...range })
  }

  #query(query: string, timeMs = Date.now()) {
    return this.#get('query', { query, time: timeMs / 1000 })
  }

  /** Null if the request has failed. That is a problem, unless the plan has taken the node away meanwhile. */
  async #get(path: string, parameters: object) {
    const node = this.#nextNode()
    const { upSinceMs } = node
    try {
      const url = `${node.url}/api/v1/${path}?${new URLSearchParams({ ...parameters, partial_response: 'true' })}`
      const response = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) })
      const { data, error, warnings = [], infos = [] } = await response.json()
      if (!response.ok) throw new Error(`${response.status} ${error}`)

      const remarks = [...warnings, ...infos]
      for (const remark of remarks) this.#observe().note('a response said:', remark)
      return { node: node.name, data, remarks }
    } catch (thrown) {
      if (node.upSinceMs === upSinceMs) this.#observe().problem(`${path} failed on ${node.name}: ${thrown.message}`)
      return null
    }
  }

  async #every(everyMs: number, task: () => Promise<unknown>): Promise<void> {
    const { signal } = this.#stopping
    while (!signal.aborted) {
      const pause = sleep(everyMs, null, { signal }).catch(() => {})
      if (this.#senders.newest !== null) await task()
      await pause
    }
  }
}
