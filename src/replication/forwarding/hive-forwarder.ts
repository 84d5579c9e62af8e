// Passes each request of remote write, still compressed, to the node that owns its sender (sender-owners.ts).
//
// A node caches every series that it decodes, and announces it to its shard. Behind a load balancer, each node would
// otherwise do so for all series of the hive. The alternative is to send labels with every sample and let the shards
// resolve them, but here that would put them through the synced, replicated logs.
import { absentPeerMs, replyMs, takeOverMs } from '../../../actors/membership/timers.ts'
import type { SendToPeer } from '../../../protocols/bus/peer-responses.ts'
import type { ForwardedWrite, SenderClaim } from '../../../protocols/bus/sender-claims.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32 } from '../../core/base/crc32.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { singleMetric, type MetricFamily } from '../../core/base/metrics.ts'
import type { NodeId } from '../../core/model/ids.ts'
import { Scope } from '../../core/model/scope.ts'
import type { ForwardingReceiver, WriteForwarder, WriteRequest } from '../../ingest/receiver/forwarder.ts'
import { unavailableOutcome, type WriteMessage, type WriteOutcome } from '../../ingest/receiver/remote-write.ts'
import { SenderOwners, type SenderOwnersDependencies } from './sender-owners.ts'

export type HiveForwarderDependencies = SenderOwnersDependencies &
  Readonly<{
    request: SendToPeer<ForwardedWrite>
    /** The monotonic time at which this node last refused a request because it was overloaded. */
    lastOverloadMs: () => number
    logger: Logger
  }>

/** A node with fewer cached series claims no senders. They cost little, and its writes need no other node. */
export const claimingSeriesMin = 50_000
/** Below the 30 s after which senders give up. */
const forwardDeadlineMs = 20_000
/**
 * An owner that is slow or refuses requests keeps its senders for this long, and for as long as this node is overloaded
 * too. Their clients retry meanwhile. Moving senders would add the announcements of their series to the load.
 */
export const failingMsMax = 1.5 * absentPeerMs
/** How long this node then takes over that node's senders without trying it again. */
const avoidedMs = takeOverMs

export class HiveForwarder implements WriteForwarder {
  readonly #deps: HiveForwarderDependencies
  readonly #owners: SenderOwners
  /** Null while this node takes no part in forwarding. */
  #receiver: ForwardingReceiver | null = null
  /** By node, in monotonic time: the first and the last of its failures since its last success. */
  readonly #failures = new Map<NodeId, Readonly<{ firstMs: number; lastMs: number }>>()
  readonly #avoidedUntilMs = new Map<NodeId, number>()
  #forwardedCount = 0

  constructor(deps: HiveForwarderDependencies) {
    this.#deps = deps
    this.#owners = new SenderOwners(deps)
  }

  start(receiver: ForwardingReceiver): void {
    this.#receiver = receiver
    this.#owners.offer(receiver.settings)
  }

  stop(): void {
    this.#receiver = null
    this.#owners.stop()
  }

  async forward(write: WriteRequest, client: string): Promise<WriteOutcome | null> {
    const { membership } = this.#deps
    const owners = this.#owners
    const receiver = this.#receiver
    if (receiver === null || currentNodes(membership.table).length === 1) return null
    const mayClaim = receiver.cachedSeries() >= claimingSeriesMin
    if (!mayClaim && !owners.hasClaims) return null

    const labels = receiver.commonLabels(write)
    if (labels === null) return null
    const hashes = senderHashes(`${client} ${write.scope?.text ?? ''}`, labels)

    let claim = owners.find(hashes)
    if (claim !== undefined && this.#mayForwardTo(claim.owner)) {
      const outcome = await this.#send(write, claim)
      if (outcome !== null) return outcome
    }

    const isOwnedElsewhere = claim !== undefined && claim.owner !== membership.number
    // A partitioned node cannot tell the others of a claim, nor who is alive
    const shouldClaim = claim === undefined ? mayClaim : isOwnedElsewhere && !membership.isPartitioned
    if (shouldClaim) claim = owners.claim(hashes, claim)
    if (claim !== undefined) owners.noteRequest(claim, write.body.length, { isForwarded: false })
    return null
  }

