// Sends HTTP requests to other nodes of the hive. A request may run for minutes, so its timeout would reveal a failed
// peer too late. A request is therefore also cancelled when the peer's heartbeats stop, when the peer fails a ping, or
// when a ping shows that the peer has restarted (peer-link.ts).
import { Cancel, type Cancellation } from '../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Http, HttpResponse, HttpClient } from '../../core/ports/http.ts'
import { nodeOf, type ClusterNode } from '../../../protocols/bus/cluster-table.ts'
import {
  decodeFailure,
  decodePeerMessage,
  encodePeerMessage,
  peerPasswordsHeader,
  peerPath,
  peerSecretHeader,
  type PeerRequest,
} from '../../../protocols/bus/peer-message.ts'
import type { PeerResponse } from '../../../protocols/bus/peer-responses.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { priorities } from '../../core/base/query-memory/pool.ts'
import { reservationOf } from '../../core/base/query-memory/reservation.ts'
import { ReservedBody } from '../../core/ports/reserved-body.ts'
import type { NodeId } from '../../core/model/ids.ts'
import type { LeavesRequest } from '../../storage/shards/shared/query-protocol.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { PeerLink, pingEveryMs } from './peer-link.ts'

/** Protects the requesting node's memory from huge query results. */
const responseBytesMax = 1 << 30
/** Bytes of memory for each byte of a response; see `expansionOf`. */
const expansion = { usual: 3, withSeriesObjects: 8 }
const pingRequest = { kind: 'ping' } as const
const unsetTlsOptions = {
  ca: '',
  caFile: '',
  cert: '',
  certFile: '',
  key: '',
  keyFile: '',
  serverName: '',
  minVersion: '',
  maxVersion: '',
} as const

export class Peers {
  readonly #membership: Membership
  readonly #http: Http
  readonly #clock: Clock
  readonly #passwordsHeader: string
  /**
   * One client for each certificate of another node. The table lists these certificates, so nodes need no certificate
   * authority.
   */
  readonly #clients = new Map<string | undefined, HttpClient>()
  readonly #links = new Map<NodeId, PeerLink>()

  constructor(http: Http, membership: Membership, clock: Clock, passwordsHeader = '') {
    this.#http = http
    this.#passwordsHeader = passwordsHeader
    this.#clock = clock
    this.#membership = membership
  }

