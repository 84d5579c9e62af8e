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
  labelValue,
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
> &
  Readonly<{
    /** A label of the target that wins even with `honorLabels`. Default: none. */
    enforcedLabel?: string
  }>

/** Error messages show at most this many characters of a name or value. */
const shownLengthMax = 50

export class SampleLabels {
  readonly #targetLabels: Labels
  readonly #rules: LabelRules
  readonly #relabeling: Relabeling
  readonly #onLimitExceeded: () => void
  readonly #onTooLarge: (reason: string) => void
  /** The fast path that makes labels without strings. Null if rules or limits need all labels of a series. */
  readonly #sampleBytes: SampleBytes | null
  /** Records how relabelling has renamed metrics. Null if there are no rules. */
  readonly storedNames: StoredNames | null

  /**
   * @param targetLabels the target's labels, without those that begin with `__`.
   * @param onLimitExceeded called if a label limit fails the scrape.
   * @param onTooLarge called if a series is too large for the storage. The other series are stored.
   */
  constructor(
    targetLabels: Labels,
    rules: LabelRules,
    relabeling: Relabeling,
    onLimitExceeded: () => void,
    onTooLarge: (reason: string) => void = () => {},
  ) {
    this.#targetLabels = targetLabels
    this.#rules = rules
    this.#relabeling = relabeling
    this.#onLimitExceeded = onLimitExceeded
    this.#onTooLarge = onTooLarge
    const hasLabelLimits = rules.labelLimit > 0 || rules.labelNameLengthLimit > 0 || rules.labelValueLengthLimit > 0
    this.storedNames = relabeling.empty ? null : new StoredNames()
    this.#sampleBytes = hasLabelLimits || !relabeling.empty ? null : new SampleBytes(targetLabels)
  }

  /**
   * The labels to store for the line that was read, in the storage's encoding. The bytes are valid until the next call.
   * Returns null if the fast path cannot handle the line. The caller must then call `of`.
   */
  bytesOf(reader: LineReader, view: DataView, type: MetricType): Uint8Array | null {
    return this.#sampleBytes === null ? null : this.#sampleBytes.of(reader, view, type)
  }

  /**
   * The labels to store for a series that the target exposes.
   * @param exposed sorted labels. Empty values count as missing labels, but with honor_labels they also remove the
   * target's label.
   * @returns null if relabelling drops the series, or if it is too large. Throws PromhiveError SCRAPE if the whole
   * scrape must fail.
   */
  of(exposed: Labels): Labels | null {
    // Parsers keep one label more than a series may have, which is enough to notice that there are too many.
    if (exposed.length / 2 > limits.labelsPerSeriesMax) return this.#refuseAsTooLarge(exposed)
    for (let i = 2; i < exposed.length; i += 2) {
      if (exposed[i] === exposed[i - 2])
        throw scrapeError(`label name ${quote(exposed[i]!)} is not unique: invalid sample`)
    }

    const labels = this.#relabeling.apply(this.withTargetLabels(exposed))
    const isDropped = labels === null || labels.length === 0
    this.storedNames?.note(metricName(exposed), isDropped ? null : metricName(labels))
    return isDropped ? null : this.checked(labels)
  }

