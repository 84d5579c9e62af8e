import { noteProgress } from './thread/progress.ts'

/** Asynchronous work that a step may yield, so that it is done outside of this thread before the next step. */
export type Pause = (() => Promise<void>) | undefined

/**
 * Work that is divided into steps, so that other work of the thread can run in between.
 * If a step asks for a pause, the caller may await it and pass `true` to the next step.
 * Otherwise the next step does the work itself. `return()` cancels the work; its `finally` cleans up.
 */
export type Steps<T = void> = Generator<Pause, T, boolean | undefined>

/** Runs all steps without pauses. */
export function finishSteps<T>(steps: Steps<T>): T {
  for (;;) {
    const { done, value } = steps.next()
    if (done === true) return value
    // Tells the watch for stuck threads that this one is only busy
    noteProgress()
  }
}

/** Runs the steps as long as `holds` returns true after each pause. Returns null if they were cancelled. */
export function* stepsWhile<T>(steps: Steps<T>, holds: () => boolean): Steps<Readonly<{ value: T }> | null> {
  let ended = false
  try {
    let result = steps.next()
    while (result.done !== true) {
      let waited: boolean | undefined
      try {
        waited = yield result.value
      } catch (thrown) {
        result = steps.throw(thrown)
        continue
      }
      if (!holds()) return null
      result = steps.next(waited)
    }
    ended = true
    return { value: result.value }
  } finally {
    // After an exception the generator has already ended, and this has no effect
    if (!ended) steps.return(undefined as T)
  }
}

/** Sorts in place like `list.sort(compare)`, with a few thousand comparisons in each step. */
export function* sortSteps<T>(list: T[], compare: (a: T, b: T) => number): Steps {
  for (let from = 0; from < list.length; from += runLength) {
    const run = list.slice(from, from + runLength).sort(compare)
    for (let i = 0; i < run.length; i++) list[from + i] = run[i]!
    yield
  }
  let source = list
  let target = new Array<T>(list.length)
  for (let width = runLength; width < list.length; width *= 2) {
    for (let from = 0; from < list.length; from += width * 2) {
      const middle = Math.min(from + width, list.length)
      const end = Math.min(from + width * 2, list.length)
      let a = from
      let b = middle
      for (let i = from; i < end; i++) {
        if (a < middle && (b >= end || compare(source[a]!, source[b]!) <= 0)) target[i] = source[a++]!
        else target[i] = source[b++]!
        if ((i & (stepLength - 1)) === 0) yield
      }
    }
    ;[source, target] = [target, source]
  }
  if (source !== list) for (let i = 0; i < list.length; i++) list[i] = source[i]!
}

/** The number of items that `sortSteps` sorts in one step, before it merges these runs. */
const runLength = 1024
/** The number of items that it merges in one step. Must be a power of two. */
const stepLength = 4096
