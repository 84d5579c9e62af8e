// Expressions that show the earlier series of a renamed check under its present name. A check reports each of its
// former names, with the time until which it had it. Another check may have taken that name since.
import { formerNameMetric, renameDelayMs } from '../../../../protocols/http/targets/changed-targets.ts'

/** Returns an expression over the series that these matchers select. */
type Expression = (selector: string) => string

type Options = Readonly<{
  chosen?: string
  /** How far the expression looks back, as a number or a variable. */
  windowMs?: string
}>

export const chosenChecks = '{instance=~"$instance"}'

/** These keep a query from reading all checks in order to find the few that were renamed. */
export const renameVariables = [
  { name: 'former', label: 'Former names', query: `label_values(${formerNameMetric}, former_instance)` },
  { name: 'renamed', label: 'Renamed checks', query: `label_values(${formerNameMetric}, instance)` },
].map((variable) => ({ ...variable, isHidden: true }))

/** `end()` would be the start of the last step, and miss a rename since then. */
const atEnd = '@ ${__to:date:seconds}'

const formerLabels = 'former_job, former_instance'

/** For each name that was given up after the window of a step began, the check that had it then. */
const ownersIn = (windowMs: string): string =>
  `bottomk by (${formerLabels}) (1, ${formerNameMetric} ${atEnd} > time() - (${windowMs} + ${renameDelayMs}) / 1000)`

const withFormerLabels = (expr: string): string =>
  `label_replace(label_replace(${expr}, "former_job", "$1", "job", "(.*)"), "former_instance", "$1", "instance", "(.*)")`

/**
 * The results of the chosen checks, under whichever name they had at each step. They lack `machine` and `team`.
 * @param aggregation combines the old and the new series while they overlap.
 */
export function acrossRenames(
  aggregation: 'max' | 'avg' | 'sum',
  expression: Expression,
  { chosen = chosenChecks, windowMs = '0' }: Options = {},
): string {
  const owners = ownersIn(windowMs)
  const resultsOf = (selector: string): string =>
    withFormerLabels(`${aggregation} without (machine, team) (${expression(selector)})`)
  const earlier =
    `${resultsOf('{instance=~"$former"}')} + on (${formerLabels}) group_left (job, instance) 0 * ${owners}` +
    ` and on (job, instance) ${formerNameMetric}${chosenChecks} ${atEnd}`
  const own = `${resultsOf(chosen)} unless on (${formerLabels}) ${owners}`
  return `${aggregation} without (${formerLabels}) (${earlier} or ${own})`
}

/** The number of results of each chosen check that a rename concerns, or their sum, over the time range. */
function totalOverRange(overTime: 'sum_over_time' | 'count_over_time'): string {
  const concerned = '{instance=~"$instance", instance=~"$former|$renamed"}'
  const eachStep = acrossRenames('sum', (selector) => `${overTime}(probe_success${selector}[$__interval])`, {
    chosen: concerned,
    windowMs: '$__interval_ms',
  })
  // The offset includes the step that has begun
  return `sum_over_time(${eachStep}[$__range:$__interval] offset -$__interval)`
}

/** The share of successful probes. Checks that no rename concerns need no subquery. */
export const availability =
  `${totalOverRange('sum_over_time')} / ${totalOverRange('count_over_time')}` +
  ` or ignoring (machine, team) avg_over_time(probe_success${chosenChecks}[$__range])`
