// Makes the labels of a stored series from those that a target exposes: merges the target's labels, relabels,
// validates, and checks limits. Runs once for each new series.
import { utf8Length } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { limits } from '../../core/base/limits.ts'
import {
  compareText,
  isLegacyLabelName,
  isLegacyMetricName,
  isUtf8Name,
  metricName,
  printLabels,
  quote,
  type Labels,
} from '../../core/model/labels.ts'
import type { Relabeling } from '../relabel/relabel.ts'
import type { LineReader } from '../../../protocols/exposition/line-reader.ts'
import type { MetricType } from '../../core/model/metadata.ts'
import type { ScrapeOptions } from './options.ts'
import { SampleBytes } from './sample-bytes.ts'
import { StoredNames } from './stored-names.ts'

export type LabelRules = Pick<
  ScrapeOptions,
  'honorLabels' | 'labelLimit' | 'labelNameLengthLimit' | 'labelValueLengthLimit' | 'metricNameValidationScheme'
>

export class SampleLabels {
  readonly #target: Labels
  readonly #rules: LabelRules
  readonly #relabeling: Relabeling
  readonly #limitHit: () => void
  readonly #refused: (why: string) => void
  /** Null if rules or limits need all labels of a series. */
  readonly #bytes: SampleBytes | null
  /** Null if rules cannot change names. */
  readonly names: StoredNames | null

  /**
   * @param target the target's public labels.
   * @param limitHit called if a label limit fails the scrape.
   * @param refused called if a series is too large for the storage. The other series are stored.
   */
  constructor(
    target: Labels,
    rules: LabelRules,
    relabeling: Relabeling,
    limitHit: () => void,
    refused: (why: string) => void = () => {},
  ) {
    this.#target = target
    this.#rules = rules
    this.#relabeling = relabeling
    this.#limitHit = limitHit
    this.#refused = refused
    const limited = rules.labelLimit > 0 || rules.labelNameLengthLimit > 0 || rules.labelValueLengthLimit > 0
    this.names = relabeling.empty ? null : new StoredNames()
    this.#bytes = limited || !relabeling.empty ? null : new SampleBytes(target)
  }

  /**
   * The result of `of` for the line that was read, as canonical label bytes; a view that is valid until the next call.
   * Null: `of` has to be called.
   */
  bytesOf(reader: LineReader, view: DataView, type: MetricType): Uint8Array | null {
    return this.#bytes === null ? null : this.#bytes.of(reader, view, type)
  }

  /**
   * @param exposed sorted labels. Empty values count as missing labels, but with honor_labels they also remove the
   * target's label.
   * @returns null if relabelling drops the series, or if it is too large. Throws PromhiveError SCRAPE if the whole
   * scrape must fail.
   */
  of(exposed: Labels): Labels | null {
    // Readers keep one label more than a series may have, which is enough to notice this
    if (exposed.length / 2 > limits.labelsPerSeriesMax) return this.#tooLarge(exposed)
    for (let i = 2; i < exposed.length; i += 2) {
      if (exposed[i] === exposed[i - 2]) throw failed(`label name ${quote(exposed[i]!)} is not unique: invalid sample`)
    }
    const labels = this.#relabeling.apply(this.merged(exposed))
    const isDropped = labels === null || labels.length === 0
    this.names?.note(metricName(exposed), isDropped ? null : metricName(labels))
    return isDropped ? null : this.checked(labels)
  }

  /** Merges the labels of the target into the exposed ones. */
  merged(exposed: Labels): Labels {
    return this.#rules.honorLabels ? mergeHonoring(exposed, this.#target) : mergeOverriding(exposed, this.#target)
  }

  /**
   * Checks labels, and returns them; null if they are too large. Throws PromhiveError SCRAPE if the whole scrape must
   * fail.
   */
  checked(labels: Labels): Labels | null {
    this.#check(labels)
    return labels.length / 2 > limits.labelsPerSeriesMax || storedBytes(labels) > limits.labelBytesPerSeriesMax
      ? this.#tooLarge(labels)
      : labels
  }

