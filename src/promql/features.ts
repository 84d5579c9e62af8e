// The flags that switch on parts of PromQL, and the lists in /api/v1/features.

import type { PromqlFeatures } from './ast.ts'
import { functionSignatures } from './functions/signatures.ts'
import { aggregateWords, modifierWords } from './lex/token.ts'

/** Reads names of --enable-feature, and ignores those that do not concern PromQL. */
export function promqlFeatures(names: Iterable<string>): PromqlFeatures {
  const on = new Set(names)
  return Object.freeze({
    experimentalFunctions: on.has('promql-experimental-functions'),
    binopFillModifiers: on.has('promql-binop-fill-modifiers'),
    printsUnquotedNames: on.has('promql-unquoted-utf8-names'),
    delayedNameRemoval: on.has('promql-delayed-name-removal'),
    nativeAsClassic: on.has('promql-native-histograms-as-classic'),
    useStartTimestamps: on.has('use-start-timestamps'),
    typeAndUnitLabels: on.has('type-and-unit-labels'),
    perStepStats: on.has('promql-per-step-stats'),
  })
}

type Flags = Record<string, boolean>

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
  for (const sign of '!= !~ % * + - / < </ <= == =~ > >/ >= @ ^ and atan2 bitand bitor bitxor or unless'.split(' '))
    operators[sign] = true
  for (const word of aggregateWords) operators[word] = !word.startsWith('limit') || features.experimentalFunctions
  const functions: Flags = {}
  for (const { name, experimental } of functionSignatures.values())
    functions[name] = !experimental || features.experimentalFunctions
  return { promql: inNameOrder(promql), operators: inNameOrder(operators), functions: inNameOrder(functions) }
}

function inNameOrder(flags: Flags): Flags {
  return Object.fromEntries(Object.entries(flags).sort(([a], [b]) => (a < b ? -1 : 1)))
}
