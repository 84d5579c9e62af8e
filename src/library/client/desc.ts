// The descriptor of a metric: the name, help, type and label names that all its series share. They are validated once.
import { isLegacyLabelName, isLegacyMetricName, labelsKey, quote } from '../../core/model/labels.ts'
import type { FamilyHead, FamilyKind } from '../../../protocols/exposition/family-writer.ts'
import type { LabelValue } from './label-table.ts'
import { MetricError } from './metric-error.ts'

export type LabelValues<L extends string> = Readonly<Record<L, LabelValue>>
/**
 * Arguments of a method. If the metric has labels, they come first. `L` is the union of its label names, and `never` if
 * it has none.
 */
export type Labeled<L extends string, Rest extends unknown[]> = [L] extends [never]
  ? Rest
  : [labels: LabelValues<L>, ...rest: Rest]

export type MetricOptions<L extends readonly string[] = readonly string[]> = Readonly<{
  /** The suffix of the type may be omitted: `_total` for a counter, `_info` for an info. */
  name: string
  help: string
  /** Names of the labels. Each series has a value for all of them. */
  labels?: L
  /** Labels that are the same for all series. */
  constLabels?: Readonly<Record<string, string>>
  /** The unit, which is the last part of the name, such as `seconds`. OpenMetrics reports it. */
  unit?: string
}>

/** Joins the parts of a name that are not empty: `fqName('redis', 'memory', 'used_bytes')`. */
export function fqName(...parts: readonly string[]): string {
  return parts.filter((part) => part !== '').join('_')
}

/** The suffix that the name of a metric must have; '' for most kinds. */
function nameSuffix(kind: FamilyKind): string {
  if (kind === 'counter') return '_total'
  if (kind === 'info') return '_info'
  return ''
}

export class Desc implements FamilyHead {
  readonly name: string
  readonly help: string
  readonly kind: FamilyKind
  readonly unit: string
  readonly labelNames: readonly string[]
  /** Names and values alternately, sorted by name. */
  readonly constLabels: readonly string[]

  /**
   * Throws MetricError if a name is invalid.
   * @param exact whether the name is used as it is, without `_total` or `_info` being appended.
   */
  constructor(kind: FamilyKind, options: MetricOptions, exact = false) {
    const { name, help, labels = [], constLabels = {}, unit = '' } = options
    if (typeof name !== 'string' || !isLegacyMetricName(name)) {
      throw new MetricError(
        `cannot make a ${kind} of the name ${quote(String(name))}: a name has letters, digits, "_" and ":", and does not begin with a digit`,
      )
    }
    if (typeof help !== 'string') throw new MetricError(`cannot make ${name}: it needs a help text`)

    const suffix = exact ? '' : nameSuffix(kind)
    const baseName = suffix !== '' && name.endsWith(suffix) ? name.slice(0, -suffix.length) : name
    if (unit !== '' && !baseName.endsWith(`_${unit}`)) {
      throw new MetricError(
        `cannot make ${name}: its unit is ${unit}, so its name must be ${baseName}_${unit}${suffix}`,
      )
    }

    this.name = baseName + suffix
    this.help = help.toWellFormed()
    this.kind = kind
    this.unit = unit
    this.labelNames = [...labels]
    this.constLabels = Object.keys(constLabels)
      .sort()
      .flatMap((label) => [label, String(constLabels[label]).toWellFormed()])
    this.#checkLabels()
  }

  #checkLabels(): void {
    const names = this.allNames()
    names.forEach((label, i) => {
      const isRepeated = names.indexOf(label) !== i
      const problem = this.#labelNameProblem(label) ?? (isRepeated ? 'it is there twice' : null)
      if (problem !== null)
        throw new MetricError(`cannot make ${this.name} with the label ${quote(String(label))}: ${problem}`)
    })
  }

  #labelNameProblem(label: string): string | null {
    if (typeof label !== 'string' || !isLegacyLabelName(label))
      return 'a label has letters, digits and "_", and does not begin with a digit'
    if (label.startsWith('__')) return 'names that begin with "__" are for Prometheus itself'
    const isBucketLabel = this.kind === 'histogram' && label === 'le'
    const isQuantileLabel = this.kind === 'summary' && label === 'quantile'
    if (isBucketLabel || isQuantileLabel) return `a ${this.kind} has it for itself`
    return null
  }

  /** Why metrics with these two descriptors cannot be in one family; null if they can. */
  conflictWith(other: Desc): string | null {
    if (this.kind !== other.kind) return `it is a ${other.kind} and a ${this.kind}`
    if (this.help !== other.help) return `it has two help texts, ${quote(other.help)} and ${quote(this.help)}`
    if (this.unit !== other.unit) return `it has two units, ${quote(other.unit)} and ${quote(this.unit)}`
    const ownNames = this.allNames().sort().join(', ')
    const otherNames = other.allNames().sort().join(', ')
    return ownNames === otherNames ? null : `it has the labels (${otherNames}) and (${ownNames})`
  }

  /** The names of all labels, including the constant ones. */
  allNames(): string[] {
    return [...this.labelNames, ...this.constLabels.filter((_, i) => i % 2 === 0)]
  }

  /** Equal for two descriptors that could have the same series. */
  get key(): string {
    return labelsKey([this.name, ...this.constLabels])
  }
}
