// Keeps one owner for each sender of remote write. Whichever node gets its first request claims it, so a sender
// that always uses one node stays there. Another node takes a sender over only if its owner cannot take requests, and
// owners hand senders to nodes with less load (plan-senders.ts).
//
// Claims are only an optimization: any node may decode any request. So they are kept in memory, and a lost message is
// made up for by the next report.
import type { Membership } from '../../../actors/membership/membership.ts'
import { heartbeatEveryMs } from '../../../actors/membership/timers.ts'
import { publish, subscribe } from '../../../cluster/messaging.ts'
import { nextToSplit } from '../../../cluster/placement/plan-splits.ts'
import type { Bus } from '../../../cluster/ports.ts'
import { nodeOf } from '../../../protocols/bus/cluster-table.ts'
import type { ClaimReport, SenderClaim } from '../../../protocols/bus/sender-claims.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { receivedIdleMs } from '../../../protocols/remote/series-cache.ts'
import type { NodeId } from '../../core/model/ids.ts'
import { every, type Clock } from '../../core/ports/clock.ts'
import { planHandover } from './plan-senders.ts'
import { SenderClaims, wireForm, type KnownClaim } from './sender-claims.ts'

export type SenderOwnersDependencies = Readonly<{
  bus: Bus
  membership: Pick<
    Membership,
    'number' | 'table' | 'isAlive' | 'isPartitioned' | 'fullNodes' | 'backloggedNodes' | 'slowPartOf' | 'clocks'
  >
  clock: Clock
}>

const reportEveryMs = 5 * heartbeatEveryMs
/** Another node's claims end without its reports. They outlast an outage of NATS of some minutes. */
const reportedForMs = receivedIdleMs
/** The mean age of the requests that a claim's `bytes` count. */
const loadWindowMs = 120_000
/** The share of its load that a node may hand over in a minute. */
const movedSharePerMinute = 0.15
/** Further senders are decoded wherever they arrive. */
export const claimsMax = 20_000
/** Keeps a report within the size of a NATS message. */
const claimsPerReportMax = 500

export class SenderOwners {
  readonly #deps: SenderOwnersDependencies
  readonly #claims = new SenderClaims()
  /** `ClaimReport.settings` of each node, including this one. Releases up to 0.10 send no reports. */
  readonly #settings = new Map<NodeId, string | null>()
  readonly #stops: readonly (() => void)[]
  /** The monotonic time before which this node hands over no further senders. */
  #nextHandoverMs = 0

  constructor(deps: SenderOwnersDependencies) {
    this.#deps = deps
    this.#stops = [
      subscribe(deps.bus, subjects.senderClaims, (report) => this.#noteReport(report)),
      every(deps.clock, reportEveryMs, () => this.#poll()),
    ]
  }

  get hasClaims(): boolean {
    return this.#claims.size > 0
  }

  get ownedCount(): number {
    return this.#ownClaims.length
  }

  get #ownClaims(): KnownClaim[] {
    return this.#claims.all().filter(({ owner }) => owner === this.#deps.membership.number)
  }

  /** Tells the other nodes whether this one takes their requests. See `ClaimReport.settings`. */
  offer(settings: string | null): void {
    this.#settings.set(this.#deps.membership.number, settings)
    this.#report(this.#ownClaims)
  }

  find(hashes: readonly number[]): SenderClaim | undefined {
    const claim = this.#claims.find(hashes)
    return claim && wireForm(claim)
  }

