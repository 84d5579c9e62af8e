// One run of the twin test. Prometheus and each shape of Promhive get the same samples; only Promhive goes through the
// events.
//
//   history   remote write ─▶ event ─▶ questions, for each event        live   reload, then: event ─▶ new generation of the targets ─▶ questions
//
// A dashboard is refreshed between the last writes before each event, and after the event, so that it reuses steps.
import { setTimeout as sleep } from 'node:timers/promises'
import { warmUpMsMax } from '../../src/alerting/rules/warm-up.ts'
import { seededRng, type Rng } from '../../src/core/base/rng.ts'
import { until } from '../support/processes.ts'
import { numbersDifference } from '../support/query-responses.ts'
import type { Server } from '../support/server.ts'
import { History, hour, minute, stepMs, type Size } from './history.ts'
import {
  dashboardQuestions,
  isKnownWrong,
  liveQuestions,
  matching,
  Questions,
  statusQuestion,
  type Past,
  type Question,
} from './questions.ts'
import { isVersion3, startReference } from './reference.ts'
import { post, shapes, type Event, type Programs, type Resources, type Shape } from './shapes.ts'
import { rules, targetCount, Targets } from './targets.ts'

export type Plan = Readonly<{
  seed: number
  size: Size
  shapes: readonly (keyof typeof shapes)[]
  programs: Programs
  resources: Resources
  /** Number of random questions of each kind after each event. */
  drawn: number
  /** Whether the history includes a restore from a snapshot, a second deletion and restart, and a retention by size. */
  isThorough: boolean
  /** Events while targets are scraped. */
  liveEvents: readonly Event[]
}>
export type Outcome = {
  judged: number
  notJudged: number
  samples: number
  /** The shapes in which every node had dense blocks while all samples were queried. */
  queriedDense: Set<string>
  /** By shape: how many refreshes of the dashboard have reused steps. */
  reusing: Map<string, number>
  failures: Map<string, string[]>
  logs: Map<string, string>
}

/**
 * The part of the history that is written before each round of events but the last. Blocks are not merged before its
 * second half.
 */
const writtenShares = [0.35, 0.6, 0.73, 0.86]
/** The second request keeps the steps of a small query, and the third reuses them. */
const refreshesBeforeEvent = 3
/** Scrapes, rules and the hand-over of both in a hive take some seconds. */
const liveWaitMs = 60_000

const filesOf = (more = '', tsdb = '') => ({
  'rules.yml': rules,
  'prometheus.yml': `global: {scrape_interval: 2s, evaluation_interval: 2s, external_labels: {cluster: twin}}
storage: {tsdb: {out_of_order_time_window: 2h${tsdb}}}
${more}`,
})

function shuffled<T>(rng: Rng, list: readonly T[]): T[] {
  const left = [...list]
  return list.map(() => left.splice(rng.below(left.length), 1)[0])
}

export async function runTwin(plan: Plan): Promise<Outcome> {
  const twin = new Twin(
    plan,
    await startReference(filesOf()),
    await Targets.start(Math.min(plan.size.series / 8, 6000)),
  )
  try {
    await twin.run()
  } finally {
    await twin.close()
  }
  return twin.outcome
}

class Twin {
  readonly outcome: Outcome = {
    judged: 0,
    notJudged: 0,
    samples: 0,
    queriedDense: new Set(),
    reusing: new Map(),
    failures: new Map(),
    logs: new Map(),
  }
  readonly #plan: Plan
  readonly #rng: Rng
  readonly #reference: Awaited<ReturnType<typeof startReference>>
  readonly #targets: Targets
  readonly #past: Past
  readonly #all: Shape[]
  /** Shapes whose events have all succeeded. */
  #running: Shape[]
  #event = 'start'

