// The HTTP route between the nodes of a hive. The web configuration's users do not apply to it, so it checks the hive's secret first.
import { timingSafeEqual } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { peerSecretHeader } from '../../../protocols/bus/peer-message.ts'
import { readBody } from '../../api/edge/read-body.ts'
import { utf8Bytes } from '../../base/bytes.ts'
import { Cancel, type Cancellation } from '../../base/cancel.ts'

const requestBytesMax = 64 << 20

type Reply = Readonly<{ status: number; body: Uint8Array }>
type Responder = Readonly<{ respond(secret: string, body: Uint8Array, gone: Cancellation): Promise<Reply> }>

/** The response to a wrong secret; null if it is correct. */
export function secretRefusal(secret: string, hiveSecret: string): Reply | null {
  const [given, wanted] = [utf8Bytes(secret), utf8Bytes(hiveSecret)]
  const isCorrect = given.length === wanted.length && timingSafeEqual(given, wanted)
  return isCorrect ? null : { status: 403, body: utf8Bytes('this is for nodes of the hive') }
}

export async function servePeer(node: Responder, hiveSecret: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const gone = new Cancel()
  response.once('close', () => gone.cancel())
  const secret = String(request.headers[peerSecretHeader] ?? '')
  let reply = secretRefusal(secret, hiveSecret)
  if (reply === null) {
    const body = await readBody(request, requestBytesMax).catch(() => null)
    reply = body === null ? { status: 413, body: utf8Bytes('the request is too large') } : await node.respond(secret, body.bytes, gone)
    body?.release()
  }
  if (gone.aborted) return
  response.writeHead(reply.status, { 'content-type': 'application/octet-stream', 'content-length': reply.body.length })
  response.end(reply.body)
}
