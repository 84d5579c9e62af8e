// Retention rules at one moment: for each series, the time before which its samples have expired.
//
// A cutoff depends only on the rules and the time, and not on how blocks were merged. So all shards and replicas keep
// the same samples. It advances in steps of a block's length, so most blocks are entirely before or after it.
import { sha256Hex } from '../../base/digests.ts'
import { largest, smallest } from '../../base/extremes.ts'
import type { Labels } from '../labels.ts'
import type { Matcher } from '../matcher.ts'
import { ruleFinder } from '../retention-rules.ts'

/** `fromMs` is the time of the oldest samples that stay; -Infinity if all do. */
export type Cutoff = Readonly<{ matchers: readonly Matcher[]; fromMs: number }>

/**
 * One list for each set of rules, and at least one list. Within a list, the first cutoff that matches a series applies.
 * A sample has expired only if it has expired according to all lists. There are several after a change of the rules,
 * because the earlier rules also apply for a while.
 */
export type Cutoffs = readonly (readonly Cutoff[])[]

/** Returns a function that gives the time from which a series keeps its samples. */
export function cutoffFinder(cutoffs: Cutoffs): (labels: Labels) => number {
  const lists = cutoffs.map((list) => ({ list, find: ruleFinder(list) }))
  return (labels) => {
    let fromMs = Infinity
    for (const { list, find } of lists) {
      const index = find(labels)
      // The series has no cutoff in this list, so it keeps all samples
      if (index === null) return -Infinity
      fromMs = Math.min(fromMs, list[index]!.fromMs)
    }
    return lists.length === 0 ? -Infinity : fromMs
  }
}

/** No sample at or after this time has expired. */
export function latestCutoffMs(cutoffs: Cutoffs): number {
  if (cutoffs.length === 0) return -Infinity
  return smallest(cutoffs.map((list) => largest(list.map(({ fromMs }) => fromMs))))
}

/** A digest that changes only if the cutoffs change within [startMs, endMs). */
export function cutoffsKey(cutoffs: Cutoffs, startMs: number, endMs: number): string {
  const clamped = ({ matchers, fromMs }: Cutoff) => [matchers, Math.min(Math.max(fromMs, startMs), endMs)]
  return sha256Hex(JSON.stringify(cutoffs.map((list) => list.map(clamped))))
}
