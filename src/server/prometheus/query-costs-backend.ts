// The backend of the query costs API, which shows whose queries load the server. It merges the tables of all nodes.
import { channels } from '../../../protocols/bus/control.ts'
import type { CostEntry, CostTableName } from '../../../protocols/bus/query-costs.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { tenantsWithin } from '../../core/model/usage/requester.ts'
import type { RequestAll } from '../../replication/peers/request-everyone.ts'
import { costReport } from '../../storage/query/costs/report.ts'
import type { QueryService } from '../../storage/query/query-service.ts'
import type { QueryCostsBackend } from '../../web/api/prometheus/usage/query-costs-route.ts'

export type QueryCostsDependencies = Readonly<{
  queries: () => Pick<QueryService, 'costs'>
  scopeLabel: () => string
  /** Null outside a hive. */
  requestAll: () => RequestAll | null
}>

export function queryCostsBackend({ queries, scopeLabel, requestAll }: QueryCostsDependencies): QueryCostsBackend {
  return async ({ by, range, limit, scope }) => {
    // Tests whether this client may see a tenant's costs. The test is null if the scope has further conditions
    const isVisible = scope === undefined ? () => true : tenantsWithin(scope.matchers, scopeLabel())
    if (isVisible === null)
      throw new PromhiveError('FORBIDDEN', 'the costs of a tenant cannot be narrowed by extra_label or extra_filters[]')

    const { costs } = queries()
    const warnings = new Set<string>()
    const read = async (table: CostTableName): Promise<readonly CostEntry[]> => {
      const requestAllNodes = requestAll()
      if (requestAllNodes === null) return costs.list({ table, range })

      // The callback is called for each node that gives no response
      return requestAllNodes(channels.queryCosts, { table, range }, (node) => {
        // Tenants may not see the status of the hive, which includes the names of nodes
        const who = scope === undefined ? `node ${node}` : 'a node'
        warnings.add(`partial response: ${who} does not respond, so the queries that it has received are missing`)
      })
    }

    const report = await costReport({ by, limit, isVisible }, read)
    return { report, sinceMs: costs.sinceMs(range), warnings: [...warnings] }
  }
}
