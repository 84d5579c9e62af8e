// Sums up what the sources have reported about the reads of one evaluation, over all its stages.
import type { ReadReport, SourceVersion } from '../../shards/shared/reuse-protocol.ts'

export class SourceReads {
  /** False if a change could go unnoticed, or if the result may lack samples. */
  areTracked = true
  /** Those of the first stage, so that a change between two stages counts as a later one. */
  versions: readonly SourceVersion[] = []
  changedFromMs = Infinity
  untrackedFromMs = Infinity

  /** Adds one stage. @param reports by source. */
  note(reports: readonly ReadReport[]): void {
    if (this.versions.length === 0) this.versions = reports.map(({ source, version }) => ({ source, version }))
    else if (!this.haveSources(reports)) this.areTracked = false

    for (const { changedFromMs, untrackedFromMs } of reports) {
      this.changedFromMs = Math.min(this.changedFromMs, changedFromMs)
      this.untrackedFromMs = Math.min(this.untrackedFromMs, untrackedFromMs)
    }
  }

  /** Whether exactly these sources were read, in this order. */
  haveSources(others: readonly SourceVersion[]): boolean {
    const { versions } = this
    return versions.length === others.length && versions.every(({ source }, i) => source === others[i]!.source)
  }
}
