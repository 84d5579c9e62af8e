// Sends requests directly to the peer ports of other nodes, without NATS. Both sides authenticate with certificates
// that are derived from the hive's shared secret.
import { once } from 'node:events'
import { connect } from 'node:tls'
import {
  memberPath,
  type MemberMessages,
  type MemberRequest,
  type MemberResponse,
} from '../../../protocols/bus/member-messages.ts'
import { decodeFailure } from '../../../protocols/bus/peer-message.ts'
import { utf8Bytes, utf8Text } from '../../../src/core/base/bytes.ts'
import type { Address } from '../../../src/core/model/net/address.ts'
import type { Http, HttpClient } from '../../../src/core/ports/http.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import { peerUrl } from '../../generations/addresses.ts'
import type { PeerClient } from '../../generations/ports.ts'
import { clientTls, memberName, peerCredentials, type Credentials } from './certificates.ts'

const responseBytesMax = 64 * 1024 * 1024
const defaultTimeoutMs = 10_000
const identifyTimeoutMs = 5_000

export class MemberClient implements PeerClient {
  readonly credentials: Credentials
  readonly #client: HttpClient

  constructor(secret: string) {
    this.credentials = peerCredentials(secret)
    // Without an environment, no proxy is used
    const http = nodeHttp({ environment: {}, userAgent: 'promhive' })
    this.#client = http.client({ followRedirects: false, enableHttp2: false, tls: clientTls(this.credentials) })
  }

  async send<Name extends keyof MemberMessages>(
    to: Address,
    name: Name,
    request: MemberRequest<Name>,
    timeoutMs = defaultTimeoutMs,
  ): Promise<MemberResponse<Name>> {
    const { status, body } = await this.#client.request({
      method: 'POST',
      url: peerUrl(to) + memberPath + name,
      body: utf8Bytes(JSON.stringify(request)),
      timeoutMs,
      bodyBytesMax: responseBytesMax,
      repeatable: true,
    })
    if (status !== 200) throw decodeFailure(body)
    return JSON.parse(utf8Text(body)) as MemberResponse<Name>
  }

  /** The certificate authorities of all secrets have the same name but different keys, so the signature fails. */
  hasOtherSecret(thrown: unknown): boolean {
    if (!(thrown instanceof Error)) return false
    const cause = thrown.cause as NodeJS.ErrnoException | undefined
    return cause?.code === 'CERT_SIGNATURE_FAILURE'
  }

  /** Finds out what listens at an address, from a TLS handshake alone. Any certificate is accepted, to inspect it. */
  async identify({ host, port }: Address): ReturnType<PeerClient['identify']> {
    const socket = connect({ host, port, ...this.credentials, servername: memberName, rejectUnauthorized: false })
    // `once` below reports errors of the handshake. Later ones must not end the process
    socket.on('error', () => {})

    try {
      await once(socket, 'secureConnect', { signal: AbortSignal.timeout(identifyTimeoutMs) })
      const ip = socket.remoteAddress ?? host
      if (socket.authorized) return { kind: 'member', ip }

      // The certificates of all hives are issued for `memberName`
      const isOfSomeHive = socket.getPeerX509Certificate()?.checkHost(memberName) !== undefined
      return { kind: isOfSomeHive ? 'otherSecret' : 'otherProgram', ip }
    } catch (thrown) {
      const isTlsError = (thrown as NodeJS.ErrnoException).code?.startsWith('ERR_SSL_') === true
      if (isTlsError) return { kind: 'otherProgram', ip: host }
      throw thrown
    } finally {
      socket.destroy()
    }
  }

  /** For the requests of replication. Its clients share these connections, so closing one of them does nothing. */
  get http(): Http {
    const sharedClient: HttpClient = { request: (request) => this.#client.request(request), close: async () => {} }
    return { client: () => sharedClient }
  }

  close(): Promise<void> {
    return this.#client.close()
  }
}
