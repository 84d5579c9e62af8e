import type { Labels } from '../labels.ts'

/** A target after relabelling. */
export type KnownTarget = Readonly<{
  /** The labels of its series. */
  labels: Labels
  /** Also has the labels that begin with `__`, such as its settings, except `__meta_…`. */
  allLabels: Labels
  url: string
  intervalMs: number
  timeoutMs: number
}>

/** The discovered targets. Every node of a hive knows all of them, whichever node scrapes them. */
export interface TargetLookup {
  /** The target with these values of `job` and `instance`; the first one if there are several. */
  find(job: string, instance: string): KnownTarget | undefined
  /** The same list is returned until the targets change, so it can be the key of a cache. */
  all(): readonly KnownTarget[]
}
