// Compares two runs of a seed, and describes where they differ.
import { inspect } from 'node:util'
import { bodyOf } from './bodies.ts'
import type { Settings } from './draws.ts'
import { excuses } from './excuses.ts'
import { keyOf, type Fact, type Observed } from './run.ts'

/** A missing value is ''. */
export type Difference = Omit<Fact, 'value'> & Readonly<{ expected: string; actual: string }>

export function compare(reference: Observed, subject: Observed, settings: Settings) {
  const differences: Difference[] = []
  const equal: Record<string, number> = {}
  const excused: Record<string, number> = {}
  const wanted = expectedFacts(reference, subject, settings)
  const [theirs, ours] = [reference, subject].map(({ facts }) => Map.groupBy(facts.values(), ({ job }) => job))
  for (const [key, { value: _, ...fact }] of new Map([...wanted, ...subject.facts])) {
    if (reference.delayed.has(fact.job) || subject.delayed.has(fact.job)) continue
    const valueIn = (run: Observed, other = {}): string => run.facts.get(keyOf({ ...fact, ...other }))?.value ?? ''
    const [expected, actual] = [wanted, subject.facts].map((facts) => facts.get(key)?.value ?? '')
    if (expected === actual) {
      equal[fact.view] = (equal[fact.view] ?? 0) + 1
      continue
    }
    const difference = { ...fact, expected, actual }
    const context = {
      ...difference,
      ...reference.cases.get(fact.job),
      settings,
      isReference: subject.isReference,
      hasMoved: subject.moved.has(fact.job),
      baseMs: reference.baseMs,
      theirs: (other) => valueIn(reference, other),
      series: (view) => (ours.get(fact.job) ?? []).filter((one) => one.subject === fact.subject && one.view === view),
      ofJob: () => (ours.get(fact.job) ?? []).filter((one) => one.view === fact.view),
      subjects: () => [...new Set([ours, theirs].flatMap((facts) => facts.get(fact.job) ?? []).map((one) => one.subject))],
      ours: (other) => valueIn(subject, other),
    }
    const reason = Object.keys(excuses).find((one) => excuses[one](context))
    if (reason === undefined) differences.push(difference)
    else excused[reason] = (excused[reason] ?? 0) + 1
  }
  return { differences, equal, excused }
}

/** A receiver must hold what its sender has stored. Only for an agent, which stores nothing, the reference's receiver is the measure. */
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
  `${keyOf(one)}: expected ${one.expected || 'nothing'}, got ${one.actual || 'nothing'}`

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
