import { noteProgress } from './thread/progress.ts'

/** Asynchronous work that a step may yield, so that it is done outside of this thread before the next step. */
export type Pause = (() => Promise<void>) | undefined

/**
 * Work that is divided into steps, so that other work of the thread can run in between.
 * If a step yields a `Pause`, the caller may run and await it, and then pass `true` to the next step. If the caller
 * does not, the next step does the pause's work synchronously. `return()` cancels the work; its `finally` cleans up.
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

/** Runs the steps as long as `shouldContinue` returns true after each pause. Returns null if they were cancelled. */
export function* stepsWhile<T>(steps: Steps<T>, shouldContinue: () => boolean): Steps<Readonly<{ value: T }> | null> {
  let hasEnded = false
  try {
    let result = steps.next()
    while (result.done !== true) {
      let wasPauseAwaited: boolean | undefined
      try {
        wasPauseAwaited = yield result.value
      } catch (thrown) {
        result = steps.throw(thrown)
        continue
      }
      if (!shouldContinue()) return null
      result = steps.next(wasPauseAwaited)
    }
    hasEnded = true
    return { value: result.value }
  } finally {
    // After an exception the generator has already ended, and this has no effect
    if (!hasEnded) steps.return(undefined as T)
  }
}

/** Sorts in place like `list.sort(compare)`, with a few thousand comparisons in each step. */
export function* sortSteps<T>(list: T[], compare: (a: T, b: T) => number): Steps {
  // A merge sort, which starts with short runs that the built-in function sorts
  for (let from = 0; from < list.length; from += runLength) {
    const run = list.slice(from, from + runLength).sort(compare)
    for (let i = 0; i < run.length; i++) list[from + i] = run[i]!
    yield
  }

  // Each pass merges pairs of neighbouring runs from `source` into `target`
  let source = list
  let target = new Array<T>(list.length)
  for (let width = runLength; width < list.length; width *= 2) {
    for (let from = 0; from < list.length; from += width * 2) {
      const middle = Math.min(from + width, list.length)
      const end = Math.min(from + width * 2, list.length)
      let left = from
      let right = middle
      for (let i = from; i < end; i++) {
        const takesLeft = left < middle && (right >= end || compare(source[left]!, source[right]!) <= 0)
        if (takesLeft) target[i] = source[left++]!
        else target[i] = source[right++]!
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
