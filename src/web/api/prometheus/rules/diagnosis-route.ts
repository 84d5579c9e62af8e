// The API route that explains why a PromQL expression has no result. Its data is null if there is a result.
import { diagnosisPath, type QueryDiagnosis } from '../../../../../protocols/http/diagnosis.ts'
import type { Cancellation } from '../../../../core/base/cancel.ts'
import { expansionBytes } from '../../../../core/base/memory/regex-size.ts'
import type { Scope } from '../../../../core/model/scope.ts'
import { success } from '../../edge/envelope.ts'
import type { Route } from '../../edge/routes.ts'
import { invalidParameter, optionalTime } from '../parameters.ts'
import { originOf, type EdgeOf, type RequestOrigin } from '../prometheus-edge.ts'

/** The backend must read only the series within `scope`, such as those of a tenant; null allows all. */
export type DiagnosisRequest = Readonly<{ query: string; timeMs: number; scope: Scope | null; origin: RequestOrigin }>
export type DiagnosisBackend = (request: DiagnosisRequest, signal: Cancellation) => Promise<QueryDiagnosis | null>

/** A longer query would block the main thread, which parses it and prints each of its subexpressions. */
const queryLengthMax = 16_384

export function diagnosisRoute(edge: EdgeOf<Readonly<{ diagnose: DiagnosisBackend }>>): Route {
  return {
    methods: ['GET', 'POST'],
    path: diagnosisPath,
    readsOnly: true,
    right: 'read',
    forTenants: true,
    api: true,
    serverOnly: true,
    async handler(request) {
      const { form, scope, memory, cancellation } = request
      const query = form.first('query')
      const timeMs = optionalTime(form, 'time', edge.clock.nowMs())
      if (query.length > queryLengthMax) throw invalidParameter('query', `is longer than ${queryLengthMax} characters`)

      // For compiling the query's regular expressions
      memory.reserve(expansionBytes(query))
      const origin = originOf(edge, request)
      return success(await edge.backend.diagnose({ query, timeMs, scope, origin }, cancellation))
    },
  }
}
