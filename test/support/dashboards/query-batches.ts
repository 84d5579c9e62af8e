// Sends several queries in one request, as dashboards do, and finds the queries in a browser's requests.
import { queryBatchApi } from '../../../protocols/http/dashboards/query-batch.ts'

export const instant = (query, more = {}) => ({ kind: 'instant', parameters: { query, ...more } })

export function postBatch(url, queries, { search = '', ...init } = {}): Promise<Response> {
  return fetch(`${url}/${queryBatchApi}${search}`, { method: 'POST', body: JSON.stringify({ queries }), ...init })
}

/** The responses, in the order of the queries. */
export async function batchResponses(url, queries, options = {}) {
  const text = await (await postBatch(url, queries, options)).text()
  const lines = (text.match(/.+/g) ?? []).map((line) => JSON.parse(line))
  return lines.sort((a, b) => a.index - b.index).map(({ response }) => response)
}

/** The expressions that a request of Playwright sends, alone or as a batch. */
export function expressionsOf(request): string[] {
  const url = new URL(request.url())
  if (!url.pathname.endsWith(queryBatchApi)) return url.searchParams.getAll('query')
  return request.postDataJSON().queries.map(({ parameters }) => parameters.query)
}
