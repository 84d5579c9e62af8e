// Passes each request of OTLP that has deltas to the one node that adds them up (otlp-deltatocumulative). Behind a load
// balancer, each node would otherwise write its own partial totals to the same series.
//
// That node is the owner of a task, which moves like a target. Senders cannot have owners of their own, as for remote
// write (sender-owners.ts): there any node may decode a request, and a collector mixes the series of many senders.
//
// Totals are in memory, so they restart at zero when the task moves, which queries take for a counter reset. A former
// owner must forget its totals: resuming them after another node's smaller ones would look like a large increase.
import type { Membership, WorkShare } from '../../../actors/membership/membership.ts'
import { heartbeatEveryMs, unresponsiveMs } from '../../../actors/membership/timers.ts'
import { taskItem } from '../../../cluster/placement/work-item.ts'
import { nobody } from '../../../cluster/placement/work-owner.ts'
import { forwardedBodyBytesMax, type ForwardedDeltas } from '../../../protocols/bus/forwarded-deltas.ts'
import { allSupport } from '../../../protocols/bus/protocol.ts'
import { otlpTypes, type OtlpOutcome } from '../../../protocols/otlp/response.ts'
import { hasDeltas } from '../../../protocols/otlp/temporality.ts'
import { Cancel } from '../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { NodeId } from '../../core/model/ids.ts'
import { Scope } from '../../core/model/scope.ts'
import { every, type Clock } from '../../core/ports/clock.ts'
import type { DeltaForwarder, DeltaReceiver, OtlpRequest } from '../../ingest/receiver/forwarder.ts'
import type { Peers } from '../peers/peers.ts'

export type HiveDeltaForwarderDependencies = Readonly<{
  membership: Pick<Membership, 'number' | 'table' | 'isIsolated'> &
    Readonly<{ work: Pick<WorkShare, 'ownerOf' | 'mayRunElsewhere' | 'onChange'> }>
  request: Peers['request']
  clock: Clock
}>

const task = taskItem('OTLP deltas')
/** Outlasts the takeover from a dead owner, and ends before the 10 s after which OpenTelemetry's SDKs give up. */
export const ownerWaitMs = unresponsiveMs + 3 * heartbeatEveryMs
const retryEveryMs = heartbeatEveryMs / 2
const requestTimeoutMs = 20_000

export class HiveDeltaForwarder implements DeltaForwarder {
  readonly #deps: HiveDeltaForwarderDependencies
  /** Null before `start` and after `stop`. */
  #receiver: DeltaReceiver | null = null
  #stops: readonly (() => void)[] = []
  /** The state of the task at the last check. */
  #seen = { owner: nobody, mayRunElsewhere: false }

  constructor(deps: HiveDeltaForwarderDependencies) {
    this.#deps = deps
  }

  start(receiver: DeltaReceiver): void {
    const { membership, clock } = this.#deps
    const check = (): void => this.#forgetOutdatedTotals()
    this.#receiver = receiver
    this.#stops = [membership.work.onChange(check), every(clock, heartbeatEveryMs, check)]
    check()
  }

  stop(): void {
    this.#receiver = null
    for (const stop of this.#stops) stop()
  }

  async forward({ contentType, body, scope }: OtlpRequest): Promise<OtlpOutcome | null> {
    const { membership, clock } = this.#deps
    // JSON is not searched, because that would parse it twice
    const mayHaveDeltas = contentType === otlpTypes.json || (contentType === otlpTypes.protobuf && hasDeltas(body))
    if (!mayHaveDeltas || !this.#isSupported) return null
    if (body.length > forwardedBodyBytesMax) {
      const message = `in a hive, a request with deltas may have ${forwardedBodyBytesMax} bytes, and this one has ${body.length}`
      return { status: 413, message, rejected: 0, retryAfterSeconds: 0 }
    }

    const forwarded = { kind: 'deltas', contentType, body, scope: scope?.matchers ?? null } as const
    const deadlineMs = clock.monotonicMs() + ownerWaitMs
    let problem = 'no node takes work'
    do {
      this.#forgetOutdatedTotals()
      const owner = this.#owner
      if (owner === membership.number) return null
      try {
        if (owner !== nobody) return await this.#send(owner, forwarded)
      } catch (thrown) {
        problem = messageOf(thrown)
      }

      // No takeover will come, and a node that is cut off still accepts writes
      if (membership.isIsolated) return null
      await clock.sleep(retryEveryMs)
    } while (clock.monotonicMs() < deadlineMs)

    return { status: 503, message: `cannot add up deltas: ${problem}`, rejected: 0, retryAfterSeconds: 1 }
  }

  /** Rejects as soon as the task moves, so that a frozen owner does not hold the request up. */
  async #send(owner: NodeId, forwarded: ForwardedDeltas): Promise<OtlpOutcome | null> {
    const { membership, request } = this.#deps
    const cancellation = new Cancel()
    const unwatch = membership.work.onChange(() => {
      if (this.#owner !== owner) cancellation.cancel()
    })
    try {
      return await request(owner, forwarded, requestTimeoutMs, cancellation)
    } finally {
      unwatch()
    }
  }

  /** Handles a request that another node has forwarded. It is never passed on again. */
  respond({ contentType, body, scope }: ForwardedDeltas): Promise<OtlpOutcome> {
    this.#forgetOutdatedTotals()
    if (this.#receiver === null || this.#owner !== this.#deps.membership.number)
      throw new PromhiveError('UNAVAILABLE', 'the task is moving to another node')
    return this.#receiver.receive({ contentType, body, scope: scope && new Scope(scope) })
  }

  get #isSupported(): boolean {
    return allSupport(this.#deps.membership.table, 'forwardedDeltas')
  }

  get #owner(): NodeId {
    const { number, work } = this.#deps.membership
    return work.ownerOf?.(task) ?? number
  }

  /** Totals are outdated once the task has moved, or may have moved while this node was stalled or cut off. */
  #forgetOutdatedTotals(): void {
    const previous = this.#seen
    const mayRunElsewhere = this.#deps.membership.work.mayRunElsewhere?.(task) === true
    this.#seen = { owner: this.#owner, mayRunElsewhere }

    const hasMoved = this.#seen.owner !== previous.owner
    const mayHaveMoved = mayRunElsewhere && !previous.mayRunElsewhere
    if ((hasMoved || mayHaveMoved) && this.#isSupported) this.#receiver?.forgetTotals()
  }
}
