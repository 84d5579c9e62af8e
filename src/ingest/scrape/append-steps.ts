// Appends large batches in parts, because dividing a batch between the shards and packing it takes time on the main
// thread.
import type { Steps } from '../../core/base/steps.ts'
import { Transaction, type AppendResult, type Appender, type SampleBatch } from '../../core/model/appender.ts'

/** Samples that are appended in one step, which takes one or two milliseconds. */
const partLength = 1 << 15

/**
 * Appends the batch, and adds a promise for each part to `appends`. A batch with native histograms is not divided,
 * because their order among the floats matters. The generator yields between two parts, so that other work can run.
 */
export function* appendSteps(appender: Appender, batch: SampleBatch, appends: Promise<AppendResult>[]): Steps {
  if (batch.length <= partLength || batch.histograms !== undefined) {
    appends.push(appender.append(batch))
    return
  }
  const { handles, values, times, startTimes = null, exemplars, length, ...sharedFields } = batch
  // The parts become visible to queries together, once `leave` has been called and all have been appended.
  const transaction = new Transaction()
  try {
    for (let from = 0; from < length; from += partLength) {
      const to = Math.min(from + partLength, length)
      const isLastPart = to === length
      const appending = appender.append({
        ...sharedFields,
        length: to - from,
        handles: handles.subarray(from, to),
        values: values.subarray(from, to),
        times: times === null ? null : times.subarray(from, to),
        transaction,
        startTimes: startTimes === null ? null : startTimes.subarray(from, to),
        ...(isLastPart && exemplars !== undefined && { exemplars }),
      })
      appends.push(appending)
      // Prevents an unhandled rejection: the caller handles a failure only after the last step, if at all.
      appending.catch(() => {})
      if (!isLastPart) yield
    }
  } finally {
    // This also runs if the generator is ended between two steps, because the target was removed.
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
    sum.firstError ??= result.firstError
  }
  return sum
}