  constructor(plan: Plan, reference, targets: Targets) {
    this.#plan = plan
    this.#rng = seededRng(plan.seed)
    this.#reference = reference
    this.#targets = targets
    // Blocks are merged in aligned ranges of six hours, so the same seed gives the same blocks at any time of day
    const endMs = Math.floor((Date.now() - 15 * minute) / (6 * hour)) * 6 * hour
    this.#past = {
      history: new History(this.#rng.fork(), plan.size, endMs, isVersion3),
      deleted: new Set(),
      exemplarsFromMs: 0,
    }
    const rngs = Object.fromEntries(Object.keys(shapes).map((name) => [name, this.#rng.fork()]))
    this.#running = this.#all = plan.shapes.map(
      (name) => new shapes[name](rngs[name], plan.programs, filesOf(), plan.resources),
    )
    for (const name of plan.shapes) this.outcome.failures.set(name, [])
  }

  async run(): Promise<void> {
    const rng = this.#rng
    const { history } = this.#past
    await this.#each((shape) => shape.open())
    // Until the first block is cut, both heads have the same series
    await this.#write(history.startMs + 2.5 * hour)
    const isEarly = rng.chance(0.5)
    if (!isEarly) await this.#write(history.startMs + 6 * hour)
    await this.#apply(['upgrade'])
    await this.#ask([...this.#historyQuestions(), ...(isEarly ? [statusQuestion()] : [])])
    const [early, late] = this.#plan.isThorough ? shuffled(rng, ['restart', 'kill']) : ['kill']
    const others = this.#plan.isThorough
      ? [['compaction', 'join', 'upload'], ...shuffled(rng, [['restore'], ['deletion']]), ['drain', 'upload', late]]
      : [['compaction', 'join', 'upload', 'drain']]
    const conversion = this.#plan.resources.drawsDense ? ['conversion'] : []
    const rounds = [['deletion', 'reshard', early, ...conversion], ...others]
    for (const [i, events] of rounds.entries()) {
      await this.#write(
        history.startMs + (history.endMs - history.startMs) * (i === rounds.length - 1 ? 1 : writtenShares[i]),
      )
      await this.#apply(events)
      // The live part ends with these questions too
      if (this.#plan.isThorough || i < rounds.length - 1) await this.#askHistory()
    }
    await this.#runLive()
    if (this.#plan.isThorough) await this.#runRetention()
    this.outcome.samples = history.samples
  }

  async #runLive(): Promise<void> {
    this.#event = 'reload'
    // The series of the history now leave the head, and their exemplars with them
    this.#past.exemplarsFromMs = this.#past.history.endMs
    const files = filesOf(this.#targets.config)
    this.#reference.write(files)
    await post(this.#reference.server, '/-/reload')
    await this.#each((shape) => shape.reload(files))
    await this.#askLive()
    for (const event of this.#plan.liveEvents) {
      await this.#apply([event])
      // A server marks series as stale only if it has seen them since its start
      await this.#each((shape) => untilScraped(shape.server, this.#targets.generation))
      await this.#ask(liveQuestions, liveWaitMs)
      this.#targets.generation++
      // After a downtime, the alerts of the old generation end only after the warm-up. A kill may hit all nodes
      await this.#askLive(event === 'restore' || event === 'kill' ? warmUpMsMax : 0)
    }
    await this.#askHistory()
  }

  /** Comes last, because Prometheus keeps everything. */
  async #runRetention(): Promise<void> {
    this.#event = 'retention by size'
    await this.#each(async (shape) => {
      await shape.reload(filesOf())
      const keptFromMs = await shape.retainBySize((bytes) => filesOf('', `, retention: {time: 1y, size: ${bytes}B}`))
      await shape.restart()
      for (const question of new Questions(this.#rng, this.#past).everySampleFrom(keptFromMs)) {
        const problem = await problemOf(question, await question.request(this.#reference.server), shape.server)
        this.outcome.judged++
        if (problem !== null) this.#fail(shape, `${question.text}: ${problem}`)
      }
    })
  }

  async #askHistory(): Promise<void> {
    const dense = this.#running.filter((shape) => shape.denseBlocks > 0)
    await this.#ask(this.#historyQuestions())
    for (const { name } of dense) this.outcome.queriedDense.add(name)
  }

  /** @param alertsDelayMs how much later than all other series the alerts may change. */
  async #askLive(alertsDelayMs = 0): Promise<void> {
    await untilScraped(this.#reference.server, this.#targets.generation)
    const { alerts, others } = Object.groupBy(liveQuestions, ({ text }) => (text === 'ALERTS' ? 'alerts' : 'others'))
    await this.#ask(others, liveWaitMs)
    await this.#ask(alerts, liveWaitMs + alertsDelayMs)
  }

  async close(): Promise<void> {
    for (const shape of this.#all) {
      await shape.close()
      this.outcome.logs.set(shape.name, shape.log)
      for (const line of shape.log.match(/^.*BUG:.*$/gm) ?? []) this.#fail(shape, line)
    }
    await this.#reference.stop()
    await this.#targets.exporter.stop()
  }

  #historyQuestions(): Question[] {
    return new Questions(this.#rng.fork(), this.#past).all(this.#plan.drawn)
  }

  #fail(shape: Shape, problem: string): void {
    this.outcome.failures.get(shape.name).push(`after ${this.#event}: ${problem}`)
  }

  /** A shape for which `work` throws takes no further part. */
  async #each(work: (shape: Shape) => Promise<unknown>): Promise<void> {
    const tried = async (shape: Shape): Promise<void> => {
      try {
        await work(shape)
      } catch (thrown) {
        this.#fail(shape, thrown.stack)
        this.#running = this.#running.filter((other) => other !== shape)
      }
    }
    await Promise.all(this.#running.map(tried))
  }

  async #write(untilMs: number): Promise<void> {
    const { history } = this.#past
    while (history.sentUntilMs + stepMs / 2 <= untilMs) {
      for (const body of history.nextStep())
        await Promise.all([
          write(this.#reference.server, body),
          this.#each((shape) => write(shape.server, body, !shape.isUpgraded)),
        ])
      if (untilMs - history.sentUntilMs < (refreshesBeforeEvent - 0.5) * stepMs) await this.#refreshDashboard()
    }
  }

  async #refreshDashboard(): Promise<void> {
    const questions = dashboardQuestions(this.#past.history.sentUntilMs)
    const wanted = await Promise.all(questions.map(({ request }) => request(this.#reference.server)))
    const { reusing } = this.outcome
    await this.#each(async (shape) => {
      const server = shape.dashboardServer
      const reusedSteps = async (): Promise<number> =>
        (await server.metric('promhive_query_reuse_steps_total{result="reused"}')) ?? 0
      const before = await reusedSteps()
      for (const [i, question] of questions.entries()) {
        const problem = await problemOf(question, wanted[i], server)
        if (problem !== null) this.#fail(shape, `refresh of ${question.text}: ${problem}`)
      }
      if ((await reusedSteps()) > before) reusing.set(shape.name, (reusing.get(shape.name) ?? 0) + 1)
    })
    this.outcome.judged += questions.length
  }

  async #apply(events: readonly string[]): Promise<void> {
    const { history } = this.#past
    this.#event = `${events.join(', ')} at hour ${(history.sentUntilMs - history.startMs) / hour}`
    if (events.includes('restore')) this.#past.exemplarsFromMs = history.sentUntilMs
    for (const event of events) {
      if (event === 'deletion') await this.#delete()
      else await this.#each((shape) => shape[event](history.sentUntilMs))
      // The second refresh reuses the steps of the first, and keeps them for the next event
      await this.#refreshDashboard()
      await this.#refreshDashboard()
    }
  }

  async #delete(): Promise<void> {
    const rng = this.#rng
    const { history, deleted } = this.#past
    const chosen = [
      `job="service-${rng.below(6)}"`,
      `zone="zone-${rng.below(3)}"`,
      '__name__="http_requests_total"',
      'instance="b"',
    ][rng.below(4)]
    // Prometheus does not delete samples that arrived out of order, and version 2 fails on deleted native histograms
    const selector = `{${chosen},__name__!~"queue_length${isVersion3 ? '' : '|.*latency|sizes'}"}`
    const spanMs = history.sentUntilMs - history.startMs
    const [endMs, startMs] = [0.3 * rng.next(), 0.3 + 0.7 * rng.next()].map(
      (part) => history.sentUntilMs - Math.ceil(part * spanMs),
    )
    for (const series of matching(history.series, selector)) if (series.isSent) deleted.add(series)
    const form = { 'match[]': selector, start: String(startMs / 1000), end: String(endMs / 1000) }
    const remove = (server: Server) => post(server, '/api/v1/admin/tsdb/delete_series', form)
    await Promise.all([remove(this.#reference.server), this.#each((shape) => remove(shape.server))])
  }

  /** @param waitMs how long a response may differ, for samples that each server makes in its own time. */
  async #ask(questions: readonly Question[], waitMs = 0): Promise<void> {
    const deadline = performance.now() + waitMs
    for (const question of questions) {
      const wanted = await question.request(this.#reference.server).catch(() => null)
      const isJudged = wanted !== null && !isKnownWrong(question, wanted)
      this.outcome[isJudged ? 'judged' : 'notJudged']++
      if (!isJudged) continue
      await this.#each(async (shape) => {
        if (question.localFromMs < shape.localFromMs) return
        let problem = await problemOf(question, wanted, shape.server)
        while (problem !== null && performance.now() < deadline) {
          await sleep(300)
          problem = await problemOf(question, wanted, shape.server)
        }
        if (problem !== null) this.#fail(shape, `${question.text}: ${problem}`)
      })
    }
  }
}

async function problemOf(
  { request, optional }: Question,
  wanted: Map<string, string[]>,
  server: Server,
): Promise<string | null> {
  const required = (numbers: Map<string, string[]>) =>
    optional === undefined ? numbers : new Map([...numbers].filter(([key]) => !optional.has(key)))
  try {
    return numbersDifference(required(wanted), required(await request(server)))
  } catch (thrown) {
    return `failed: ${thrown.message}`
  }
}

/**
 * Sends a request again after a 503, as a sender does.
 * @param isOldRelease 80019cb rejects some repeated samples as duplicates.
 */
async function write({ url }: Server, body: Uint8Array, isOldRelease = false): Promise<void> {
  const headers = {
    'Content-Type': 'application/x-protobuf',
    'Content-Encoding': 'snappy',
    'X-Prometheus-Remote-Write-Version': '0.1.0',
  }
  for (let attempt = 1; ; attempt++) {
    const response = await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body })
    const text = await response.text()
    if (response.ok || (isOldRelease && attempt > 1 && text.startsWith('duplicate sample'))) return
    if (response.status !== 503 || attempt === 60) throw new Error(`remote write: ${response.status} ${text}`)
    await sleep(500)
  }
}

/** Waits until the server has scraped this generation from all targets, and has then evaluated all rules. */
async function untilScraped(server: Server, generation: number): Promise<void> {
  const after = (selector: string, seconds: number): string => `count(timestamp(${selector}) > ${seconds})`
  const scraped = `${after('generation', Date.now() / 1000)} and count(generation == ${generation}) == ${targetCount}`
  await until('all targets are scraped', async () => (await server.value(scraped)) === targetCount, liveWaitMs, 200)
  const evaluated = ['job:wait_seconds:p90', 'ALERTS'].map((name) => after(name, Date.now() / 1000)).join(' and ')
  await until('all rules are evaluated', async () => (await server.value(evaluated)) > 0, liveWaitMs, 200)
}
