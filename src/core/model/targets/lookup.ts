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
  /** The target with these values of `job` and `instance`, or else the one that had them last. */
  find(job: string, instance: string): KnownTarget | undefined
  /** The same list is returned until the targets change, so it can be the key of a cache. */
  all(): readonly KnownTarget[]
  /** The targets that have former names or a severity of their own. This is much cheaper than `all`. */
  customized(): readonly KnownTarget[]
}
