// The surroundings of a simulated hive: hosts that are scraped, clients that write and read, and a pager. They record
// what they see, and each violation of a guarantee. Samples have wall time; all other recorded times count from the
// start of the simulation.
import { utf8Bytes, utf8Text } from '../core/base/bytes.ts'
import { probeHeader } from '../ingest/scrape/probe.ts'
import { Cancel } from '../core/base/cancel.ts'
import type { Rng } from '../core/base/rng.ts'
import { labelValue } from '../core/model/labels.ts'
import { evaluationMs, hosts, intervalMs, registered, registry } from './configuration.ts'
import type { HiveNode, HiveWorld } from './hive-world.ts'

/** A violation of a guarantee. */
export type Violation = Readonly<{
  /** Which guarantee was violated, and how. */
  description: string
  /** The time to which it refers; null for the end of the simulation. */
  atMs: number | null
  /** Set for an alert that was resolved while its host was down. */
  isFalseResolution?: true
}>
/** A period in which a scraped host is down. */
export type Outage = Readonly<{ host: string; fromMs: number; toMs: number }>
/** `by` is the node that has scraped. */
export type Scrape = Readonly<{ atMs: number; by: string }>
/** A notification about one alert that the pager has received. */
export type Call = Readonly<{
  atMs: number
  instance: string
  status: 'firing' | 'resolved'
  from: string
  /** False if the sender got an error, and so does not know that the call has arrived. */
  isConfirmed: boolean
}>
/** A sample of a client. Its value is its number. */
export type Written = {
  readonly timeMs: number
  readonly value: number
  /** When a node first acknowledged the sample; Infinity until then. */
  ackedMs: number
  /** The node that has acknowledged it last. */
  ackedBy?: string
  /** Since when queries must see it, because a replica has applied it; Infinity if that is not known. */
  readableMs: number
  /** The hive has rightly rejected the sample, because its retries took too long. */
  isTooOld: boolean
}

export const isAcked = ({ ackedMs }: Written): boolean => ackedMs < Infinity

export const clients = ['0', '1'] as const
/** The series of these clients fall into four different shards, so that all logs have records even without scrapes. */
export const moreClients = ['0', '1', '2', '8'] as const
const writeEveryMs = 1_500
const readEveryMs = 6_000
const firstWriteMs = 8_000
const firstReadMs = 15_000
const readTimeoutMs = 10_000
/** The probability that a call reaches the pager although its sender gets an error. */
const arrivalDespiteErrorChance = 0.3
/** The probability that a client writes to the next node instead of its usual one. */
const nextNodeChance = 0.1
/** Stands for a missing result. It is below the value of every sample. */
const noValue = -1
/** When `watch` queries a node, after the beginning and after the end of a fault. */
const afterBeginMs = [500, 1_000, 1_500, 2_000, 2_500, 3_000, 3_500]
const afterEndMs = [500, 1_500, 2_500, 4_000, 8_000, 11_500, 13_000]
/**
 * The greatest age of the newest sample that a rule sees: targets are scraped every `intervalMs`, and the nodes of a
 * hive write their scrapes every two seconds.
 */
const sampleAgeMsMax = intervalMs + 2_000
/** A resolved alert is taken to have ended at most this long before its notification, whatever its `endsAt` says. */
const notifiedLateMsMax = 20_000
const retryMs = 500
const writeTimeoutMs = 10_000
/** The window in which readers count samples ends this long before the query. */
const readDelayMs = 10_000

export class Workload {
  readonly scrapes = new Map<string, Scrape[]>(hosts.map((host) => [host, []]))
  readonly calls: Call[] = []
  readonly written: ReadonlyMap<string, Written[]>
  /** The violations that were found. */
  readonly violations: Violation[] = []
  /** The number of successful queries. `partialReads` counts those with a warning about missing samples. */
  reads = 0
  partialReads = 0
  /** Set while an operator has split the hive. Neither side can then know that it lacks the other's samples. */
  isSplit = false
  readonly #world: HiveWorld
  readonly #rng: Rng
  readonly #outages: readonly Outage[]
  readonly #readWindowMs: number
  /** By node, then by client: the appender's handle of the client's series. */
  readonly #handles = new WeakMap<HiveNode, Map<string, number>>()
  #isStopped = false

