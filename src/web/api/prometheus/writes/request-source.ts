// Tells the clients that write samples from each other, so that the checks for blind spots know whose targets stop.
import type { Http2ServerRequest } from 'node:http2'
import {
  agentIdHeader,
  connectionIdHeader,
  type Channel,
  type WriteClient,
} from '../../../../../protocols/remote/write-client.ts'
import { sha256Hex } from '../../../../core/base/digests.ts'
import type { ApiRequest } from '../../edge/routes.ts'

type Request = Pick<ApiRequest, 'caller' | 'webUser' | 'remoteAddress' | 'scope' | 'header'>

const proxyHeaders = ['x-forwarded-for', 'x-real-ip', 'x-forwarded-proto', 'forwarded', 'via']

export function clientOf(request: Request & Pick<ApiRequest, 'raw'>): WriteClient {
  const { caller, webUser, scope, header } = request
  const login = caller?.name ?? webUser()
  const address = senderAddress(request)
  const userAgent = header('user-agent')

  // The id is the same on all nodes of a hive, and after an upgrade of the client
  const identity = [login, scope?.text ?? '', address, userAgent.replaceAll(/\d[\w.+-]*/g, '')]
  const sourceId = sha256Hex(JSON.stringify(identity)).slice(0, 16)
  const isProcess = header(agentIdHeader) !== ''
  const product = userAgent.split(/[/ ]/, 1)[0]!
  return { sourceId, channel: channelOf(request, sourceId), isProcess, login, address, product }
}

/** The longest-lived thing that carries only the samples of this request's agent. */
function channelOf({ header, raw }: Pick<ApiRequest, 'header' | 'raw'>, sourceId: string): Channel {
  // In a chain of proxies, the named connection may be that of another proxy
  const connectionId = header('x-forwarded-for').includes(',') ? '' : header(connectionIdHeader)
  const id = header(agentIdHeader) || connectionId
  if (id !== '') return sha256Hex(`${sourceId} ${id}`).slice(0, 16)
  // A proxy may use one connection for the requests of all its clients
  if (proxyHeaders.some((name) => header(name) !== '')) return raw
  // In HTTP/2, each request has a socket object of its own
  return (raw as Partial<Pick<Http2ServerRequest, 'stream'>>).stream?.session ?? raw.socket
}

/**
 * The headers of any proxy count, not only those of a trusted one. They grant nothing: a client that forges them can
 * only pass for another with the same login and tenant, whose samples it could write anyway, or choose the
 * node of a hive that decodes its request.
 */
export function senderAddress({ header, remoteAddress }: Request): string {
  const [forwardedFor = ''] = header('x-forwarded-for').split(',')
  // Some load balancers append the client's port, which changes with each connection
  const withoutPort = forwardedFor.trim().replace(/^([\d.]+|\[.*\]):\d+$/, '$1')
  return withoutPort || header('x-real-ip') || remoteAddress
}
