// Tracks the names of series, so that no two families have series with the same name in any format.
import type { FamilyHead } from '../../../protocols/exposition/family-writer.ts'
import { openMetricsName } from '../../../protocols/exposition/text-writer.ts'

export class SeriesNames {
  /** By the name of a series, such as `x_bucket`: its family. */
  readonly #series = new Map<string, FamilyHead>()
  /** By a family's name in OpenMetrics, which lacks `_total` and `_info`: that family. */
  readonly #families = new Map<string, FamilyHead>()

  /** Why a family's names collide with those of the added families; null if they do not. */
  clash(head: FamilyHead): string | null {
    for (const name of seriesNames(head)) {
      const other = this.#series.get(name)
      if (other !== undefined) return `the ${other.kind} ${other.name} has series of the name ${name}, too`
    }
    const family = openMetricsName(head.name, head.kind)
    const other = this.#families.get(family)
    return other === undefined ? null : `the ${other.kind} ${other.name} has the same name in OpenMetrics, ${family}`
  }
  add(head: FamilyHead): void {
    for (const name of seriesNames(head)) this.#series.set(name, head)
    this.#families.set(openMetricsName(head.name, head.kind), head)
  }
  remove(head: FamilyHead): void {
    for (const name of seriesNames(head)) this.#series.delete(name)
    this.#families.delete(openMetricsName(head.name, head.kind))
  }
}

function seriesNames({ name, kind }: FamilyHead): string[] {
  if (kind === 'histogram') return [name, `${name}_bucket`, `${name}_sum`, `${name}_count`]
  if (kind === 'summary') return [name, `${name}_sum`, `${name}_count`]
  return [name]
}
