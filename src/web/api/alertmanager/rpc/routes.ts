// Alertmanager's experimental API of remote procedures. Clients of Connect and gRPC-Web use paths below /api/, those of
// gRPC paths at the root, without the route prefix. The code that serves them is loaded with the first call.
// Source: alertmanager api/api.go.
import { servedFiles } from '../../../../../protocols/rpc/files.ts'
import type { MetricsRegistry } from '../../../../core/base/metrics.ts'
import type { EdgeClock, Route } from '../../edge/routes.ts'
import type { AlertmanagerBackend } from '../backend.ts'
import type { VersionInfo } from '../status-routes.ts'
import { callLimiter, type RpcLimits } from './calls.ts'

/**
 * Returns each procedure twice: in `web` for Connect and gRPC-Web, and in `grpc` for gRPC.
 * @param closing aborts when the server begins to stop.
 */
export function rpcRoutes(
  backend: AlertmanagerBackend,
  versionInfo: VersionInfo,
  limits: RpcLimits,
  tools: Readonly<{ clock: EdgeClock; metrics: MetricsRegistry }>,
  closing: AbortSignal,
): Readonly<{ web: readonly Route[]; grpc: readonly Route[] }> {
  const limiter = callLimiter(limits, tools, closing)
  const services = servedFiles.flatMap((file) =>
    Object.entries(file.services).map(([name, methods]) => [`${file.package}.${name}`, methods] as const),
  )

  const web = services.flatMap(([service, methods]) =>
    Object.entries(methods).map(([name, { serverStream = false, readsOnly = false }]): Route => {
      const procedure = {
        service,
        name,
        limits,
        backend,
        versionInfo,
        admit: limiter({ service, name, isStream: serverStream }),
      }
      return {
        methods: readsOnly ? ['GET', 'POST'] : ['POST'],
        readsOnly,
        path: `/api/${service}/${name}`,
        // Health checks are open to everybody. The others need the right to read, because GetStatus returns the
        // configuration, and no further right, because they change nothing.
        right: service.startsWith('grpc.health.') ? 'none' : 'read',
        label: `/${service}/${name}`,
        handler: async (request) => {
          const { serve } = await import('./serve.ts')
          // A handler that returns a function writes the raw response itself
          return (response) => serve(procedure, request, response)
        },
        api: true,
        ownBody: true,
      }
    }),
  )

  // A route's `label`, its name in metrics, is the path without /api, which is the path for gRPC
  const grpc = web.map((route): Route => ({ ...route, methods: ['POST'], path: route.label!, api: false }))
  return { web, grpc: [...grpc, unknownProcedure] }
}

/** Responds to all other calls of gRPC with the status 12, UNIMPLEMENTED. */
const unknownProcedure: Route = {
  methods: ['POST'],
  path: '*',
  right: 'none',
  label: 'unmatched',
  handler: () => async (response) => {
    response.writeHead(200, { 'Content-Type': 'application/grpc' })
    response.addTrailers({ 'Grpc-Status': '12', 'Grpc-Message': 'unknown Connect procedure' })
    response.end()
  },
  api: false,
  ownBody: true,
}