  /** Merges the labels of the target into the exposed ones. */
  withTargetLabels(exposed: Labels): Labels {
    return this.#rules.honorLabels
      ? this.#withEnforcedLabel(mergeHonoring(exposed, this.#targetLabels))
      : mergeOverriding(exposed, this.#targetLabels)
  }

  /** Another exposed value of that label moves to `exported_<name>`, so that the series stay distinct. */
  #withEnforcedLabel(merged: Labels): Labels {
    const { enforcedLabel = '' } = this.#rules
    if (enforcedLabel === '') return merged
    const value = labelValue(this.#targetLabels, enforcedLabel)
    return labelValue(merged, enforcedLabel) === value ? merged : mergeOverriding(merged, [enforcedLabel, value])
  }

  /**
   * Checks labels, and returns them; null if they are too large. Throws PromhiveError SCRAPE if the whole scrape must
   * fail.
   */
  checked(labels: Labels): Labels | null {
    this.#validate(labels)
    const isTooLarge =
      labels.length / 2 > limits.labelsPerSeriesMax || storedBytes(labels) > limits.labelBytesPerSeriesMax
    return isTooLarge ? this.#refuseAsTooLarge(labels) : labels
  }

  #refuseAsTooLarge(labels: Labels): null {
    const name = metricName(labels)
    const { labelsPerSeriesMax, labelBytesPerSeriesMax } = limits
    this.#onTooLarge(
      `metric ${shorten(name)}: more than ${labelsPerSeriesMax} labels or ${labelBytesPerSeriesMax} bytes of them`,
    )
    return null
  }

  #validate(labels: Labels): void {
    const isLegacy = this.#rules.metricNameValidationScheme === 'legacy'
    const name = metricName(labels)
    if (name === '') throw scrapeError('missing metric name (__name__ label)')

    const isValidLabelName = isLegacy ? isLegacyLabelName : isUtf8Name
    let isValid = isLegacy ? isLegacyMetricName(name) : isUtf8Name(name)
    for (let i = 0; i < labels.length && isValid; i += 2) {
      isValid = isValidLabelName(labels[i]!) && labels[i + 1]!.isWellFormed()
    }
    if (!isValid) throw scrapeError(`invalid metric name or label names: ${printLabels(labels)}`)
    this.#checkLimits(labels, name)
  }

  #checkLimits(labels: Labels, metric: string): void {
    const { labelLimit, labelNameLengthLimit, labelValueLengthLimit } = this.#rules
    if (labelLimit === 0 && labelNameLengthLimit === 0 && labelValueLengthLimit === 0) return

    const name = shorten(metric)
    const count = labels.length / 2
    if (labelLimit > 0 && count > labelLimit) {
      throw this.#limitError(`label_limit exceeded (metric: ${name}, number of labels: ${count}, limit: ${labelLimit})`)
    }

    for (let i = 0; i < labels.length; i += 2) {
      if (labelNameLengthLimit > 0) {
        const length = utf8Length(labels[i]!)
        if (length > labelNameLengthLimit) {
          throw this.#limitError(
            `label_name_length_limit exceeded (metric: ${name}, label name: ${shorten(labels[i]!)}, ` +
              `length: ${length}, limit: ${labelNameLengthLimit})`,
          )
        }
      }
      if (labelValueLengthLimit > 0) {
        const length = utf8Length(labels[i + 1]!)
        if (length > labelValueLengthLimit) {
          throw this.#limitError(
            `label_value_length_limit exceeded (metric: ${name}, label name: ${shorten(labels[i]!)}, ` +
              `value: ${quote(shorten(labels[i + 1]!))}, length: ${length}, limit: ${labelValueLengthLimit})`,
          )
        }
      }
    }
  }

  #limitError(message: string): PromhiveError {
    this.#onLimitExceeded()
    return scrapeError(message)
  }
}

function scrapeError(message: string): PromhiveError {
  return new PromhiveError('SCRAPE', message)
}

/** Shortens a text for an error message. */
function shorten(text: string): string {
  return text.length <= shownLengthMax ? text : Array.from(text).slice(0, shownLengthMax).join('')
}

/** The labels' size in the storage's encoding (src/core/model/label-bytes.ts). Exact only if it is near the limit. */
function storedBytes(labels: Labels): number {
  // An upper bound first: UTF-8 takes at most three bytes for each character, and so does a text's length.
  let upperBound = 0
  for (const part of labels) upperBound += part.length * 3 + 3
  if (upperBound <= limits.labelBytesPerSeriesMax) return upperBound

  let bytes = 0
  for (const part of labels) {
    const length = utf8Length(part)
    // The length precedes the text as a varint, which has seven bits in each byte.
    let lengthBytes = 3
    if (length < 2 ** 7) lengthBytes = 1
    else if (length < 2 ** 14) lengthBytes = 2
    bytes += lengthBytes + length
  }
  return bytes
}

