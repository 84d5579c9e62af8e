// What the trial of a target has found, whatever its kind is.
import type { NewTarget } from './target-files.ts'

/** For the user: `detail` is the result of the trial, and `disks` a node exporter's mount points that have alerts. */
export type TriedTarget = NewTarget &
  Readonly<{ detail: string; disks?: readonly string[] | null; isNodeExporter?: boolean }>

export type Findings = Readonly<{
  /** Why the target is down, or would notify nobody; null if all is well. */
  problem: string | null
  /** What would be saved. A machine has a target for each of its exporters. */
  targets: readonly TriedTarget[]
  warnings: readonly string[]
}>