  #tooLarge(labels: Labels): null {
    const name = metricName(labels)
    const { labelsPerSeriesMax, labelBytesPerSeriesMax } = limits
    this.#refused(
      `metric ${cut(name)}: more than ${labelsPerSeriesMax} labels or ${labelBytesPerSeriesMax} bytes of them`,
    )
    return null
  }

  #check(labels: Labels): void {
    const legacy = this.#rules.metricNameValidationScheme === 'legacy'
    const name = metricName(labels)
    if (name === '') throw failed('missing metric name (__name__ label)')
    let valid = legacy ? isLegacyMetricName(name) : isUtf8Name(name)
    for (let i = 0; i < labels.length && valid; i += 2) {
      valid = (legacy ? isLegacyLabelName(labels[i]!) : isUtf8Name(labels[i]!)) && labels[i + 1]!.isWellFormed()
    }
    if (!valid) throw failed(`invalid metric name or label names: ${printLabels(labels)}`)
    this.#checkLimits(labels, name)
  }

  #checkLimits(labels: Labels, metric: string): void {
    const { labelLimit, labelNameLengthLimit, labelValueLengthLimit } = this.#rules
    if (labelLimit === 0 && labelNameLengthLimit === 0 && labelValueLengthLimit === 0) return
    const name = cut(metric)
    const count = labels.length / 2
    if (labelLimit > 0 && count > labelLimit) {
      throw this.#limit(`label_limit exceeded (metric: ${name}, number of labels: ${count}, limit: ${labelLimit})`)
    }
    for (let i = 0; i < labels.length; i += 2) {
      if (labelNameLengthLimit > 0) {
        const length = utf8Length(labels[i]!)
        if (length > labelNameLengthLimit) {
          throw this.#limit(
            `label_name_length_limit exceeded (metric: ${name}, label name: ${cut(labels[i]!)}, length: ${length}, limit: ${labelNameLengthLimit})`,
          )
        }
      }
      if (labelValueLengthLimit > 0) {
        const length = utf8Length(labels[i + 1]!)
        if (length > labelValueLengthLimit) {
          throw this.#limit(
            `label_value_length_limit exceeded (metric: ${name}, label name: ${cut(labels[i]!)}, value: ${quote(cut(labels[i + 1]!))}, length: ${length}, limit: ${labelValueLengthLimit})`,
          )
        }
      }
    }
  }

  #limit(message: string): PromhiveError {
    this.#limitHit()
    return failed(message)
  }
}

function failed(message: string): PromhiveError {
  return new PromhiveError('SCRAPE', message)
}

/** Shortens a text for an error message. */
function cut(text: string): string {
  return text.length <= 50 ? text : Array.from(text).slice(0, 50).join('')
}

/** Size of the canonical label bytes (src/core/model/label-bytes.ts). Exact only if it is near the limit. */
function storedBytes(labels: Labels): number {
  // An upper bound first: UTF-8 takes at most three bytes for each character, and so does a text's length.
  let most = 0
  for (const part of labels) most += part.length * 3 + 3
  if (most <= limits.labelBytesPerSeriesMax) return most
  let bytes = 0
  for (const part of labels) {
    const length = utf8Length(part)
    bytes += length + (length < 0x80 ? 1 : length < 0x4000 ? 2 : 3)
  }
  return bytes
}

/** Exposed labels win. Labels of the target are added only if they are not exposed at all. */
function mergeHonoring(exposed: Labels, target: Labels): Labels {
  const out: string[] = []
  let t = 0
  for (let i = 0; i < exposed.length; i += 2) {
    const name = exposed[i]!
    for (; t < target.length && compareText(target[t]!, name) < 0; t += 2) out.push(target[t]!, target[t + 1]!)
    if (t < target.length && target[t] === name) t += 2
    if (exposed[i + 1] !== '') out.push(name, exposed[i + 1]!)
  }
  for (; t < target.length; t += 2) out.push(target[t]!, target[t + 1]!)
  return out
}

/**
 * Labels of the target win. An exposed label with the same name is renamed to `exported_<name>`, repeatedly until the
 * name is free.
 */
function mergeOverriding(exposed: Labels, target: Labels): Labels {
  const out: string[] = []
  let conflicts: string[] | null = null
  let t = 0
  for (let i = 0; i < exposed.length; i += 2) {
    const name = exposed[i]!
    for (; t < target.length && compareText(target[t]!, name) < 0; t += 2) out.push(target[t]!, target[t + 1]!)
    if (exposed[i + 1] === '') continue
    if (t < target.length && target[t] === name) (conflicts ??= []).push(name, exposed[i + 1]!)
    else out.push(name, exposed[i + 1]!)
  }
  for (; t < target.length; t += 2) out.push(target[t]!, target[t + 1]!)
  return conflicts === null ? out : withExported(out, conflicts)
}

/** Renames shorter names first. So if both `a` and `exported_a` conflict, they get the same names as in Prometheus. */
function withExported(merged: string[], conflicts: string[]): Labels {
  const map = new Map<string, string>()
  for (let i = 0; i < merged.length; i += 2) map.set(merged[i]!, merged[i + 1]!)
  const pairs: [string, string][] = []
  for (let i = 0; i < conflicts.length; i += 2) pairs.push([conflicts[i]!, conflicts[i + 1]!])
  for (const [name, value] of pairs.sort(([a], [b]) => a.length - b.length)) {
    let free = `exported_${name}`
    while (map.has(free)) free = `exported_${free}`
    map.set(free, value)
  }
  return [...map].sort(([a], [b]) => compareText(a, b)).flat()
}

/**
 * Labels of a report series (`up`, `scrape_duration_seconds` …): those of the target, with the metric name.
 * The target has no label `__name__`, because names that begin with `__` are not public.
 */
export function reportLabels(name: string, target: Labels): Labels {
  const out: string[] = []
  let placed = false
  for (let i = 0; i < target.length; i += 2) {
    if (!placed && compareText('__name__', target[i]!) < 0) {
      out.push('__name__', name)
      placed = true
    }
    out.push(target[i]!, target[i + 1]!)
  }
  if (!placed) out.push('__name__', name)
  return out
}
