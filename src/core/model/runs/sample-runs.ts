// A series as runs: consecutive samples that have the same value, and the same distance in whole seconds. The results
// of a check take a few runs for months of samples, and still show each change and each gap.
//
//   samples   1 1 1 1 1 1 0 0 0 1 1         1 1 1 1
//   runs      ├─────────┤ ├───┤ ├─┤         ├─────┤
//
// Only the times of the samples inside a run are lost, and these by no more than their jitter.
import type { Runs, SampleColumns, SeriesSet } from '../samples.ts'

export type { Runs }

export const wholeSeconds = (ms: number): number => Math.round(ms / 1000)

export class RunsBuilder {
  readonly #firstTimes: number[] = []
  readonly #lastTimes: number[] = []
  readonly #counts: number[] = []
  readonly #values: number[] = []

  /** Adds a run that is later than all others, and joins it to the last one if it continues that. */
  add(firstMs: number, lastMs: number, count: number, value: number): void {
    const last = this.#counts.length - 1
    if (last >= 0 && this.#values[last] === value) {
      const seconds = wholeSeconds(firstMs - this.#lastTimes[last]!)
      const continuesLast = hasDistance(this.#firstTimes[last]!, this.#lastTimes[last]!, this.#counts[last]!, seconds)
      if (continuesLast && hasDistance(firstMs, lastMs, count, seconds)) {
        this.#lastTimes[last] = lastMs
        this.#counts[last]! += count
        return
      }
    }
    this.#firstTimes.push(firstMs)
    this.#lastTimes.push(lastMs)
    this.#counts.push(count)
    this.#values.push(value)
  }

  addRuns({ firstTimes, lastTimes, counts, values }: Runs): void {
    for (let i = 0; i < counts.length; i++) this.add(firstTimes[i]!, lastTimes[i]!, counts[i]!, values[i]!)
  }

  addSamples({ times, values, length }: Pick<SampleColumns, 'times' | 'values' | 'length'>): void {
    for (let first = 0; first < length;) {
      const value = values[first]!
      // The distances that round to the same seconds as the run's first
      const shortestMs = first + 1 < length ? wholeSeconds(times[first + 1]! - times[first]!) * 1000 - 500 : 0
      const longestMs = shortestMs + 999

      let end = first + 1
      for (; end < length && values[end] === value; end++) {
        const distanceMs = times[end]! - times[end - 1]!
        if (distanceMs < shortestMs || distanceMs > longestMs) break
      }
      this.add(times[first]!, times[end - 1]!, end - first, value)
      first = end
    }
  }

  finish(): Runs {
    return {
      firstTimes: Float64Array.from(this.#firstTimes),
      lastTimes: Float64Array.from(this.#lastTimes),
      counts: Float64Array.from(this.#counts),
      values: Float64Array.from(this.#values),
    }
  }
}

/** Whether the samples of a run are this many seconds apart on average. True for a run of one sample. */
function hasDistance(firstMs: number, lastMs: number, count: number, seconds: number): boolean {
  return count === 1 || wholeSeconds((lastMs - firstMs) / (count - 1)) === seconds
}

export const noRuns: Runs = new RunsBuilder().finish()

export function runsOfSamples(samples: Pick<SampleColumns, 'times' | 'values' | 'length'>): Runs {
  const builder = new RunsBuilder()
  builder.addSamples(samples)
  return builder.finish()
}

/** The runs of a series of the set, by its fast path if it has one. `scratch` is overwritten. */
export function readRuns(set: SeriesSet, index: number, scratch: SampleColumns): Runs {
  const runs = set.runs?.(index, scratch) ?? null
  if (runs !== null) return runs
  set.read(index, scratch)
  return runsOfSamples(scratch)
}

/** Joins the runs that several parts of the storage have of one series. Null if they overlap in time. */
export function joinRuns(parts: readonly Runs[]): Runs | null {
  const sorted = parts.filter(({ counts }) => counts.length > 0).sort((a, b) => a.firstTimes[0]! - b.firstTimes[0]!)
  if (sorted.some((part, i) => i > 0 && part.firstTimes[0]! <= sorted[i - 1]!.lastTimes.at(-1)!)) return null

  const builder = new RunsBuilder()
  for (const part of sorted) builder.addRuns(part)
  return builder.finish()
}