  /** Handles a request that another node has forwarded. It is never passed on again. */
  respond({ claim, message, body, scope }: ForwardedWrite): Promise<WriteOutcome> {
    if (this.#receiver === null) throw new PromhiveError('UNAVAILABLE', 'this node takes no forwarded writes now')
    this.#owners.noteRequest(claim, body.length, { isForwarded: true })
    return this.#receiver.receive({ message: message as WriteMessage, body, scope: scope && new Scope(scope) })
  }

  metrics(): MetricFamily[] {
    return [
      singleMetric(
        'counter',
        'promhive_remote_write_forwarded_requests_total',
        'Requests of remote write that this node has passed on to the node that owns their sender.',
        this.#forwardedCount,
      ),
      singleMetric(
        'gauge',
        'promhive_remote_write_owned_senders',
        'Senders of remote write whose requests this node decodes for the whole hive.',
        this.#owners.ownedCount,
      ),
    ]
  }

  #mayForwardTo(node: NodeId): boolean {
    const { membership, clock } = this.#deps
    const isAvoided = clock.monotonicMs() < (this.#avoidedUntilMs.get(node) ?? -Infinity)
    return node !== membership.number && !isAvoided && this.#owners.canOwn(node)
  }

  /** Returns null if this node must decode the request after all. */
  async #send({ message, body, scope }: WriteRequest, claim: SenderClaim): Promise<WriteOutcome | null> {
    const { request, clock } = this.#deps
    const { owner } = claim
    const startMs = clock.monotonicMs()
    this.#forwardedCount++

    let outcome: WriteOutcome
    let isGone = false
    try {
      const forwarded = { kind: 'write', claim, message, body, scope: scope?.matchers ?? null } as const
      outcome = await request(owner, forwarded, forwardDeadlineMs)
    } catch (thrown) {
      outcome = unavailableOutcome(message, messageOf(thrown))
      // Only a process that has ended or is stopping fails at once
      isGone = clock.monotonicMs() - startMs < replyMs
    }

    if (outcome.status < 500) {
      this.#failures.delete(owner)
      return outcome
    }
    const hasFailedTooLong = this.#noteFailure(owner, startMs) >= failingMsMax
    const isOverloadedToo = clock.monotonicMs() - this.#deps.lastOverloadMs() < avoidedMs
    if (isGone || (hasFailedTooLong && !isOverloadedToo)) this.#avoid(owner, outcome.message)
    return this.#mayForwardTo(owner) ? outcome : null
  }

  /** Returns for how long all requests to the node have failed. */
  #noteFailure(node: NodeId, startMs: number): number {
    const nowMs = this.#deps.clock.monotonicMs()
    const previous = this.#failures.get(node)
    const isContinued = previous !== undefined && startMs - previous.lastMs < 2 * avoidedMs
    const firstMs = isContinued ? previous.firstMs : startMs
    this.#failures.set(node, { firstMs, lastMs: nowMs })
    return nowMs - firstMs
  }

  #avoid(node: NodeId, why: string): void {
    const { clock, logger } = this.#deps
    if (this.#mayForwardTo(node))
      logger.warn(
        { node, err: why },
        'A node takes no forwarded writes: this node takes over the senders that reach it',
      )
    this.#avoidedUntilMs.set(node, clock.monotonicMs() + avoidedMs)
  }
}

/**
 * The hashes that a request's sender is recognized by, in ascending order. Each includes the client, so that senders
 * with equal labels stay apart if their addresses or tenants differ.
 */
function senderHashes(client: string, labels: readonly number[]): number[] {
  const clientHash = crc32(utf8Bytes(client))
  if (labels.length === 0) return [clientHash]
  return labels.map((label) => (label ^ clientHash) >>> 0).sort((a, b) => a - b)
}
