// Metadata of the series that a recording rule writes: the rule's `metadata`, and with
// --enable-feature=auto-recording-metadata also what follows from its expression and samples. Source: prometheus
// rules/recording.go.
import { counterReset, type Histogram } from '../../core/model/histogram.ts'
import { labelValue, metricName, type Labels } from '../../core/model/labels.ts'
import {
  isMetricType,
  metricTypeLabel,
  metricUnitLabel,
  type Metadata,
  type MetricType,
} from '../../core/model/metadata.ts'
import type { Expr } from '../../promql/ast.ts'
import { valueType } from '../../promql/check.ts'
import { selectingAggregates } from '../../promql/kept-labels.ts'

const noMetadata: Metadata = { type: 'unknown', unit: '', help: '' }

/** How a rule's samples get their metadata. */
export type MetadataRule = Readonly<{
  /** As written in the file. */
  given: Metadata | null
  /** Whether the expression returns stored series unchanged. Null: no metadata is derived from the expression. */
  keepsSeries: boolean | null
  /**
   * --enable-feature=type-and-unit-labels: series have labels for their type and unit, and recorded series get them,
   * too.
   */
  isLabelled: boolean
}>
export const plainMetadata: MetadataRule = { given: null, keepsSeries: null, isLabelled: false }

/** Whether metadata is derived from the expression and its samples (--enable-feature=auto-recording-metadata). */
export const derivesMetadata = (rule: MetadataRule): boolean => rule.keepsSeries !== null

/** @param labels of the sample in the query's result. */
export function recordedMetadata(rule: MetadataRule, labels: Labels, histogram: Histogram | null): Metadata {
  const given = rule.given ?? noMetadata
  if (!derivesMetadata(rule)) return given

  const isHistogram = histogram !== null
  const isStoredSeries = rule.keepsSeries && metricName(labels) !== ''
  const stored = isStoredSeries ? storedMetadata(labels, isHistogram, rule.isLabelled) : noMetadata
  const fittingType = [given.type, stored.type].find((candidate) => fitsSample(candidate, isHistogram))
  const type = fittingType ?? typeOfSample(histogram)
  return { type, unit: given.unit || stored.unit, help: given.help }
}

function typeOfSample(histogram: Histogram | null): MetricType {
  if (histogram === null) return 'gauge'
  return histogram.counterReset === counterReset.gauge ? 'gaugehistogram' : 'histogram'
}

/**
 * Whether the type fits the sample. Floats fit every known type, because a classic histogram consists of float series.
 */
function fitsSample(type: MetricType, isHistogram: boolean): boolean {
  return isHistogram ? type === 'histogram' || type === 'gaugehistogram' : type !== 'unknown'
}

/** The metadata that a selected series shows in its labels or its name. */
function storedMetadata(labels: Labels, isHistogram: boolean, isLabelled: boolean): Metadata {
  const typeLabel = isLabelled ? labelValue(labels, metricTypeLabel) : ''
  const type = isMetricType(typeLabel) ? typeLabel : 'unknown'
  const unit = isLabelled ? labelValue(labels, metricUnitLabel) : ''
  return { type: type === 'unknown' && !isHistogram ? typeByName(metricName(labels)) : type, unit, help: '' }
}

/**
 * The type that a suffix of the name implies. `_sum` and `_count` imply none, because both histograms and summaries
 * have them.
 */
function typeByName(name: string): MetricType {
  if (name.endsWith('_total')) return 'counter'
  if (name.endsWith('_bucket')) return 'histogram'
  return name.endsWith('_info') ? 'info' : 'unknown'
}

const sortFunctions: ReadonlySet<string> = new Set(['sort', 'sort_desc', 'sort_by_label', 'sort_by_label_desc'])
const comparisons: ReadonlySet<string> = new Set(['==', '!=', '>', '<', '>=', '<='])

/** Whether an expression only selects, filters or sorts series, so that its result has their metadata. */
export function keepsSeries(expr: Expr): boolean {
  switch (expr.kind) {
    case 'selector':
      return true
    case 'paren':
      return keepsSeries(expr.expr)
    case 'aggregate':
      return selectingAggregates.has(expr.op) && keepsSeries(expr.expr)
    case 'binary': {
      const { op, left, right } = expr
      if (op === 'and' || op === 'unless') return keepsSeries(left)
      if (op === 'or') return keepsSeries(left) && keepsSeries(right)
      if (!comparisons.has(op) || expr.returnBool) return false
      if (valueType(right) === 'scalar') return keepsSeries(left)
      return valueType(left) === 'scalar' && keepsSeries(right)
    }
    case 'call': {
      const [input, targetLabel] = expr.args
      if (sortFunctions.has(expr.func)) return keepsSeries(input!)
      if (expr.func !== 'label_replace' && expr.func !== 'label_join') return false
      if (targetLabel?.kind !== 'string') return false
      const changesMetadata = ['__name__', metricTypeLabel, metricUnitLabel].includes(targetLabel.value)
      return !changesMetadata && keepsSeries(input!)
    }
    default:
      return false
  }
}