  /** Accepts only the node's certificate from the table. If the table lists none, there is nothing to verify. */
  #client({ certificate }: ClusterNode): HttpClient {
    let client = this.#clients.get(certificate)
    if (client === undefined) {
      const verification =
        certificate === undefined
          ? { insecureSkipVerify: true }
          : { insecureSkipVerify: false, knownCertificate: certificate }
      const tls = { ...unsetTlsOptions, ...verification }
      client = this.#http.client({ followRedirects: false, enableHttp2: false, tls })
      this.#clients.set(certificate, client)
    }
    return client
  }

  /** Throws the other node's error, or UNAVAILABLE if that node is unreachable or stops responding. */
  async request<Request extends PeerRequest>(
    node: NodeId,
    request: Request,
    timeoutMs: number,
    signal?: Cancellation,
  ): Promise<PeerResponse<Request>> {
    const membership = this.#membership
    const { table } = membership
    const peer = nodeOf(table, node)
    if (peer === undefined)
      throw new PromhiveError('UNAVAILABLE', `cannot send a request to node ${node}: the hive does not know it`)

    const cancellation = new Cancel()
    const cancel = (): void => cancellation.cancel()
    if (signal?.aborted === true) cancel()
    else signal?.addEventListener('abort', cancel, { once: true })
    // A node that already has no heartbeats may still respond by HTTP, so only a change cancels the request.
    const wasAlive = membership.isAlive(node)
    const unwatch = membership.onChange(() => {
      if (wasAlive && !membership.isAlive(node)) cancel()
    })

    // If the request is part of a query, the response counts against that query's memory.
    const reservation = reservationOf(signal)
    const reservedBody = reservation === null ? undefined : new ReservedBody(reservation, expansionOf(request))

    // A storage operation (`ask`) carries its query's rank (priority and time of arrival), so that all nodes give
    // memory to queries in the same order.
    const rank = reservation?.rank
    const query = rank && { isOfRule: rank.priority === priorities.rule, arrivedMs: rank.arrivedMs }
    const message = request.kind === 'ask' && query !== undefined ? { ...request, query } : request

    const send = (remainingMs: number): Promise<HttpResponse> =>
      this.#send(peer, message, remainingMs, cancellation, reservedBody)
    let response: HttpResponse
    try {
      response = await this.#link(node).request(send, { timeoutMs, signal: cancellation, lost: cancel })
    } catch (thrown) {
      if (signal?.aborted === true) throw thrown
      throw new PromhiveError('UNAVAILABLE', `cannot send a request to ${peer.name}: ${messageOf(thrown)}`, { node })
    } finally {
      signal?.removeEventListener('abort', cancel)
      unwatch()
    }

    // Throws if the query had no memory for the whole response
    reservedBody?.checkComplete()
    if (response.status === 200) return decodePeerMessage(response.body) as PeerResponse<Request>
    if (response.status === 500) {
      const failure = decodeFailure(response.body)
      // The peer had no memory for its part of the query. Free the query's memory on this node and restart the query,
      // because two queries could deadlock if each held memory on one node while it waited for memory on the other.
      if (failure.detail['isWaitingForMemory'] === true) reservation?.restart()
      throw failure
    }
    throw new PromhiveError(
      'UNAVAILABLE',
      `cannot send a request to ${peer.name}: it responds with HTTP status ${response.status}`,
      { node },
    )
  }

  #send(
    peer: ClusterNode,
    request: PeerRequest,
    timeoutMs: number,
    signal?: Cancellation,
    into?: ReservedBody,
  ): Promise<HttpResponse> {
    return this.#client(peer).request({
      method: 'POST',
      url: peer.address + peerPath,
      headers: {
        [peerSecretHeader]: this.#membership.table.secret,
        ...(this.#passwordsHeader !== '' && { [peerPasswordsHeader]: this.#passwordsHeader }),
        'content-type': 'application/octet-stream',
      },
      body: encodePeerMessage(request),
      timeoutMs,
      bodyBytesMax: responseBytesMax,
      compression: false,
      ...(signal !== undefined && { signal }),
      ...(into !== undefined && { into }),
    })
  }

  #link(node: NodeId): PeerLink {
    return this.#links.getOrInsertComputed(node, () => new PeerLink(this.#clock, () => this.requestUptime(node)))
  }

  /** Pings a node, and returns its uptime in milliseconds; 0 if it responds with an error, as while it starts. */
  async requestUptime(node: NodeId): Promise<number> {
    const peer = nodeOf(this.#membership.table, node)
    if (peer === undefined) throw new PromhiveError('UNAVAILABLE', 'the hive does not know it')
    const { status, body } = await this.#send(peer, pingRequest, pingEveryMs)
    return status === 200 ? (decodePeerMessage(body) as PeerResponse<typeof pingRequest>) : 0
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#clients.values(), (client) => client.close()))
  }
}

/**
 * The bytes of query memory to reserve for each byte of the response to a request. The reservation covers the body, the
 * buffers that are outgrown while receiving it, and the decoded value. The decoded value is much larger if it has an
 * object for each series instead of columns.
 */
function expansionOf(request: PeerRequest): number {
  if (request.kind !== 'ask') return expansion.usual
  const { latest, samples, chunks, runLeaves } = operations
  // A raw leaf returns the samples of a range selector as they are
  const isRaw =
    request.operation === runLeaves.name &&
    (request.question as LeavesRequest).leaves.some(({ work }) => work.kind === 'raw')
  const hasSeriesObjects = isRaw || [latest, samples, chunks].some(({ name }) => name === request.operation)
  return hasSeriesObjects ? expansion.withSeriesObjects : expansion.usual
}
