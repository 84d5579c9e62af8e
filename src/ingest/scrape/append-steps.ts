// Appends large batches in parts, because dividing a batch between the shards and packing it takes time on the main
// thread.
import type { Steps } from '../../core/base/steps.ts'
import { Transaction, type AppendResult, type Appender, type SampleBatch } from '../../core/model/appender.ts'

/** Samples that are appended in one step, which takes one or two milliseconds. */
const partLength = 1 << 15

/**
 * Appends the batch, and adds a promise for each part to `appends`. A batch with native histograms is not divided,
 * because their order among the floats matters.
 */
export function* appendSteps(appender: Appender, whole: SampleBatch, appends: Promise<AppendResult>[]): Steps {
  if (whole.length <= partLength || whole.histograms !== undefined) {
    appends.push(appender.append(whole))
    return
  }
  const { handles, values, times, startTimes = null, exemplars, length, ...common } = whole
  // The parts become visible to queries together, once `leave` has been called and all have been appended.
  const transaction = new Transaction()
  try {
    for (let from = 0; from < length; from += partLength) {
      const to = Math.min(from + partLength, length)
      appends.push(
        appender.append({
          ...common,
          length: to - from,
          handles: handles.subarray(from, to),
          values: values.subarray(from, to),
          times: times === null ? null : times.subarray(from, to),
          transaction,
          startTimes: startTimes === null ? null : startTimes.subarray(from, to),
          ...(to === length && exemplars !== undefined && { exemplars }),
        }),
      )
      // The caller handles a failure only after the last step, if at all
      appends.at(-1)!.catch(() => {})
      if (to < length) yield
    }
  } finally {
    // Also if the target is removed between two steps
    transaction.leave()
  }
}

/** Adds up the results of all parts. */
export function sumResults(results: readonly AppendResult[]): AppendResult {
  const sum = { ...results[0]! }
  for (const result of results.slice(1)) {
    sum.appended += result.appended
    sum.outOfOrder += result.outOfOrder
    sum.duplicate += result.duplicate
    sum.outOfBounds += result.outOfBounds
    sum.tooOld += result.tooOld
    sum.overLimit += result.overLimit
    sum.firstOverLimit ??= result.firstOverLimit
    sum.histogramsRefused += result.histogramsRefused
    sum.exemplarsOutOfOrder += result.exemplarsOutOfOrder
    sum.pending ||= result.pending
    sum.firstError ||= result.firstError
  }
  return sum
}