  /** Whether this node may pass requests on to a node, which then does with them what this one would. */
  canOwn(node: NodeId): boolean {
    const { membership } = this.#deps
    const settings = this.#settings.get(node) ?? null
    if (settings === null || settings !== this.#settings.get(membership.number)) return false

    const isImpaired =
      membership.fullNodes.has(node) ||
      membership.backloggedNodes.has(node) ||
      membership.slowPartOf(node) !== undefined ||
      membership.clocks.isWrong(node)
    return !isImpaired && membership.isAlive(node) && nodeOf(membership.table, node)?.state === 'member'
  }

  /** Makes this node the owner of a new sender, or in place of the owner that `previous` names. */
  claim(sender: readonly number[], previous: SenderClaim | undefined): SenderClaim | undefined {
    const { membership } = this.#deps
    const hasRoom = previous !== undefined || this.#claims.size < claimsMax
    if (!hasRoom || !this.canOwn(membership.number)) return undefined

    const claim = { sender, bytes: 0, ...previous, owner: membership.number, version: (previous?.version ?? 0) + 1 }
    this.#report([this.#merge(claim)])
    return claim
  }

  /** Counts a request that this node decodes. Its claim may be news, if the node has just been handed the sender. */
  noteRequest(claim: SenderClaim, bytes: number, { isForwarded }: Readonly<{ isForwarded: boolean }>): void {
    const { membership, clock } = this.#deps
    const known = this.#merge(claim)
    if (known.owner !== membership.number) return
    known.bytes += bytes
    known.isSpread ||= isForwarded
    // By then, the receiver has released the sender's series
    known.expiresMs = clock.monotonicMs() + receivedIdleMs
  }

  stop(): void {
    this.offer(null)
    for (const stop of this.#stops) stop()
  }

  #merge(claim: SenderClaim): KnownClaim {
    return this.#claims.merge(claim, this.#deps.clock.monotonicMs() + reportedForMs)
  }

  #noteReport({ node, settings, claims }: ClaimReport): void {
    const { membership, clock } = this.#deps
    if (node === membership.number) return
    this.#settings.set(node, settings)
    for (const claim of claims) {
      const known = this.#merge(claim)
      if (known.owner !== node) continue
      known.bytes = claim.bytes
      known.expiresMs = clock.monotonicMs() + reportedForMs
    }
  }

  #report(claims: readonly SenderClaim[]): void {
    const { bus, membership } = this.#deps
    const node = membership.number
    const settings = this.#settings.get(node) ?? null
    for (let from = 0; from === 0 || from < claims.length; from += claimsPerReportMax) {
      const part = claims.slice(from, from + claimsPerReportMax).map(wireForm)
      publish(bus, subjects.senderClaims, { node, settings, claims: part })
    }
  }

  #poll(): void {
    this.#claims.removeExpired(this.#deps.clock.monotonicMs())
    for (const claim of this.#ownClaims) claim.bytes *= 1 - reportEveryMs / loadWindowMs
    this.#handOver()
    this.#report(this.#ownClaims)
  }

  #handOver(): void {
    const { membership, clock } = this.#deps
    const { number, table } = membership
    const nodes = currentNodes(table).map((node) => node.number)
    // A hive that lacks a node or moves replicas has enough to do
    const isAtRest =
      !membership.isPartitioned &&
      nodes.every((node) => membership.isAlive(node)) &&
      nextToSplit(table) === null &&
      table.rows.every(({ learning }) => learning.length === 0)
    if (!isAtRest || !this.canOwn(number) || clock.monotonicMs() < this.#nextHandoverMs) return

    const allLoads = this.#claims.loads()
    const loads = new Map(nodes.filter((node) => this.canOwn(node)).map((node) => [node, allLoads.get(node) ?? 0]))
    const bytesPerMs = (loads.get(number)! * movedSharePerMinute) / 60_000
    const movable = this.#ownClaims.filter(({ isSpread }) => isSpread)
    const handover = planHandover(number, loads, movable, bytesPerMs * reportEveryMs)
    if (handover === null) return

    const moved = handover.senders.map((claim) =>
      this.#merge({ ...claim, owner: handover.to, version: claim.version + 1 }),
    )
    const movedBytes = moved.reduce((sum, { bytes }) => sum + bytes, 0)
    this.#nextHandoverMs = clock.monotonicMs() + movedBytes / bytesPerMs - reportEveryMs / 2
    this.#report(moved)
  }
}