  /** @param readWindowMs the range in which readers count samples. */
  constructor(
    world: HiveWorld,
    rng: Rng,
    outages: readonly Outage[],
    readWindowMs = 20_000,
    writers: readonly string[] = clients,
  ) {
    this.written = new Map(writers.map((client) => [client, []]))
    this.#readWindowMs = readWindowMs
    this.#world = world
    this.#rng = rng
    this.#outages = outages

    for (const host of hosts)
      world.network.serve(host, ({ from, headers }) => this.#serveScrape(host, from, probeHeader in headers))
    // HTTP service discovery, which hangs for the nodes in `unregistered`
    world.network.serve(registry, async ({ from }) => {
      while (world.unregistered.has(from)) await world.clock.sleep(1_000)
      const targets = [...registered.map((host) => `${host}:80`), ...(world.extraTargets.get(from) ?? [])]
      const body = utf8Bytes(JSON.stringify([{ targets }, ...(world.loopbackJobs.get(from) ?? [])]))
      return { status: 200, headers: { 'content-type': 'application/json' }, body }
    })
    world.network.serve('pager', ({ body, from }) => this.#receiveCall(utf8Text(body!), from))

    for (const client of writers) void this.#write(client)
    void this.#read()
  }

  /** Clients stop writing. Requests that are running continue. */
  stop(): void {
    this.#isStopped = true
  }

  /** Queries a node often at both ends of a fault: while it has not yet noticed the fault, and while it catches up. */
  watch(name: string, fromMs: number, toMs: number): void {
    for (const atMs of [...afterBeginMs.map((ms) => fromMs + ms), ...afterEndMs.map((ms) => toMs + ms)])
      this.#world.clock.after(atMs, () => {
        const node = this.#world.node(name)
        if (node !== null) void this.request(node)
      })
  }

  isDown(host: string, atMs: number): boolean {
    return this.#outages.some((outage) => outage.host === host && outage.fromMs <= atMs && atMs < outage.toMs)
  }

  #report(description: string): void {
    this.violations.push({ description, atMs: this.#world.clock.monotonicMs() })
  }

  #serveScrape(
    host: string,
    by: string,
    isProbe: boolean,
  ): { status: number; headers?: Record<string, string>; body?: Uint8Array } {
    const atMs = this.#world.clock.monotonicMs()
    // A probe is a request that a node marks as not being a scrape
    if (!isProbe) this.scrapes.get(host)!.push({ atMs, by })
    if (this.isDown(host, atMs)) return { status: 503 }
    // The value of the sample is the time of the scrape
    return {
      status: 200,
      headers: { 'content-type': 'text/plain' },
      body: utf8Bytes(`mark ${Math.round(this.#world.clock.nowMs())}\n`),
    }
  }

  /** The pager's webhook: records each alert, and checks that none is resolved while its host is down. */
  #receiveCall(body: string, from: string): { status: number } {
    const { alerts } = JSON.parse(body) as {
      alerts: { status: Call['status']; labels: Record<string, string>; endsAt: string }[]
    }
    const isRefused = this.#rng.chance(this.#world.pagerFailureRate)
    const response = { status: isRefused ? 500 : 200 }
    const hasArrived = !isRefused || this.#rng.chance(arrivalDespiteErrorChance)
    if (!hasArrived) return response

    const atMs = this.#world.clock.monotonicMs()
    for (const { status, labels, endsAt } of alerts) {
      const instance = labels['instance']!.replace(/:80$/, '')
      // uneven-targets.ts checks the other targets
      if (!this.scrapes.has(instance)) continue
      this.calls.push({ atMs, instance, status, from, isConfirmed: !isRefused })

      if (status === 'resolved' && this.#isFalseResolution(instance, endsAt, atMs))
        this.violations.push({
          description: `${from} tells the pager that ${instance} is back, and it is down`,
          atMs,
          isFalseResolution: true,
        })

      this.#world.addToLog(`pager: ${instance} is ${status}, says ${from}${isRefused ? ', and hears no answer' : ''}`)
    }
    return response
  }

  /**
   * A resolution is false only if the host was already down in the oldest sample that the rule may have seen. Otherwise
   * it may be the late end of an earlier outage.
   * @param endsAt the wall time of the alert's end, from its notification.
   */
  #isFalseResolution(host: string, endsAt: string, notifiedMs: number): boolean {
    if (!this.isDown(host, notifiedMs)) return false

    const sinceEndMs = Math.max(0, this.#world.clock.nowMs() - Date.parse(endsAt))
    const endedMs = notifiedMs - Math.min(notifiedLateMsMax, sinceEndMs)

    // If the alert last fired before this outage, it may expire before the rule fires again, which takes two
    // evaluations
    const lastFiring = this.calls.findLast(({ instance, status }) => instance === host && status === 'firing')
    const hasFiredInOutage = this.isDown(host, lastFiring?.atMs ?? notifiedMs)
    const graceMs = hasFiredInOutage ? sampleAgeMsMax : sampleAgeMsMax + 2 * evaluationMs
    return this.isDown(host, endedMs - graceMs)
  }

