// Collects all metrics of registries at one moment. Metrics that contradict others are left out and reported as errors.
//
// A source is an instrument or a collector. An instrument is a metric that stores its own values, such as a counter. A
// collector creates constant metrics for each scrape.
import { messageOf } from '../../core/base/errors.ts'
import { labelPairs, labelsFrom, labelsKey } from '../../core/model/labels.ts'
import type { FamilyWriter } from '../../../protocols/exposition/family-writer.ts'
import { ConstMetric, ConstRows } from './const-metric.ts'
import type { Desc } from './desc.ts'
import { MetricError } from './metric-error.ts'
import type { Instrument } from './metric.ts'
import { SeriesNames } from './series-names.ts'

/** Provides values when they are requested. All collectors run at the same time. */
export interface Collector {
  /** Describes the metrics in advance. Without this method, they are checked only when they are collected. */
  describe?(): Iterable<Desc>
  /** @param signal aborts when the result is not needed any more. */
  collect(
    signal: AbortSignal | null,
  ): Iterable<ConstMetric> | AsyncIterable<ConstMetric> | Promise<Iterable<ConstMetric>>
}

export type Source = Instrument | Collector
export const isInstrument = (source: Source): source is Instrument => 'write' in source

type Family = { readonly desc: Desc; readonly instruments: Instrument[]; readonly metrics: ConstMetric[] }

export type Gathered = Readonly<{
  errors: readonly Error[]
  /** Writes all families, sorted by name. */
  write: (out: FamilyWriter) => void
}>

export async function gather(sources: Iterable<Source>, signal: AbortSignal | null): Promise<Gathered> {
  const errors: Error[] = []
  const instruments: Instrument[] = []
  const collected: ConstMetric[][] = []
  const reportFailure = (what: string, thrown: unknown): void => {
    errors.push(new MetricError(`cannot collect ${what}: ${messageOf(thrown)}`, { cause: thrown }))
  }

  // Starts all asynchronous work at once. Each piece ends when it is done, or at the deadline.
  const pending: unknown[] = []
  const { deadline, release } = watchDeadline(signal)
  for (const source of sources) {
    if (isInstrument(source)) {
      instruments.push(source)
      if (typeof source.refresh === 'function') {
        const refreshing = Promise.race([callAsync(() => source.refresh!(signal)), deadline])
        pending.push(refreshing.catch((thrown: unknown) => reportFailure(source.desc.name, thrown)))
      }
      continue
    }
    const metrics: ConstMetric[] = []
    collected.push(metrics)
    const collecting = Promise.race([collectInto(metrics, source, signal), deadline])
    pending.push(collecting.catch((thrown: unknown) => reportFailure(collectorName(source), thrown)))
  }

  // If there are no collectors, nothing is awaited, so that the values are those of this moment
  if (pending.length > 0) await Promise.all(pending)
  release()
  return groupIntoFamilies(instruments, collected.flat(), errors)
}

/**
 * `deadline` rejects when the signal aborts, so that slow collectors are left out. `release` removes the listener from
 * the signal.
 */
function watchDeadline(signal: AbortSignal | null): Readonly<{ deadline: Promise<never>; release: () => void }> {
  let abort = (): void => {}
  const deadline = new Promise<never>((_, reject) => {
    abort = () => reject(new MetricError('it took too long'))
  })
  // Prevents an unhandled rejection if nothing waits for `deadline`
  deadline.catch(() => {})
  if (signal?.aborted === true) abort()
  signal?.addEventListener('abort', abort)
  return { deadline, release: () => signal?.removeEventListener('abort', abort) }
}

// Calls `run`, and turns a synchronous exception into a rejection
const callAsync = async (run: () => unknown): Promise<unknown> => run()

async function collectInto(metrics: ConstMetric[], source: Collector, signal: AbortSignal | null): Promise<void> {
  for await (const metric of await source.collect(signal)) {
    if (!(metric instanceof ConstMetric))
      throw new MetricError('it returned a value that is not a series of a ConstDesc')
    metrics.push(metric)
  }
}

/** The text that follows "cannot collect" in an error: the collector's first metric, or else its class. */
function collectorName(source: Collector): string {
  const [firstDesc] = source.describe?.() ?? []
  const className = source.constructor?.name
  const hasClass = className !== undefined && className !== 'Object'
  return firstDesc?.name ?? (hasClass ? `from ${className}` : 'from a collector')
}

/** Groups the metrics into families by name. Contradictions and duplicates are left out, and added to `errors`. */
function groupIntoFamilies(
  instruments: readonly Instrument[],
  metrics: readonly ConstMetric[],
  errors: Error[],
): Gathered {
  const families = new Map<string, Family>()
  const reported = new Set<string>()
  const refuse = (name: string, reason: string): void => {
    if (!reported.has(name + reason)) errors.push(new MetricError(`cannot show all of ${name}: ${reason}`))
    reported.add(name + reason)
  }
  const findOrAddFamily = (desc: Desc): Family | null => {
    let family = families.get(desc.name)
    if (family === undefined) {
      family = { desc, instruments: [], metrics: [] }
      families.set(desc.name, family)
    }
    const conflict = family.desc === desc ? null : desc.conflictWith(family.desc)
    if (conflict === null) return family
    refuse(desc.name, conflict)
    return null
  }

  for (const instrument of instruments) findOrAddFamily(instrument.desc)?.instruments.push(instrument)
  const seen = new Set<string>()
  for (const metric of metrics) {
    const family = findOrAddFamily(metric.desc)
    if (family === null) continue
    const key = labelsKey([metric.desc.name, ...labelsFrom(labelPairs(metric.pairs))])
    if (seen.has(key)) refuse(metric.desc.name, `the series ${formatLabels(metric.pairs)} came twice`)
    else family.metrics.push(metric)
    seen.add(key)
  }

  // Drops the families whose series names clash with those of an earlier one.
  const names = new SeriesNames()
  const accepted: Family[] = []
  for (const family of families.values()) {
    const clash = names.clash(family.desc)
    if (clash !== null) {
      refuse(family.desc.name, clash)
      continue
    }
    names.add(family.desc)
    accepted.push(family)
  }
  accepted.sort((a, b) => (a.desc.name < b.desc.name ? -1 : 1))

  return {
    errors,
    write(out) {
      for (const family of accepted) {
        out.family(family.desc)
        for (const instrument of family.instruments) instrument.write(out)
        if (family.metrics.length > 0) new ConstRows(family.metrics).write(out)
      }
    },
  }
}

function formatLabels(pairs: readonly string[]): string {
  const parts: string[] = []
  for (let i = 0; i < pairs.length; i += 2) parts.push(`${pairs[i]!}=${JSON.stringify(pairs[i + 1])}`)
  return `{${parts.join(', ')}}`
}
