// Templates in labels and annotations of alerting rules.
// They have `.Labels`, `.ExternalLabels`, `.ExternalURL`, `.Value`, and variables with the same values.
import type { Histogram } from '../../core/model/histogram.ts'
import { printHistogram } from '../../core/model/histogram-text.ts'
import { labelPairs } from '../../core/model/labels.ts'
import type { ParsedTemplate } from './expand.ts'
import { parseTemplate } from './expand.ts'
import type { TemplateEnv } from './functions.ts'
import { prometheusFunctions, queryResult } from './functions.ts'
import { MapValue, PrintedValue, StructValue, type ListValue } from './value.ts'

/**
 * Prepended to each alert template. As in Prometheus, it is part of the text, so it counts in the columns of error
 * messages.
 */
const variableDeclarations =
  '{{$labels := .Labels}}{{$externalLabels := .ExternalLabels}}{{$externalURL := .ExternalURL}}{{$value := .Value}}'

/** Parses a label or an annotation of the alert `alertName`. Texts without actions need no template: see isPlain. */
export function parseAlertTemplate(alertName: string, text: string): ParsedTemplate<TemplateEnv> {
  return parseTemplate(`__alert_${alertName}`, variableDeclarations + text, prometheusFunctions)
}

/** Whether a text expands to itself. */
export function isPlain(text: string): boolean {
  return !text.includes('{{')
}

/** The name of the data's Go type, which error messages contain. */
const dataType =
  'struct { Labels map[string]string; ExternalLabels map[string]string; ExternalURL string; Value interface {} }'
/** The fields that Go declares as `interface {}`. This matters only for error messages. */
const interfaceFields = new Set(['Value'])

/** The data of an alert template. `labels` are flat pairs; `value` comes from templateValue. */
export function alertTemplateData(
  labels: readonly string[],
  externalLabels: MapValue,
  externalUrl: string,
  value: unknown,
): StructValue {
  const fields = new Map<string, unknown>([
    ['Labels', labelsMap(labels)],
    ['ExternalLabels', externalLabels],
    ['ExternalURL', externalUrl],
    ['Value', value],
  ])
  return new StructValue(fields, dataType, { interfaceFields })
}

export function labelsMap(labels: readonly string[]): MapValue {
  return new MapValue(new Map(labelPairs(labels)))
}

/** The value of a sample for templates. */
export function templateValue(value: number, histogram: Histogram | null): unknown {
  if (histogram === null) return value
  const { count, sum, schema, zeroCount, zeroThreshold } = histogram
  const fields = { Count: count, Sum: sum, Schema: BigInt(schema), ZeroCount: zeroCount, ZeroThreshold: zeroThreshold }
  return new PrintedValue('*histogram.FloatHistogram', printHistogram(histogram), new Map(Object.entries(fields)))
}

/** The result of a query for templates. */
export function templateSamples(
  labels: readonly (readonly string[])[],
  values: Float64Array,
  histograms: readonly (Histogram | null)[] | undefined,
): ListValue {
  const rows = labels.map((pairs, i) => ({
    labels: new Map(labelPairs(pairs)),
    value: templateValue(values[i]!, histograms?.[i] ?? null),
  }))
  return queryResult(rows)
}
