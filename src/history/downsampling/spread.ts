// Downsampled points lie far apart: with one point an hour, most steps of a query that looks back five minutes would find no point, and no
// rate would find two. So each step gets points of its own: the mean of the last whole window, as Thanos shows it, or a counter that grows
// evenly from point to point. This avoids gaps in graphs that are zoomed in.
import { SampleColumns } from '../../model/samples.ts'
import { joinCounters } from './counters.ts'
import type { LookedAt } from '../thinning.ts'

/**
 * Replaces downsampled points, each of which stands for the `resolutionMs` before it,
 * if the query's look-back window is shorter than two such spans.
 */
export function spread(columns: SampleColumns, lookedAt: LookedAt, resolutionMs: number, isCounter: boolean): void {
  if (columns.length === 0 || columns.histograms !== null || lookedAt.windowMs >= resolutionMs * 2) return
  const points = new SampleColumns(columns.length)
  const lastValue = isCounter ? joinCounters([columns], points) : NaN
  const { times, values, length } = isCounter ? points : columns
  const { weights } = columns
  const out = new SampleColumns()
  // share of a point's samples that falls to each new point: two new points share a window
  const share = lookedAt.newestOnly ? 1 : lookedAt.windowMs / 2 / resolutionMs
  let next = 0
  for (const ms of timesLookedAt(lookedAt, times[0]! - resolutionMs + 2, times[length - 1]!)) {
    while (next < length && times[next]! < ms) next++
    const end = times[next]!
    const start = next > 0 ? times[next - 1]! : -Infinity
    if (!isCounter) {
      const at = ms - start < resolutionMs ? next - 1 : end - resolutionMs < ms ? next : -1
      if (at === -1) continue // the series has no samples at that time
      out.push(ms, values[at]!)
      out.weigh(out.length - 1, (weights?.[at] ?? 1) * share)
    } else if (end === ms) out.push(ms, values[next]!)
    else if (end - start <= resolutionMs * 2)
      out.push(ms, values[next - 1]! + ((values[next]! - values[next - 1]!) * (ms - start)) / (end - start))
  }
  const endMs = times[length - 1]!
  const endValue = values[length - 1]!
  // a step right behind the last window finds the last point itself, if no newer block has samples before it
  if (!isCounter && lookedAt.newestOnly && (out.length === 0 || out.times[out.length - 1]! < endMs)) {
    out.push(endMs, endValue)
    out.weigh(out.length - 1, weights?.[length - 1] ?? 1)
  }
  columns.clear()
  for (let i = 0; i < out.length; i++) {
    columns.push(out.times[i]!, out.values[i]!)
    columns.weigh(i, out.weights?.[i] ?? 1)
  }
  if (!isCounter) return
  // end as downsampled chunks do: the added-up growth, then the true last value with the same timestamp
  if (out.length === 0 || out.times[out.length - 1]! < endMs) columns.push(endMs, endValue)
  columns.push(endMs, lastValue)
}

/**
 * Times of the new points, ascending, in a closed range: each step if the query reads only the newest sample,
 * else two times in each window.
 */
function* timesLookedAt({ firstMs, stepMs, steps, windowMs, newestOnly }: LookedAt, fromMs: number, toMs: number): Generator<number> {
  const count = stepMs === 0 ? 1 : steps
  const half = Math.max(1, Math.floor(windowMs / 2))
  if (newestOnly || count === 1 || stepMs >= windowMs) {
    const first = stepMs === 0 ? 0 : Math.max(0, Math.floor((fromMs - firstMs) / stepMs))
    for (let k = first; k < count; k++) {
      const step = firstMs + k * stepMs
      if (step - windowMs >= toMs) return
      for (const ms of newestOnly ? [step] : [step - half, step]) if (ms >= fromMs && ms <= toMs) yield ms
    }
    return
  }
  for (let ms = Math.max(fromMs, firstMs - half); ms <= Math.min(toMs, firstMs + (count - 1) * stepMs); ms += half) yield ms
}
