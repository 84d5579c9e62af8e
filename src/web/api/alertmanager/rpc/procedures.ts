// Alertmanager's remote procedures: status of the server and its cluster, health checks, and reflection.
// Source: alertmanager api/connect/status.go, connectrpc.com/grpchealth.
import { timestampFromMs } from '@bufbuild/protobuf/wkt'
import { Code, ConnectError, type HandlerContext } from '@connectrpc/connect'
import type { AlertmanagerBackend } from '../backend.ts'
import type { VersionInfo } from '../status-routes.ts'
import { reflector, type ReflectionRequest } from './reflection.ts'

const statusService = 'status.v3alpha.StatusService'
/** SERVING in the protobuf enum HealthCheckResponse.ServingStatus. */
const serving = 1
/** The values of the protobuf enum ClusterStatus.State. */
const clusterStates: Readonly<Record<string, number>> = { disabled: 1, settling: 2, ready: 3 }

/**
 * The implementations by the names of their methods.
 * @param touch restarts the idle timeout of a stream, and is called for each of its messages.
 */
export function procedures(
  backend: AlertmanagerBackend,
  versionInfo: VersionInfo,
  touch: () => void,
): Readonly<Record<string, unknown>> {
  return {
    GetStatus(_: object, { responseHeader }: HandlerContext) {
      responseHeader.set('Cache-Control', 'no-store')
      return { status: statusOf(backend, versionInfo) }
    },
    Check: health,
    /** Sends the state once, because it never changes, and then nothing until the call ends. */
    async *Watch(request: Readonly<{ service: string }>, { signal }: HandlerContext) {
      touch()
      yield health(request)
      if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve))
      throw signal.reason
    },
    async *ServerReflectionInfo(requests: AsyncIterable<ReflectionRequest>, { signal }: HandlerContext) {
      const respond = reflector([statusService])
      for await (const request of requests) {
        signal.throwIfAborted()
        touch()
        yield respond(request)
      }
    },
  }
}

function health({ service }: Readonly<{ service: string }>): object {
  // '' asks about the whole server
  if (service !== '' && service !== statusService) throw new ConnectError(`unknown service ${service}`, Code.NotFound)
  return { status: serving }
}

function statusOf({ configYaml, peer, startedMs }: AlertmanagerBackend, versionInfo: VersionInfo): object {
  const isClusterDisabled = peer.status() === 'disabled'
  const peers = isClusterDisabled ? [] : [...peer.members()].sort((a, b) => (a.name < b.name ? -1 : 1))
  return {
    versionInfo,
    config: { original: configYaml },
    cluster: { name: isClusterDisabled ? '' : peer.name, state: clusterStates[peer.status()], peers },
    startTime: timestampFromMs(Math.floor(startedMs)),
  }
}
