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
  const failed = (what: string, thrown: unknown): void => {
    errors.push(new MetricError(`cannot collect ${what}: ${messageOf(thrown)}`, { cause: thrown }))
  }
  const work: unknown[] = []
  const { late, release } = watchDeadline(signal)
  for (const source of sources) {
    if (isInstrument(source)) {
      instruments.push(source)
      if (typeof source.refresh === 'function') {
        work.push(
          Promise.race([attempt(() => source.refresh!(signal)), late]).catch((thrown: unknown) =>
            failed(source.desc.name, thrown),
          ),
        )
      }
      continue
    }
    const metrics: ConstMetric[] = []
    collected.push(metrics)
    work.push(
      Promise.race([collectInto(metrics, source, signal), late]).catch((thrown: unknown) =>
        failed(nameOf(source), thrown),
      ),
    )
  }
  // If there are no collectors, nothing is awaited, so that the values are those of this moment
  if (work.length > 0) await Promise.all(work)
  release()
  return join(instruments, collected.flat(), errors)
}

/**
 * `late` rejects when the signal aborts, so that slow collectors are left out. `release` removes the listener from the
 * signal.
 */
function watchDeadline(signal: AbortSignal | null): Readonly<{ late: Promise<never>; release: () => void }> {
  let abort = (): void => {}
  const late = new Promise<never>((_, reject) => {
    abort = () => reject(new MetricError('it took too long'))
  })
  // Prevents an unhandled rejection if nothing waits for `late`
  late.catch(() => {})
  if (signal?.aborted === true) abort()
  signal?.addEventListener('abort', abort)
  return { late, release: () => signal?.removeEventListener('abort', abort) }
}

// Calls `run`, and turns a synchronous exception into a rejection
const attempt = async (run: () => unknown): Promise<unknown> => run()

async function collectInto(metrics: ConstMetric[], source: Collector, signal: AbortSignal | null): Promise<void> {
  for await (const metric of await source.collect(signal)) {
    if (!(metric instanceof ConstMetric))
      throw new MetricError('it returned a value that is not a series of a ConstDesc')
    metrics.push(metric)
  }
}

function nameOf(source: Collector): string {
  const [first] = source.describe?.() ?? []
  const name = source.constructor?.name
  return first?.name ?? (name === undefined || name === 'Object' ? 'from a collector' : `from ${name}`)
}

/** Groups the metrics into families by name. Contradictions and duplicates are left out, and added to `errors`. */
function join(instruments: readonly Instrument[], metrics: readonly ConstMetric[], errors: Error[]): Gathered {
  const families = new Map<string, Family>()
  const reported = new Set<string>()
  const refuse = (name: string, why: string): null => {
    if (!reported.has(name + why)) errors.push(new MetricError(`cannot show all of ${name}: ${why}`))
    reported.add(name + why)
    return null
  }
  const familyOf = (desc: Desc): Family | null => {
    let family = families.get(desc.name)
    if (family === undefined) families.set(desc.name, (family = { desc, instruments: [], metrics: [] }))
    const why = family.desc === desc ? null : desc.conflictWith(family.desc)
    return why === null ? family : refuse(desc.name, why)
  }
  for (const instrument of instruments) familyOf(instrument.desc)?.instruments.push(instrument)
  const seen = new Set<string>()
  for (const metric of metrics) {
    const family = familyOf(metric.desc)
    if (family === null) continue
    const key = labelsKey([metric.desc.name, ...labelsFrom(labelPairs(metric.pairs))])
    if (seen.has(key)) refuse(metric.desc.name, `the series ${shown(metric.pairs)} came twice`)
    else family.metrics.push(metric)
    seen.add(key)
  }
  // Drops the families whose series names clash with those of an earlier one. `refuse` always returns null
  const names = new SeriesNames()
  const fitting = [...families.values()].filter(({ desc }) => {
    const clash = names.clash(desc)
    if (clash !== null) return refuse(desc.name, clash) !== null
    names.add(desc)
    return true
  })
  const sorted = fitting.sort((a, b) => (a.desc.name < b.desc.name ? -1 : 1))
  return {
    errors,
    write(out) {
      for (const family of sorted) {
        out.family(family.desc)
        for (const instrument of family.instruments) instrument.write(out)
        if (family.metrics.length > 0) new ConstRows(family.metrics).write(out)
      }
    },
  }
}

function shown(pairs: readonly string[]): string {
  const parts: string[] = []
  for (let i = 0; i < pairs.length; i += 2) parts.push(`${pairs[i]!}=${JSON.stringify(pairs[i + 1])}`)
  return `{${parts.join(', ')}}`
}