/** Exposed labels win. Labels of the target are added only if they are not exposed at all. */
function mergeHonoring(exposed: Labels, targetLabels: Labels): Labels {
  const out: string[] = []
  let targetIndex = 0
  for (let i = 0; i < exposed.length; i += 2) {
    const name = exposed[i]!
    for (; targetIndex < targetLabels.length && compareText(targetLabels[targetIndex]!, name) < 0; targetIndex += 2)
      out.push(targetLabels[targetIndex]!, targetLabels[targetIndex + 1]!)
    if (targetIndex < targetLabels.length && targetLabels[targetIndex] === name) targetIndex += 2
    if (exposed[i + 1] !== '') out.push(name, exposed[i + 1]!)
  }
  for (; targetIndex < targetLabels.length; targetIndex += 2)
    out.push(targetLabels[targetIndex]!, targetLabels[targetIndex + 1]!)
  return out
}

/**
 * Labels of the target win. An exposed label with the same name is renamed to `exported_<name>`, repeatedly until the
 * name is free.
 */
function mergeOverriding(exposed: Labels, targetLabels: Labels): Labels {
  const out: string[] = []
  let conflicts: string[] | null = null
  let targetIndex = 0
  for (let i = 0; i < exposed.length; i += 2) {
    const name = exposed[i]!
    for (; targetIndex < targetLabels.length && compareText(targetLabels[targetIndex]!, name) < 0; targetIndex += 2)
      out.push(targetLabels[targetIndex]!, targetLabels[targetIndex + 1]!)
    if (exposed[i + 1] === '') continue
    const isConflict = targetIndex < targetLabels.length && targetLabels[targetIndex] === name
    if (isConflict) {
      conflicts ??= []
      conflicts.push(name, exposed[i + 1]!)
    } else out.push(name, exposed[i + 1]!)
  }
  for (; targetIndex < targetLabels.length; targetIndex += 2)
    out.push(targetLabels[targetIndex]!, targetLabels[targetIndex + 1]!)
  return conflicts === null ? out : withExported(out, conflicts)
}

/** Renames shorter names first. So if both `a` and `exported_a` conflict, they get the same names as in Prometheus. */
function withExported(merged: string[], conflicts: string[]): Labels {
  const valueByName = new Map<string, string>()
  for (let i = 0; i < merged.length; i += 2) valueByName.set(merged[i]!, merged[i + 1]!)
  const pairs: [string, string][] = []
  for (let i = 0; i < conflicts.length; i += 2) pairs.push([conflicts[i]!, conflicts[i + 1]!])
  pairs.sort(([a], [b]) => a.length - b.length)

  for (const [name, value] of pairs) {
    let freeName = `exported_${name}`
    while (valueByName.has(freeName)) freeName = `exported_${freeName}`
    valueByName.set(freeName, value)
  }
  return [...valueByName].sort(([a], [b]) => compareText(a, b)).flat()
}

/**
 * Labels of a report series (`up`, `scrape_duration_seconds` …): those of the target, with the metric name.
 * The target has no label `__name__`, because names that begin with `__` are not public.
 */
export function reportLabels(name: string, targetLabels: Labels): Labels {
  const out: string[] = []
  let isNamePlaced = false
  for (let i = 0; i < targetLabels.length; i += 2) {
    if (!isNamePlaced && compareText('__name__', targetLabels[i]!) < 0) {
      out.push('__name__', name)
      isNamePlaced = true
    }
    out.push(targetLabels[i]!, targetLabels[i + 1]!)
  }
  if (!isNamePlaced) out.push('__name__', name)
  return out
}
