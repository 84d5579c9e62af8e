// Takes one deployment through the cases of a seed, and notes what a user could see, in terms that do not depend on
// timing.
//
//   failing scrapes ─▶ steps up to the reload step ─▶ reload ─▶ steps up to the last ─▶ requests ─▶ fence ─▶ read everything
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../support/processes.ts'
import type { Server } from '../../support/server.ts'
import { Deployment, type Make } from './deployment.ts'
import { Draws, type Settings } from './draws.ts'
import { keyOf, lastStep, printTime, reloadStep, tickMs, times, type Fact } from './facts.ts'
import { exemplarsOf, samplesOf, type Held } from './holdings.ts'
import { drawJob, type Job } from './jobs.ts'
import { drawSequences, sequenceLength, type Sequence } from './requests.ts'
import { fenceSeries, Targets } from './targets.ts'

export type Observed = Readonly<{
  isReference: boolean
  baseMs: number
  cases: ReadonlyMap<string, Job | Sequence>
  facts: Map<string, Fact>
  /** Jobs that the machine has delayed so much that they cannot be judged. */
  delayed: Set<string>
  /**
   * Jobs whose target a hive has moved to another node, for balance or because its key has changed. Its scrape cache
   * starts empty there.
   */
  moved: Set<string>
  log: string
}>

/** Timers may fire a little early. */
const earlyMsMax = 5
/** After this time, Promhive acknowledges a durable write without knowing whether samples were refused. */
const ackWaitMs = 5000

export async function observe(make: Make, settings: Settings, intervalMs: number): Promise<Observed> {
  const deployment = new Deployment(make, settings)
  try {
    await deployment.start()
    return await new Run(deployment, settings, intervalMs).observe()
  } catch (cause) {
    throw new Error(`${String(cause)}\n${deployment.log.slice(-3000)}`, { cause })
  } finally {
    await deployment.close()
  }
}

class Run {
  readonly #draws: Draws
  readonly #intervalMs: number
  readonly #jobs: Job[]
  readonly #sequences: Sequence[]
  readonly #targets: Targets
  readonly #deployment: Deployment
  readonly #facts = new Map<string, Fact>()
  readonly #delayed = new Set<string>()
  readonly #owners = new Map<string, Set<Server>>()
  /** The scrapes of each job, from step 0 on. */
  readonly #scrapes = new Map<string, { timeMs: number; step: number }[]>()
  /** The time in which a scrape that times out can change a fact. */
  readonly #judged = { startMs: 0, endMs: 0 }

  constructor(deployment: Deployment, settings: Settings, intervalMs: number) {
    this.#draws = new Draws(settings, Math.ceil(Date.now() / 1000) * 1000 + 150 * tickMs)
    this.#intervalMs = intervalMs
    this.#jobs = times(settings.jobs, (i) => drawJob(this.#draws, `scrape-${i}`))
    this.#sequences = drawSequences(this.#draws)
    this.#targets = new Targets(this.#jobs)
    this.#deployment = deployment
  }

