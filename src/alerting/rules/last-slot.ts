// Finds the last evaluation for which a group's recording rules have written their samples, so that a node that takes
// over the group repeats only the later ones.
import { PromhiveError } from '../../core/base/errors.ts'
import { isStaleAt } from '../../core/model/staleness.ts'
import { writtenMatchers } from './left-series.ts'
import type { SelectLastFunction } from './querying.ts'
import type { Rule } from './rule-state.ts'

/**
 * The time up to which recording rules have written all their series, on any node; null if there are none since
 * `sinceMs`. Rejects as the selection does, and with UNAVAILABLE if nothing is found but series may be missing.
 */
export async function lastWrittenMs(
  rules: readonly Rule[],
  range: Readonly<{ sinceMs: number; untilMs: number }>,
  select: SelectLastFunction,
  signal: AbortSignal,
): Promise<number | null> {
  let oldestMs = Infinity
  for (const rule of rules.filter(({ alerting }) => alerting === null)) {
    const { times, values, lacks } = await select(
      writtenMatchers(rule, rule.options.name),
      range.sinceMs,
      range.untilMs,
      signal,
    )
    // `lacks` says which samples could not be read
    if (times.length === 0 && lacks !== undefined) throw new PromhiveError('UNAVAILABLE', lacks.join('; '))

    // A staleness marker is a special NaN, which only its bits tell from others
    const bits = new Uint32Array(values.buffer, values.byteOffset, values.length * 2)
    // The result is the oldest of the last samples, because all series have been written up to it
    times.forEach((timeMs, i) => {
      if (!isStaleAt(bits, i)) oldestMs = Math.min(oldestMs, timeMs)
    })
  }
  return oldestMs === Infinity ? null : oldestMs
}
