// GET /federate: the newest samples of selected series in an exposition format (protocols/exposition/federation.ts).
import { federationBytes, federationPieces } from '../../../../protocols/exposition/federation.ts'
import { negotiate } from '../../../../protocols/exposition/metric-format.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { labelPairs } from '../../../core/model/labels.ts'
import { type ApiResponse, plainError } from '../edge/envelope.ts'
import type { Route } from '../edge/routes.ts'
import type { Edge } from './backend.ts'
import { noLimit, parsePartialResponse } from './parameters.ts'
import { reservedResponse } from './reserved-response.ts'

/** A larger response is generated piece by piece while the client reads it. */
const unstreamedBytesMax = 1 << 20

/** What the error tells users to do if the response does not fit into the memory for queries. */
const memoryAdvice = 'narrow match[]'

function errorStatus({ code }: PromhiveError): number {
  if (code === 'QUERY_LIMIT') return 422
  const isTemporary = code === 'UNAVAILABLE' || code === 'QUERY_TIMEOUT'
  return isTemporary ? 503 : 500
}

/** The metrics of federation. The route is built again for each tenant, and all its instances share them. */
export function federationCounters({ metrics }: Edge) {
  const errors = metrics.counter(
    'prometheus_web_federation_errors_total',
    'Total number of errors that occurred while sending federation responses.',
  )
  const warnings = metrics.counter(
    'prometheus_web_federation_warnings_total',
    'Total number of warnings that occurred while sending federation responses.',
  )
  return { errors, warnings }
}

export function federateRoute(edge: Edge, { errors, warnings }: ReturnType<typeof federationCounters>): Route {
  const { backend, clock, logger } = edge
  return {
    methods: ['GET'],
    path: '/federate',
    right: 'read',
    forTenants: true,
    compress: true,
    handler: async ({ form, header, cancellation }): Promise<ApiResponse> => {
      if (form.problem !== null) return plainError(400, `error parsing form values: ${form.problem}`)
      let selectors
      let partialResponse
      try {
        selectors = form.all('match[]').map((text) => backend.language.selector(text))
        partialResponse = parsePartialResponse(form)
      } catch (thrown) {
        if (thrown instanceof PromhiveError) return plainError(400, thrown.message)
        throw thrown
      }

      const { kind, escaping, contentType } = negotiate(header('accept'))
      if (selectors.length === 0) return { status: 200, contentType, body: '' }

      const endMs = clock.nowMs()
      const query = { matchers: selectors, startMs: endMs - backend.queries.lookbackMs, endMs, limit: noLimit }
      const format = { kind, escaping, external: backend.status.externalLabels() }
      try {
        // The response counts against the memory for queries
        return await reservedResponse(backend.series, cancellation, memoryAdvice, async (reservation) => {
          // `handOver` releases what the storage has reserved for the read, so that the result is not counted twice
          const found = await reservation.handOver(() =>
            backend.series.federate({ ...query, format, partialResponse }, reservation),
          )
          const bytes = federationBytes(found.values)
          reservation.reserve(bytes)
          if (found.warnings.length > 0) warnings.inc(found.warnings.length)
          for (const labels of found.values.flatMap(({ nameless }) => nameless))
            logger.warn({ metric: [...labelPairs(labels)] }, 'Ignoring nameless metric during federation')

          const pieces = federationPieces(found.values, format)
          return bytes > unstreamedBytesMax
            ? { status: 200, contentType, body: [], rest: pieces }
            : { status: 200, contentType, body: [...pieces] }
        })
      } catch (thrown) {
        errors.inc()
        if (!(thrown instanceof PromhiveError)) throw thrown
        return plainError(errorStatus(thrown), thrown.message)
      }
    },
  }
}