  async observe(): Promise<Observed> {
    const targets = this.#targets
    const deployment = this.#deployment
    try {
      const address = await targets.listen()
      // The first scrapes of a process are slow
      await this.#reload(address, 0, [])
      await this.#fence()
      await this.#reload(address, 0)
      await targets.serve(-1, 1)
      await sleep(Math.max(0, this.#draws.baseMs - Date.now()))
      this.#judged.startMs = Date.now() - this.#intervalMs
      await targets.serve(-1, 1)
      await this.#noteOwners()
      await targets.serve(reloadStep, 3)
      await this.#noteTargets(reloadStep)
      await this.#reload(address, 1)
      // Prometheus ends the series of the old options a little more than two intervals later
      await targets.serve(reloadStep, 4)
      await targets.serve(lastStep, 3)
      await this.#noteTargets(lastStep)
      this.#judged.endMs = Date.now()
      await this.#reload(address, 1, [])
      for (let step = 0; step < sequenceLength; step++) {
        await Promise.all(this.#sequences.map((sequence) => this.#send(sequence, step)))
        if (!this.#draws.settings.isAgent) await this.#notePushed(step)
      }
      await this.#fence()
      await this.#noteHoldings()
    } finally {
      targets.close()
    }
    const cases = new Map([...this.#jobs, ...this.#sequences].map((one) => [one.name, one]))
    return {
      isReference: deployment.isReference,
      baseMs: this.#draws.baseMs,
      cases,
      facts: this.#facts,
      delayed: this.#delayed,
      moved: new Set(this.#owners.keys().filter((job) => this.#owners.get(job).size > 1)),
      log: deployment.log,
    }
  }

  #reload(address: string, phase: 0 | 1, jobs = this.#jobs): Promise<void> {
    const configs = [...jobs, { name: 'fence', options: [] }].map(({ name, options }) => ({
      job_name: name,
      metrics_path: `/${name}`,
      static_configs: [{ targets: [address], labels: { instance: 'target' } }],
      ...options[phase],
    }))
    return this.#deployment.reload(configs, this.#intervalMs)
  }

  /** Waits until the receiver has everything that was written so far. */
  async #fence(): Promise<void> {
    const query = `count(fence == ${++this.#targets.fence})`
    await until(
      'the receiver has the fence',
      async () => (await this.#deployment.receiver.value(query)) === fenceSeries,
      60_000,
      250,
    )
  }

  /** The values of a repeated step are joined, without repetitions. */
  #note(fact: Fact): void {
    const values = this.#facts.get(keyOf(fact))?.value.split(' → ') ?? []
    if (values.at(-1) !== fact.value)
      this.#facts.set(keyOf(fact), { ...fact, value: [...values, fact.value].join(' → ') })
  }

  async #send({ name: job, requests }: Sequence, step: number): Promise<void> {
    const { nodes, pushgateway } = this.#deployment
    const url = job.startsWith('push') ? `http://${pushgateway}` : nodes[step % nodes.length].url
    const startMs = Date.now()
    const response = await fetch(url + requests[step].path, requests[step])
    await response.arrayBuffer()
    if (Date.now() - startMs >= ackWaitMs) this.#delayed.add(job)
    const fact = { job, view: 'response', at: `#${step}` }
    this.#note({ ...fact, subject: 'status', value: String(response.status) })
    for (const subject of job.startsWith('write2') ? ['samples', 'histograms', 'exemplars'] : [])
      this.#note({
        ...fact,
        subject,
        value: String(response.headers.get(`X-Prometheus-Remote-Write-${subject}-Written`)),
      })
  }

  async #notePushed(step: number): Promise<void> {
    const url = `http://${this.#deployment.pushgateway}/metrics`
    // A deletion is acknowledged before it is done, but a push waits for it
    await (await fetch(`${url}/job/fence`, { method: 'PUT' })).arrayBuffer()
    for (const [, subject, job, value] of (await (await fetch(url)).text()).matchAll(
      /^(push.*job="(push-\d+)".*) (\S+)$/gm,
    ))
      this.#note({
        job,
        view: 'pushed',
        subject,
        at: `#${step}`,
        value: subject.startsWith('push_') ? String(value !== '0') : value,
      })
  }

  /** Never called right after a reload, so a target that a reload moves away and back does not count as moved. */
  async #noteOwners(): Promise<void> {
    for (const node of this.#deployment.nodes) {
      const text = await (await fetch(`${node.url}/metrics`)).text()
      for (const [, job] of text.matchAll(/^prometheus_target_scrape_pool_targets\{scrape_job="(.*)"\} 1$/gm))
        this.#owners.set(job, (this.#owners.get(job) ?? new Set()).add(node))
    }
  }

  async #noteTargets(step: number): Promise<void> {
    await this.#noteOwners()
    const [server] = this.#deployment.nodes
    const at = `#${step}`
    for (const { scrapePool: job, health, lastError } of (await server.api('targets')).activeTargets) {
      // The texts of syntax errors are Promhive's own
      const error = /limit exceeded|HTTP status/.test(lastError) ? lastError : lastError && 'invalid'
      if (job !== 'fence') this.#note({ job, view: 'target', subject: 'health', at, value: `${health} ${error}` })
    }
    for (const { target, metric, ...metadata } of await server.api('targets/metadata'))
      for (const field of ['type', 'help', 'unit'])
        this.#note({ job: target.job, view: 'metadata', subject: `${metric} ${field}`, at, value: metadata[field] })
  }

  async #noteHoldings(): Promise<void> {
    const { nodes, receiver } = this.#deployment
    const servers: Record<string, Server> = {
      ...(!this.#draws.settings.isAgent && { stored: nodes.at(-1) }),
      forwarded: receiver,
    }
    const durations = new Map<string, string>()
    for (const [view, server] of Object.entries(servers)) {
      const samples = await samplesOf(server)
      if (this.#scrapes.size === 0) this.#findScrapes(samples)
      if (nodes.length > 1 && this.#draws.settings.windowMinutes > 0) this.#findRepeatedScrapes(samples, durations)
      for (const series of samples) this.#noteSeries(view, series)
      for (const series of await exemplarsOf(server)) this.#noteSeries(`${view} exemplars`, series)
    }
  }

  /**
   * With an out-of-order window, a slot that a new owner scrapes again late is stored twice, and a query may return
   * either sample.
   */
  #findRepeatedScrapes(samples: readonly Held[], durations: Map<string, string>): void {
    for (const { labels, points } of samples.filter((one) => one.labels.__name__ === 'scrape_duration_seconds'))
      for (const [timeMs, value] of points) {
        const key = `${labels.job} ${timeMs}`
        if ((durations.get(key) ?? value) !== value && this.#owners.get(labels.job)?.size > 1)
          this.#delayed.add(labels.job)
        durations.set(key, value)
      }
  }

  /** The n-th sample of `up` belongs to the n-th request, unless a scrape has timed out. */
  #findScrapes(samples: readonly Held[]): void {
    const byJob = Map.groupBy(samples, ({ labels }) => labels.job)
    for (const [job, served] of this.#targets.served) {
      const pointsOf = (name: string) => byJob.get(job)?.find(({ labels }) => labels.__name__ === name)?.points ?? []
      const ups = pointsOf('up')
      const durations = new Map(pointsOf('scrape_duration_seconds'))
      const first = ups.findIndex(([, value]) => value === '1')
      const hasTimedOut = ([timeMs, value]): boolean =>
        value === '0' && Number(durations.get(timeMs)) * 1000 > 0.9 * this.#intervalMs
      // After a reload, all series end if the successor of a target scrapes late. Promhive keeps its targets
      const isEnded = ([, value]): boolean => value === 'stale' && this.#deployment.isReference
      const judged = ups.filter(([timeMs]) => timeMs >= this.#judged.startMs && timeMs <= this.#judged.endMs)
      if (judged.some(hasTimedOut) || judged.some(isEnded)) this.#delayed.add(job)
      const scrapes = []
      let next = served.findIndex(({ step }) => step === 0)
      for (const [timeMs] of ups.slice(first).filter(([, value]) => value !== 'stale')) {
        // If the reload replaces a target, both may scrape at once, and only one of them is stored
        while (served[next]?.step === reloadStep && served[next].timeMs < timeMs - earlyMsMax) {
          // Either owner of a moving target may have got the step before
          if (served[next++ - 1].step !== reloadStep && this.#deployment.nodes.length > 1) this.#delayed.add(job)
        }
        if (next >= served.length || scrapes.at(-2)?.step === lastStep) break
        // Two nodes of a hive were still scraping it when the next step began
        if (served[next].timeMs < timeMs - earlyMsMax && this.#deployment.nodes.length > 1) this.#delayed.add(job)
        scrapes.push({ timeMs, step: served[next++].step })
      }
      this.#scrapes.set(job, scrapes)
    }
  }

  #noteSeries(view: string, { labels: { __name__: name, job, ...labels }, points }: Held): void {
    const { baseMs } = this.#draws
    const scrapes = this.#scrapes.get(job)
    const subject = name + JSON.stringify(labels)
    for (const [timeMs, held] of /^scrape_\w+_seconds$/.test(name) ? [] : points) {
      let at = printTime(timeMs, baseMs)
      if (scrapes !== undefined && (timeMs >= baseMs || /^(up|scrape_)/.test(name)) && timeMs <= Date.now()) {
        // The zero of a synthesized reset is a millisecond before its scrape
        const scrape = scrapes.findLast((one) => one.timeMs <= timeMs + 1)
        if (scrape === undefined || timeMs > scrapes.at(-1).timeMs) continue
        at = `#${scrape.step}`
      }
      const value = name.endsWith('_created') && held !== 'stale' ? String(Number(held) - baseMs / 1000) : held
      this.#note({ job, view, subject, at, value })
    }
  }
}
