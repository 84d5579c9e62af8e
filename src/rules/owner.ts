// Restricts what a rule group with an owner reads. The scope goes to the engine, which adds it to every leaf. Rewriting the expressions
// would miss the queries in templates, and the series that info() reads without naming them.
import { labelPairs, labelValue, type Labels } from '../model/labels.ts'
import { equals } from '../model/matcher.ts'
import type { QueryFunction, SelectLastFunction } from './querying.ts'

type Reads = Readonly<{ query: QueryFunction; wholeQuery?: QueryFunction; selectLast: SelectLastFunction }>

export function restrictedTo<T extends Reads>(owner: Labels | undefined, reads: T): T {
  if (owner === undefined) return reads
  const scope = Array.from(labelPairs(owner), ([name, value]) => equals(name, value))
  const scoped =
    (query: QueryFunction): QueryFunction =>
    (expr, timeMs, signal, origin) =>
      query(expr, timeMs, signal, origin, scope)
  const selectLast: SelectLastFunction = (matchers, ...rest) => reads.selectLast([...matchers, ...scope], ...rest)
  return { ...reads, query: scoped(reads.query), wholeQuery: scoped(reads.wholeQuery ?? reads.query), selectLast }
}

export function belongsTo(owner: Labels | undefined, labels: Labels): boolean {
  return owner === undefined || [...labelPairs(owner)].every(([name, value]) => labelValue(labels, name) === value)
}
