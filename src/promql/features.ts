// The flags that switch on parts of PromQL, and the lists in /api/v1/features.

import type { PromqlFeatures } from './ast.ts'
import { functionSignatures } from './functions/signatures.ts'
import { aggregateWords, modifierWords } from './lex/token.ts'

/** Reads names of --enable-feature, and ignores those that do not concern PromQL. */
export function promqlFeatures(names: Iterable<string>): PromqlFeatures {
  const enabled = new Set(names)
  return Object.freeze({
    experimentalFunctions: enabled.has('promql-experimental-functions'),
    binopFillModifiers: enabled.has('promql-binop-fill-modifiers'),
    printsUnquotedNames: enabled.has('promql-unquoted-utf8-names'),
    delayedNameRemoval: enabled.has('promql-delayed-name-removal'),
    nativeAsClassic: enabled.has('promql-native-histograms-as-classic'),
    useStartTimestamps: enabled.has('use-start-timestamps'),
    typeAndUnitLabels: enabled.has('type-and-unit-labels'),
    perStepStats: enabled.has('promql-per-step-stats'),
  })
}

type Flags = Record<string, boolean>

const operatorNames = '!= !~ % * + - / < </ <= == =~ > >/ >= @ ^ and atan2 bitand bitor bitxor or unless'.split(' ')

/**
 * The lists of keywords, operators and functions in /api/v1/features (`promql`, `promql_operators`,
 * `promql_functions`), sorted by name.
 */
export function promqlFeatureFlags(features: PromqlFeatures): { promql: Flags; operators: Flags; functions: Flags } {
  const promql: Flags = {
    at_modifier: true,
    delayed_name_removal: features.delayedNameRemoval,
    duration_expr: true,
    negative_offset: true,
    per_query_lookback_delta: true,
    per_step_stats: features.perStepStats,
    subqueries: true,
    type_and_unit_labels: features.typeAndUnitLabels,
    unquoted_utf8_names: true,
  }
  for (const word of modifierWords) promql[word] = !word.startsWith('fill') || features.binopFillModifiers

  const operators: Flags = {}
  for (const name of operatorNames) operators[name] = true
  // Of the aggregations, only limitk and limit_ratio are experimental
  for (const word of aggregateWords) operators[word] = !word.startsWith('limit') || features.experimentalFunctions

  const functions: Flags = {}
  for (const { name, experimental } of functionSignatures.values())
    functions[name] = !experimental || features.experimentalFunctions

  return { promql: inNameOrder(promql), operators: inNameOrder(operators), functions: inNameOrder(functions) }
}

function inNameOrder(flags: Flags): Flags {
  return Object.fromEntries(Object.entries(flags).sort(([a], [b]) => (a < b ? -1 : 1)))
}
