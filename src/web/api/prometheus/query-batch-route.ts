// The route that takes several queries in one request (protocols/http/dashboards/query-batch.ts). Caller, right and
// scope are those of the request. Each query then runs through the handler that would serve it alone, so it has its own
// limits, timeout, line in the query log and costs.
import {
  queryBatchApi,
  queryBatchLimits,
  type BatchedQuery,
} from '../../../../protocols/http/dashboards/query-batch.ts'
import { panelHeaders } from '../../../../protocols/http/usage/query-costs.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { parsingCosts } from '../../../core/base/memory/text-cost.ts'
import { fail, list, object, oneOf, text, withDefault, type Shape } from '../../../core/base/shape.ts'
import { failureOf, type ApiResponse } from '../edge/envelope.ts'
import { badRequest, Form } from '../edge/form.ts'
import type { BodySource } from '../edge/read-body.ts'
import { responseLines } from '../edge/response-lines.ts'
import type { ApiRequest, Route } from '../edge/routes.ts'
import { documentText } from '../edge/saved-documents.ts'
import { queryHandlers, type QueryEdge } from './query-routes.ts'

/** An object of strings. `isAllowed` says which names it may have. */
function textsByName(isAllowed: (name: string) => boolean): Shape<Record<string, string>> {
  return (value, path) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) fail(path, 'not an object')
    for (const [name, member] of Object.entries(value)) {
      if (!isAllowed(name)) fail(`${path}.${name}`, 'can only be set for the whole request')
      text(member, `${path}.${name}`)
    }
    return value as Record<string, string>
  }
}

const headersOfQuery: readonly string[] = Object.values(panelHeaders)

// The scope is that of the request. Ignoring a query's own tenant or filter would give it more series than it expects
const batchShape = object({
  queries: list(
    object({
      kind: oneOf(['instant', 'range']),
      parameters: textsByName((name) => !/^extra_(label|filters)/.test(name)),
      headers: withDefault(
        textsByName((name) => headersOfQuery.includes(name)),
        {},
      ),
    }),
  ),
})

export function queryBatchRoute(edge: QueryEdge): Route {
  return {
    methods: ['POST'],
    readsOnly: true,
    path: `/${queryBatchApi}`,
    right: 'read',
    forTenants: true,
    api: true,
    serverOnly: true,
    ownBody: true,
    handler: async (request) => {
      // The queries stay in memory until the response ends, which is long after this handler
      const memory = request.memory.another()
      try {
        const queries = await readQueries({ raw: request.raw, memory })
        const handlers = queries.map((query) => () => runQuery(edge, request, query))
        return responseLines({ handlers, clock: edge.clock, onClose: () => memory.release() })
      } catch (thrown) {
        memory.release()
        throw thrown
      }
    },
  }
}

async function readQueries(source: BodySource): Promise<readonly BatchedQuery[]> {
  const { bodyBytesMax, queriesMax } = queryBatchLimits
  const body = await documentText(source, bodyBytesMax, 'batch of queries', parsingCosts.alerts)
  let queries: readonly BatchedQuery[]
  try {
    queries = batchShape(JSON.parse(body), '').queries
  } catch (thrown) {
    throw badRequest(`cannot read the batch of queries: ${messageOf(thrown)}`)
  }

  if (queries.length <= queriesMax) return queries
  const reason = `it has ${queries.length} queries, and the limit is ${queriesMax}`
  throw new PromhiveError('TOO_LARGE', `cannot read the batch of queries: ${reason}`)
}

/** Resolves with the query's result or its error. */
async function runQuery(edge: QueryEdge, batch: ApiRequest, query: BatchedQuery): Promise<ApiResponse> {
  const { kind, parameters, headers = {} } = query
  // As in a form's body, the query's own parameters precede those of the URL
  const form = new Form()
  for (const [name, value] of Object.entries(parameters)) form.append(name, value)
  form.add(batch.query)
  const header = (name: string): string => headers[name] ?? batch.header(name)

  const memory = batch.memory.another()
  try {
    return await queryHandlers[kind](edge, { ...batch, form, header, memory })
  } catch (thrown) {
    return failureOf(thrown, edge.logger)
  } finally {
    memory.release()
  }
}
