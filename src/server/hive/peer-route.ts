// The HTTP route for requests between the nodes of a hive. The logins of --web.config.file do not apply to it, so it
// checks the hive's secret and the nodes' passwords instead.
import type { IncomingMessage, ServerResponse } from 'node:http'
import {
  decodePeerRequest,
  encodeFailure,
  encodePeerMessage,
  peerPasswordsHeader,
  peerSecretHeader,
  type PeerRequest,
} from '../../../protocols/bus/peer-message.ts'
import { readBody } from '../../web/api/edge/read-body.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { Cancel, type Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { MemberStorageDependencies } from './member-parts.ts'
import { isSameSecret } from './node-passwords.ts'
import { RequestMemory } from '../../web/api/edge/request-memory.ts'

const requestBytesMax = 64 << 20

type Reply = Readonly<{ status: number; body: Uint8Array }>
type Responder = Readonly<{ respond(secret: string, body: Uint8Array, clientGone: Cancellation): Promise<Reply> }>

const refusal: Reply = {
  status: 403,
  body: utf8Bytes('only nodes of the hive may use this path: the secret is missing or wrong'),
}

/** The HTTP side: checks the secret before it reads the body, and cancels the work if the client disconnects. */
export async function servePeer(
  node: Responder,
  { membership: { table }, passwords }: Pick<MemberStorageDependencies, 'membership' | 'passwords'>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const clientGone = new Cancel()
  response.once('close', () => clientGone.cancel())
  const secret = String(request.headers[peerSecretHeader] ?? '')
  const hasPassword = passwords?.admits(String(request.headers[peerPasswordsHeader] ?? ''), table) ?? true

  let reply = hasPassword && isSameSecret(secret, table.secret) ? null : refusal
  if (reply === null) {
    const body = await readBody({ raw: request, memory: new RequestMemory() }, requestBytesMax).catch(() => null)
    if (body === null) {
      reply = { status: 413, body: utf8Bytes('the request is too large') }
    } else {
      reply = await node.respond(secret, body.bytes, clientGone)
      body.release()
    }
  }

  if (clientGone.aborted) return
  response.writeHead(reply.status, { 'content-type': 'application/octet-stream', 'content-length': reply.body.length })
  response.end(reply.body)
}

/**
 * Decodes a request, and encodes its response or failure. It checks the secret too, because simulated nodes do not pass
 * through `servePeer`.
 * @param handle returns undefined while the part that would respond is starting.
 */
export async function respondToPeer(
  { membership, logger }: MemberStorageDependencies,
  secret: string,
  body: Uint8Array,
  handle: (request: PeerRequest) => Promise<unknown> | object | undefined,
): Promise<Reply> {
  try {
    if (!isSameSecret(secret, membership.table.secret)) return refusal

    // A fenced process may no longer act as a member, for example because a newer one has replaced it
    const { fence } = membership
    if (fence !== null) throw new PromhiveError('UNAVAILABLE', fence.why)

    const response = handle(decodePeerRequest(body))
    if (response === undefined) throw new PromhiveError('UNAVAILABLE', 'this node is starting')
    return { status: 200, body: encodePeerMessage(await response) }
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError))
      logger.error(
        { err: thrown instanceof Error ? thrown.stack : String(thrown) },
        'BUG: a request from another node failed',
      )
    return { status: 500, body: encodeFailure(thrown) }
  }
}
