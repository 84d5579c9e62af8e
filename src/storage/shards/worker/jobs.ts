// Runs a storage worker's background jobs, such as snapshots and compactions, in time slices between records and
// requests. A job is a generator. Urgent jobs run first, one after the other; while one waits for the disk, a
// non-urgent job may run.
import { PromhiveError } from '../../../core/base/errors.ts'
import { noteProgress } from '../../../core/base/thread/progress.ts'
import type { Pause, Steps } from '../../../core/base/steps.ts'
import { noteWork } from '../../../core/base/thread/work.ts'
import type { Clock } from '../../../core/ports/clock.ts'

/** A job's steps handle their own errors. */
type Job = {
  readonly name: string
  readonly steps: Steps
  readonly urgent: boolean
  readonly done: () => void
  /** Whether the job waits for a promise that a step has returned. */
  waiting: boolean
}

/** The time between two slices, in which the worker handles records and requests. */
const pauseBetweenSlicesMs = 1

export class WorkerJobs {
  readonly #clock: Clock
  readonly #sliceMs: number
  #jobs: Job[] = []
  #isScheduled = false

  /** @param sliceMs the length of a time slice; 0 runs one step per slice. */
  constructor(clock: Clock, sliceMs: number) {
    this.#clock = clock
    this.#sliceMs = sliceMs
  }

  has(name: string): boolean {
    return this.#jobs.some((job) => job.name === name)
  }

  /** Starts a job, unless one with this name exists. Urgent jobs run before the others. */
  start(name: string, steps: Steps, options: Readonly<{ urgent: boolean; done?: () => void }>): void {
    if (this.has(name)) return
    const { urgent, done = () => {} } = options
    this.#jobs.push({ name, steps, urgent, done, waiting: false })
    this.#schedule()
  }

  /** Runs a job, and resolves with its result. Rejects with its error, or with `cancellationError` if cancelled. */
  promised<T>(name: string, cancellationError: Error, steps: Steps<T>, { urgent = true } = {}): Promise<T> {
    if (this.has(name))
      return Promise.reject(new PromhiveError('UNAVAILABLE', `cannot start the job "${name}": it is already running`))

    const done = Promise.withResolvers<T>()
    let outcome: { result: T } | { failure: unknown } = { failure: cancellationError }
    const guarded = function* (): Steps {
      try {
        outcome = { result: yield* steps }
      } catch (thrown) {
        outcome = { failure: thrown }
      }
    }
    const settle = (): void => {
      if ('result' in outcome) done.resolve(outcome.result)
      else done.reject(outcome.failure instanceof Error ? outcome.failure : cancellationError)
    }

    this.start(name, guarded(), { urgent, done: settle })
    return done.promise
  }

  /** Runs a job to its end now, without waiting for anything. */
  finish(name: string): void {
    const job = this.#find(name)
    if (job === undefined) return
    while (this.#jobs.includes(job)) {
      // Shows that the thread is working, and does not hang
      noteProgress()
      if (job.steps.next().done === true) this.#end(job)
    }
  }

  /** Like `finish`, but stops after this time. A job that waits for the disk is left alone. */
  advance(name: string, forMs: number): void {
    const job = this.#find(name)
    if (job === undefined) return
    const untilMs = this.#clock.monotonicMs() + forMs
    while (this.#jobs.includes(job) && !job.waiting && this.#clock.monotonicMs() < untilMs)
      if (job.steps.next().done === true) this.#end(job)
  }

  /** Cancels all jobs, and removes incomplete results. */
  stop(): void {
    const jobs = this.#jobs
    this.#jobs = []
    for (const job of jobs) {
      job.steps.return()
      job.done()
    }
  }

  /** Cancels one job. */
  cancel(name: string): void {
    const job = this.#find(name)
    if (job === undefined) return
    this.#jobs = this.#jobs.filter((other) => other !== job)
    job.steps.return()
    job.done()
  }

  /** The first urgent job or, while that waits, the first non-urgent one. So at most one of each is in progress. */
  #next(): Job | undefined {
    const urgent = this.#jobs.find((job) => job.urgent)
    if (urgent !== undefined && !urgent.waiting) return urgent
    const nonUrgent = this.#jobs.find((job) => !job.urgent)
    if (nonUrgent !== undefined && !nonUrgent.waiting) return nonUrgent
    return undefined
  }

  #schedule(): void {
    if (this.#isScheduled || this.#next() === undefined) return
    this.#isScheduled = true
    this.#clock.after(pauseBetweenSlicesMs, () => {
      this.#isScheduled = false
      this.#runSlice()
      this.#schedule()
    })
  }

  #runSlice(): void {
    const untilMs = this.#clock.monotonicMs() + this.#sliceMs
    for (let job = this.#next(); job !== undefined; job = this.#next()) {
      noteWork('job', job.name)
      this.#handleStep(job, job.steps.next())
      if (this.#clock.monotonicMs() >= untilMs) return
    }
  }

  /**
   * A step may yield a pause: a function that starts something to wait for, such as a sync. The job then waits, and is
   * told in its next step that the pause was awaited.
   */
  #handleStep(job: Job, { done, value: pause }: IteratorResult<Pause, void>): void {
    if (done === true) return this.#end(job)
    if (pause === undefined) return
    job.waiting = true
    const wasPauseAwaited = true
    pause().then(
      () => this.#resume(job, () => job.steps.next(wasPauseAwaited)),
      (thrown: unknown) => this.#resume(job, () => job.steps.throw(thrown)),
    )
  }

  /** A job that was finished or cancelled in the meantime is no longer in the list. */
  #resume(job: Job, runNextStep: () => IteratorResult<Pause, void>): void {
    if (!job.waiting || !this.#jobs.includes(job)) return
    job.waiting = false
    this.#handleStep(job, runNextStep())
    this.#schedule()
  }

  #find(name: string): Job | undefined {
    return this.#jobs.find((job) => job.name === name)
  }

  #end(job: Job): void {
    this.#jobs = this.#jobs.filter((other) => other !== job)
    job.done()
  }
}
