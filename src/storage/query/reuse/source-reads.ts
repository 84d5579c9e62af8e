// Combines what the sources have reported about the reads of one evaluation, over all its stages (the
// rounds in which it reads). The reports decide whether a range query may reuse earlier steps. A source is a storage
// worker with the shards that were read from it, and its version identifies the state of their samples.
import type { ReadReport, SourceVersion } from '../../shards/shared/reuse-protocol.ts'

/** The `ReadReport`s of all sources together. */
export type SourceReport = Readonly<{
  /** The versions that the first stage has read, so that a change between two stages counts as a later change. */
  versions: readonly SourceVersion[]
  /** The oldest time whose samples have changed since the previous request; Infinity if none have. */
  changedFromMs: number
  /** From this time on, the reads may differ from `versions`, for example because they have hidden an append. */
  untrackedFromMs: number
  /** The series of the whole range; null unless every source has counted them. */
  series: number | null
}>

export class SourceReads implements SourceReport {
  /** False if a change could go unnoticed, or if the result may lack samples. */
  areTracked = true
  versions: readonly SourceVersion[] = []
  changedFromMs = Infinity
  untrackedFromMs = Infinity
  series: number | null = null

  get isEmpty(): boolean {
    return this.versions.length === 0
  }

  /** Adds one stage. @param reports by source. */
  note(reports: readonly ReadReport[]): void {
    if (this.isEmpty) {
      this.versions = reports.map(({ source, version }) => ({ source, version }))
      const counts = reports.flatMap(({ series }) => series ?? [])
      if (counts.length === reports.length) this.series = counts.reduce((sum, count) => sum + count, 0)
    } else if (!areSameSources(this.versions, reports)) {
      this.areTracked = false
    }

    for (const { changedFromMs, untrackedFromMs } of reports) {
      this.changedFromMs = Math.min(this.changedFromMs, changedFromMs)
      this.untrackedFromMs = Math.min(this.untrackedFromMs, untrackedFromMs)
    }
  }
}

/** Whether both lists name the same sources in the same order. */
export function areSameSources(a: readonly SourceVersion[], b: readonly SourceVersion[]): boolean {
  return a.length === b.length && a.every(({ source }, i) => source === b[i]!.source)
}
