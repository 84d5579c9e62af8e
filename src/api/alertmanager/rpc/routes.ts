// Alertmanager's experimental API of remote procedures. Clients of Connect and gRPC-Web use paths below /api/, those of gRPC paths at the root, without the route prefix.
// Source: alertmanager api/api.go.
import type { MetricsRegistry } from '../../../base/metrics.ts'
import type { EdgeClock, Route } from '../../edge/routes.ts'
import type { AlertmanagerBackend } from '../backend.ts'
import type { VersionInfo } from '../status-routes.ts'
import { Calls, type RpcLimits } from './calls.ts'
import { procedures } from './procedures.ts'
import { procedureHandler } from './serve.ts'
import { grpcStatus, RpcProblem } from './wire.ts'

/** @param closing aborts when the server begins to stop. */
export function rpcRoutes(
  backend: AlertmanagerBackend,
  versionInfo: VersionInfo,
  most: RpcLimits,
  tools: Readonly<{ clock: EdgeClock; metrics: MetricsRegistry }>,
  closing: AbortSignal,
): Readonly<{ web: readonly Route[]; grpc: readonly Route[] }> {
  const calls = new Calls(most, tools, closing)
  const web = procedures(backend, versionInfo).map((procedure): Route => {
    const path = `/${procedure.service}/${procedure.name}`
    return {
      methods: procedure.readsOnly ? ['GET', 'POST'] : ['POST'],
      readsOnly: procedure.readsOnly,
      path: `/api${path}`,
      label: path,
      handler: procedureHandler(procedure, calls, most),
      api: true,
      ownBody: true,
    }
  })
  const grpc = web.map((route): Route => ({ ...route, methods: ['POST'], path: route.label!, api: false }))
  return { web, grpc: [...grpc, unknownProcedure] }
}

const unknownProcedure: Route = {
  methods: ['POST'],
  path: '*',
  label: 'unmatched',
  handler: () => async (response) => {
    response.writeHead(200, { 'Content-Type': 'application/grpc' })
    response.addTrailers(grpcStatus(new RpcProblem('unimplemented', 'unknown Connect procedure')))
    response.end()
  },
  api: false,
  ownBody: true,
}