  /** Writes like remote write: one sample after the other, each repeated until a node accepts it. */
  async #write(client: string): Promise<void> {
    const { clock } = this.#world
    const samples = this.written.get(client)!
    await clock.sleep(firstWriteMs + this.#rng.below(writeEveryMs))
    while (!this.#isStopped) {
      const sample: Written = {
        timeMs: clock.nowMs(),
        value: samples.length,
        ackedMs: Infinity,
        readableMs: Infinity,
        isTooOld: false,
      }
      samples.push(sample)
      while (!isAcked(sample) && !sample.isTooOld) {
        const nodes = this.#world.servers
        const usualIndex = Number(client)
        const index = this.#rng.chance(nextNodeChance) ? usualIndex + 1 : usualIndex
        const isAnswered = nodes.length > 0 && (await this.#send(nodes[index % nodes.length]!, client, sample))
        if (!isAnswered) await clock.sleep(retryMs)
      }
      await clock.sleep(writeEveryMs)
    }
  }

  /** Makes one attempt to write a sample. Returns false if the client must retry. */
  async #send(node: HiveNode, client: string, sample: Written): Promise<boolean> {
    const { clock } = this.#world
    const handles = this.#handles.getOrInsertComputed(node, () => new Map<string, number>())
    if (!handles.has(client)) handles.set(client, node.storage.appender.open(['__name__', 'written', 'client', client]))
    const batch = {
      length: 1,
      handles: Uint32Array.of(handles.get(client)!),
      values: Float64Array.of(sample.value),
      times: null,
      timeMs: sample.timeMs,
    }

    const response = node.storage.appender.append(batch).then(
      ({ appended, outOfBounds, pending, firstError }) => {
        // A sample that has become too old during its retries is refused, as on a single server
        sample.isTooOld = outOfBounds === 1 && clock.nowMs() - sample.timeMs > this.#world.oldestMs
        if (sample.isTooOld) return true

        // Other rejections are wrong, unless this attempt was delayed and another node has accepted the retry
        if (appended !== 1 && !isAcked(sample))
          this.#report(`${node.name} refuses sample ${sample.value} of client ${client}: ${firstError}`)

        // After a rejection the sample may not be readable yet, because the node that accepted it may have it only on
        // its disk. The same holds after an ack from a second hive, whose samples appear only when it has joined the
        // first. `pending` means that the sample is durable, but that no replica has applied it in time.
        if (appended === 1 && !pending && this.#world.isMember(node))
          sample.readableMs = Math.min(sample.readableMs, clock.monotonicMs())
        sample.ackedBy = node.name
        sample.ackedMs = Math.min(sample.ackedMs, clock.monotonicMs())
        return true
      },
      () => false,
    )
    // A crashed node never responds
    return Promise.race([response, clock.sleep(writeTimeoutMs).then(() => false)])
  }

  async #read(): Promise<void> {
    const { clock } = this.#world
    await clock.sleep(firstReadMs)
    while (!this.#isStopped) {
      const { nodes } = this.#world
      const node = nodes[this.#rng.below(nodes.length)]
      if (node !== undefined) await Promise.race([this.request(node), clock.sleep(readTimeoutMs)])
      await clock.sleep(readEveryMs)
    }
  }

  /**
   * Queries a node, and checks that it responds as a single server would: with all samples that were readable before,
   * and with none that were not written.
   */
  async request(node: HiveNode): Promise<'complete' | 'partial' | 'failed'> {
    if (!this.#world.isMember(node)) return 'failed'
    const { clock } = this.#world
    const beganMs = clock.monotonicMs()
    const nowMs = clock.nowMs()
    const untilMs = nowMs - readDelayMs
    const readWindowMs = this.#readWindowMs
    const evaluate = (query: string) => node.roles.queries.ruleQuery(query, nowMs, new Cancel()).catch(() => null)
    const [counts, lastValues] = await Promise.all([
      evaluate(`count_over_time(written[${readWindowMs}ms] offset ${readDelayMs / 1000}s)`),
      evaluate('last_over_time(written[5m])'),
    ])
    if (counts === null || lastValues === null) return 'failed'

    this.reads++
    // `lacks` has the warnings about samples that could not be read
    const isPartial = counts.lacks !== undefined || lastValues.lacks !== undefined
    if (isPartial) this.partialReads++

    for (const [client, samples] of this.written) {
      // A response may miss readable samples only if it has a warning
      const requiredIn = ({ lacks }: typeof counts): Written[] =>
        lacks === undefined && !this.isSplit ? samples.filter(({ readableMs }) => readableMs <= beganMs) : []
      const readable = requiredIn(counts)
      const countInWindow = (candidates: readonly Written[]): number =>
        candidates.filter(({ timeMs }) => untilMs - readWindowMs < timeMs && timeMs <= untilMs).length
      const valueIn = ({ labels, values }: typeof counts): number => {
        const index = labels.findIndex((seriesLabels) => labelValue(seriesLabels, 'client') === client)
        return values[index] ?? noValue
      }

      const count = Math.max(0, valueIn(counts))
      if (count < countInWindow(readable) || count > countInWindow(samples))
        this.#report(
          `${node.name} counts ${count} samples of client ${client} where ${countInWindow(readable)} can be read and ${countInWindow(samples)} were written`,
        )

      const last = valueIn(lastValues)
      const lastReadable = requiredIn(lastValues).at(-1)?.value ?? noValue
      if (last < lastReadable || last >= samples.length)
        this.#report(
          `${node.name} says that sample ${last} of client ${client} is the last, ` +
            `and ${lastReadable} could be read before`,
        )
    }
    return isPartial ? 'partial' : 'complete'
  }
}
