// Compares two runs of a seed, and describes where they differ.
import { inspect } from 'node:util'
import { bodyOf } from './bodies.ts'
import type { Context } from './context.ts'
import type { Settings } from './draws.ts'
import { excuses } from './excuses.ts'
import { keyOf, someValue, unpredictable, type Fact } from './facts.ts'
import type { Observed } from './run.ts'
import { ScrapeModel } from './scrapes.ts'

/** A missing value is ''. `predicted` has the values that excuses would have accepted. */
export type Difference = Omit<Fact, 'value'> &
  Readonly<{ expected: string; actual: string; predicted: readonly string[] }>

/**
 * A series counts once for all views. The metadata of a family, the status of a target and a part of the responses
 * count as one each.
 */
const seriesOf = ({ job, view, subject }: Omit<Fact, 'value'>): string =>
  `${job} ${view === 'metadata' ? subject.split(' ')[0] : subject}`

export function compare(reference: Observed, subject: Observed, settings: Settings) {
  const differences: Difference[] = []
  // Numbers of facts, by view or by reason
  const [equal, excused, unjudged]: Record<string, number>[] = [{}, {}, {}]
  const series = {
    all: new Set<string>(),
    excused: new Set<string>(),
    unjudged: new Set<string>(),
    delayed: new Set<string>(),
  }
  const wanted = expectedFacts(reference, subject, settings)
  const contextOf = contexts(reference, subject, settings, wanted)
  for (const [key, { value: _, ...fact }] of new Map([...wanted, ...subject.facts])) {
    series.all.add(seriesOf(fact))
    const [expected, actual] = [wanted, subject.facts].map((facts) => facts.get(key)?.value ?? '')
    if (reference.delayed.has(fact.job) || subject.delayed.has(fact.job)) series.delayed.add(seriesOf(fact))
    else if (expected === actual) equal[fact.view] = (equal[fact.view] ?? 0) + 1
    else {
      const context = contextOf(fact, expected)
      const predictions = Object.entries(excuses).map(([reason, predict]) => ({ reason, value: predict(context) }))
      const met = predictions.filter(({ value }) => value === actual)
      const open = predictions.filter(({ value }) => value === unpredictable || (value === someValue && actual !== ''))
      const [accepting, counts, kind] = met.length > 0 ? [met, excused, 'excused'] : [open, unjudged, 'unjudged']
      for (const { reason } of accepting) counts[reason] = (counts[reason] ?? 0) + 1
      const predicted = [
        ...new Set(predictions.flatMap(({ value }) => (value === false ? [] : (value.description ?? value)))),
      ]
      if (accepting.length > 0) series[kind].add(seriesOf(fact))
      else differences.push({ ...fact, expected, actual, predicted })
    }
  }
  // Delayed series stay in the denominator, so that a slow machine cannot raise the first two shares
  const shareOf = ({ size }: Set<string>): number => size / series.all.size
  const shares = {
    excused: shareOf(series.excused.difference(series.unjudged)),
    unjudged: shareOf(series.unjudged),
    delayed: shareOf(series.delayed),
  }
  return { differences, equal, excused, unjudged, series: series.all.size, shares }
}

function contexts(reference: Observed, subject: Observed, settings: Settings, wanted: Map<string, Fact>) {
  const { baseMs, cases } = reference
  const byJob = Map.groupBy(wanted.values(), ({ job }) => job)
  const models = new Map<string, ScrapeModel>()
  return (fact: Omit<Fact, 'value'>, expected: string): Context => {
    const { job } = fact
    const predicted = (other = {}) => {
      if (!models.has(job)) models.set(job, new ScrapeModel(cases.get(job), settings, baseMs))
      return models.get(job).valueOf({ ...fact, ...other })
    }
    return {
      ...fact,
      ...cases.get(job),
      expected,
      settings,
      baseMs,
      isReference: subject.isReference,
      hasMoved: subject.moved.has(job),
      theirs: (other) => reference.facts.get(keyOf({ ...fact, ...other }))?.value ?? '',
      predicted,
      model: (other) => predicted(other).toString(),
      series: () => (byJob.get(job) ?? []).filter((one) => one.subject === fact.subject && one.view === fact.view),
      subjects: () => [...new Set(byJob.get(job)?.map((one) => one.subject))],
    }
  }
}

/**
 * A receiver must hold what its sender has stored. Only for an agent, which stores nothing, the reference's receiver is
 * the measure.
 */
function expectedFacts(reference: Observed, subject: Observed, { isAgent }: Settings): Map<string, Fact> {
  if (isAgent) return reference.facts
  const stored = subject.facts.values().filter(({ view }) => view.startsWith('stored'))
  const all = [
    ...reference.facts.values().filter(({ view }) => !view.startsWith('forwarded')),
    ...stored.map((fact) => ({ ...fact, view: fact.view.replace('stored', 'forwarded') })),
  ]
  return new Map(all.map((fact) => [keyOf(fact), fact]))
}

export const printDifference = (one: Difference): string =>
  `${keyOf(one)}: expected ${one.expected || 'nothing'}, got ${one.actual || 'nothing'}` +
  one.predicted.map((value) => `; an excuse predicts ${value || 'nothing'}`).join('')

/** The input of a case. Protobuf is shown as OpenMetrics. */
export function printCase({ cases, baseMs }: Observed, name: string): string {
  const { options, steps = [], requests = [] } = cases.get(name)
  const print = (value: unknown): string => inspect(value, { depth: null, breakLength: Infinity, compact: true })
  return [
    `${name}, started at ${baseMs} ${print(options ?? '')}`,
    ...steps.map(
      ({ format, fault, families }, i) =>
        `#${i} ${format} ${fault}\n${String(bodyOf(families, format === 'text' ? format : 'openmetrics'))}`,
    ),
    ...requests.map(({ method, path, content }, i) => `#${i} ${method} ${path}\n${content.map(print).join('\n')}`),
  ].join('\n')
}
