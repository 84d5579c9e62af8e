// The route that lists the total costs of finished queries, to find the dashboards, callers and rules that load the
// server most.
import {
  costGroupings,
  costRanges,
  queryCostsApi,
  type CostGrouping,
  type CostRange,
  type QueryCostsData,
} from '../../../../../protocols/http/usage/query-costs.ts'
import type { Scope } from '../../../../core/model/scope.ts'
import { success } from '../../edge/envelope.ts'
import type { Form } from '../../edge/form.ts'
import type { Route } from '../../edge/routes.ts'
import { invalidParameter, parseLimit } from '../parameters.ts'
import { timeText } from '../time-text.ts'

/**
 * Adds up the finished queries in the last `range`, with one row for each dashboard, caller or other value of `by`. A
 * `limit` of 0 gives all rows. `scope` restricts the rows to those of a tenant.
 */
export type QueryCostsBackend = (
  request: Readonly<{ by: CostGrouping; range: CostRange; limit: number; scope?: Scope }>,
) => Promise<Readonly<{ report: Omit<QueryCostsData, 'since'>; sinceMs: number; warnings: readonly string[] }>>

const defaultLimit = 20

export function queryCostsRoute(queryCosts: QueryCostsBackend): Route {
  return {
    methods: ['GET'],
    path: `/${queryCostsApi}`,
    right: 'read',
    forTenants: true,
    api: true,
    serverOnly: true,
    handler: async ({ form }) => {
      const { report, sinceMs, warnings } = await queryCosts({
        by: parseChoice(form, 'by', costGroupings),
        range: parseChoice(form, 'range', costRanges),
        limit: form.first('limit') === '' ? defaultLimit : parseLimit(form),
      })
      return success({ since: timeText(Math.round(sinceMs)), ...report } satisfies QueryCostsData, warnings)
    },
  }
}

/** The first choice is the default. */
function parseChoice<T extends string>(form: Form, name: string, choices: readonly T[]): T {
  const given = form.first(name) || choices[0]
  const choice = choices.find((candidate) => candidate === given)
  if (choice === undefined) throw invalidParameter(name, `must be one of ${choices.join(', ')}`)
  return choice
}
