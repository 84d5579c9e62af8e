// Runs each test many times in one process, once with each of its mutants. A new process for each mutant would take a
// hundred times longer.
//
//   control, control, mutant, mutant (fails), control, mutant, ...
//
// A failure counts only if the test passes again without the mutant. Results go to a journal, which survives a crash of
// this process.
import { appendFileSync, readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { setImmediate } from 'node:timers/promises'
import { TestRunner } from 'vitest'
import { Switches } from './switches.ts'

export type Job = Readonly<{
  /** Rewritten files, by URL. */
  sources: Record<string, string>
  mutants: number
  journal: string
  /** The mutants to try with each test. Null: run every test once, and record the mutants that it reaches. */
  plan: Record<string, { wallMs: number; mutants: number[] }> | null
}>
export type JournalEntry =
  | Readonly<{ kind: 'reached'; test: string; file: string; ms: number; wallMs: number; mutants: number[] }>
  | Readonly<{ kind: 'started' | 'survived' | 'caught'; test: string; mutant: number; limitMs: number }>
  | Readonly<{ kind: 'unusable'; test: string; name: string }>

const job: Job = JSON.parse(readFileSync(process.env['MUTATION_JOB'], 'utf8'))
const switches = (globalThis.$m = new Switches(job.mutants))
const caught = new Set<number>()
// Tests may replace these
const { setTimeout, clearTimeout } = globalThis
const write = (entry: JournalEntry) => appendFileSync(job.journal, `${JSON.stringify(entry)}\n`)

registerHooks({
  load: (url, context, next) =>
    url in job.sources ? { ...next(url, context), source: job.sources[url] } : next(url, context),
})

/** The time that this thread has computed or waited. Unlike wall time, it hardly depends on the load of the machine. */
function costMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000 + performance.eventLoopUtilization().idle
}

let hasFailed = false
for (const event of ['unhandledRejection', 'uncaughtException']) process.on(event, () => (hasFailed = true))

type Attempt = Readonly<{ mutant: number | null; limitMs: number }>

/** Yields the attempts of one test, and gets whether each has passed. */
function* attemptsOf(test): Generator<Attempt, void, boolean> {
  const planned = job.plan?.[test.id]
  const control = { mutant: null, limitMs: 60_000 }
  const unusable = () => write({ kind: 'unusable', test: test.id, name: `${test.file.name} > ${test.name}` })
  if (planned === undefined) {
    switches.reached.fill(0)
    const startMs = performance.now()
    const costBeforeMs = costMs()
    if (!(yield control)) return unusable()
    const mutants = [...switches.reached.keys()].filter((id) => switches.reached[id] === 1)
    return write({
      kind: 'reached',
      test: test.id,
      file: test.file.name,
      ms: costMs() - costBeforeMs,
      wallMs: performance.now() - startMs,
      mutants,
    })
  }
  const limitMs = 1_000 + 5 * planned.wallMs
  // Some tests cannot be repeated, or need the tests before them
  if (!(yield control) || !(yield control)) return unusable()
  for (const mutant of planned.mutants.filter((id) => !caught.has(id))) {
    write({ kind: 'started', test: test.id, mutant, limitMs })
    const hasPassed = yield { mutant, limitMs }
    // The mutant has damaged this process. Like any other crash, this counts as caught, and a new process continues.
    if (!hasPassed && !(yield control)) process.kill(process.pid, 'SIGKILL')
    if (!hasPassed) caught.add(mutant)
    write({ kind: hasPassed ? 'survived' : 'caught', test: test.id, mutant, limitMs })
  }
}

export default class MutationRunner extends TestRunner {
  #attempts: Generator<Attempt, void, boolean>
  #attempt: Attempt | void

  override async onBeforeRunTask(test) {
    const mutants = job.plan?.[test.id]?.mutants.filter((id) => !caught.has(id)) ?? []
    if (job.plan !== null && mutants.length === 0) test.mode = 'skip'
    // Vitest's repetitions run the test's hooks too. Those that are not needed do nothing else.
    test.repeats = job.plan === null ? 0 : 1 + 2 * mutants.length
    this.#attempts = attemptsOf(test)
    if (test.mode === 'run') this.#attempt = this.#attempts.next().value
    await super.onBeforeRunTask(test)
  }

  override onBeforeTryTask(test, options) {
    hasFailed = false
    switches.active = this.#attempt?.mutant ?? null
    switches.deadlineMs = performance.now() + (this.#attempt?.limitMs ?? Infinity)
    super.onBeforeTryTask(test, options)
  }

  async runTask(test) {
    if (this.#attempt === undefined) return
    const timeout = Promise.withResolvers()
    const timer = setTimeout(timeout.reject, this.#attempt.limitMs)
    // Vitest would spend more time on describing the failure than the test has taken
    await Promise.race([TestRunner.getTestFn(test)(), timeout.promise]).catch(() => (hasFailed = true))
    clearTimeout(timer)
  }

  override async onAfterRetryTask(test, options) {
    await super.onAfterRetryTask(test, options)
    // Unhandled rejections are reported in the next turn of the event loop
    await setImmediate()
    switches.active = null
    switches.deadlineMs = Infinity
    if (this.#attempt !== undefined)
      this.#attempt = this.#attempts.next(!hasFailed && test.result.state === 'pass').value
    Object.assign(test.result, { state: 'pass', errors: undefined, attempts: [] })
  }
}
