// Requests of other programs, on promhive.<hive>.api.<name>. Unlike the Bus, they are plain NATS requests with one
// reply each.
import type { Msg } from '@nats-io/transport-node'
import { messageOf } from '../../src/core/base/errors.ts'
import type { NatsLink } from './link.ts'
import type { HiveNames } from './names.ts'

/** Resolves to the reply, which must not have more than `bytesMax`. */
export type ServiceHandler = (name: string, body: Uint8Array, bytesMax: number) => Promise<string>

/** NATS gives each request to only one subscriber of a queue group. */
const queueGroup = 'nodes'

/** Responds to requests until the returned function is called. */
export function serveRequests(link: NatsLink, { root }: HiveNames, handler: ServiceHandler): () => void {
  const prefix = `${root}.api.`
  // `_INBOX` is the default of NATS' clients, and `_R_.` is what NATS uses for requests from another account
  const replyPrefixes = ['_INBOX', '_R_.', `${root}.client.`]

  const respond = async (message: Msg): Promise<void> => {
    const { subject, reply = '', data } = message
    // With an arbitrary reply subject, a requester could make this node publish to the hive's streams, or to the API of
    // JetStream.
    const isReplyAllowed = reply === '' || replyPrefixes.some((allowed) => reply.startsWith(allowed))
    if (!isReplyAllowed) throw new Error(`its reply subject begins neither with _INBOX nor with ${root}.client`)

    const requestName = subject.slice(prefix.length)
    const text = await handler(requestName, data, link.payloadBytesMax)
    if (link.connected) message.respond(text)
  }

  const logFailure = (thrown: unknown): void =>
    link.options.logger.warn({ err: messageOf(thrown) }, 'Cannot respond to a request on NATS')
  return link.subscribe(`${prefix}>`, (message) => void respond(message).catch(logFailure), queueGroup)
}
