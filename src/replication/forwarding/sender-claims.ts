// This node's view of which node owns which sender of remote write. Nodes merge the claims that they hear: the higher
// version wins, and then the lower node. So all come to the same owner without a coordinator.
//
// Requests do not say who has sent them, and a load balancer may hide the address. But all series of a sender have its
// external labels. The common labels of one request are these, and often more, such as the `job` if all its series are
// of one target. So a request belongs to the known sender with the fewest labels, all of which it has.
import type { SenderClaim } from '../../../protocols/bus/sender-claims.ts'
import type { NodeId } from '../../core/model/ids.ts'

export type KnownClaim = { -readonly [Field in keyof SenderClaim]: SenderClaim[Field] } & {
  /** By the monotonic clock. Requests renew this node's own claims, and reports those of others. */
  expiresMs: number
  /** Whether other nodes have forwarded requests of this sender, so that it is not tied to this node. */
  isSpread: boolean
}

export class SenderClaims {
  /** By the first hash of the sender. */
  readonly #claims = new Map<number, KnownClaim[]>()
  #size = 0

  get size(): number {
    return this.#size
  }

  all(): KnownClaim[] {
    return [...this.#claims.values()].flat()
  }

  /** The claim of the sender of a request with these hashes, which must be in ascending order. */
  find(hashes: readonly number[]): KnownClaim | undefined {
    let best: KnownClaim | undefined
    for (const hash of hashes) {
      for (const claim of this.#claims.get(hash) ?? []) {
        const isBetter = best === undefined || claim.sender.length < best.sender.length
        if (isBetter && claim.sender.every((wanted) => hashes.includes(wanted))) best = claim
      }
    }
    return best
  }

  /** Adopts a claim unless a better one for its sender is known. Returns the one that is valid afterwards. */
  merge(claim: SenderClaim, expiresMs: number): KnownClaim {
    const firstHash = claim.sender[0]!
    const neighbours = this.#claims.get(firstHash) ?? []
    const known = neighbours.find(({ sender }) => isSameSender(sender, claim.sender))
    if (known !== undefined)
      return supersedes(claim, known) ? Object.assign(known, wireForm(claim), { expiresMs }) : known

    const added = { ...wireForm(claim), expiresMs, isSpread: false }
    neighbours.push(added)
    this.#claims.set(firstHash, neighbours)
    this.#size++
    return added
  }

  /** The `bytes` of all senders of each node. */
  loads(): Map<NodeId, number> {
    const loads = new Map<NodeId, number>()
    for (const { owner, bytes } of this.all()) loads.set(owner, (loads.get(owner) ?? 0) + bytes)
    return loads
  }

  removeExpired(nowMs: number): void {
    for (const [hash, neighbours] of this.#claims) {
      const kept = neighbours.filter(({ expiresMs }) => expiresMs > nowMs)
      this.#size -= neighbours.length - kept.length
      if (kept.length === 0) this.#claims.delete(hash)
      else this.#claims.set(hash, kept)
    }
  }
}

export function wireForm({ sender, owner, version, bytes }: SenderClaim): SenderClaim {
  return { sender, owner, version, bytes: Math.round(bytes) }
}

function supersedes(claim: SenderClaim, other: SenderClaim): boolean {
  return claim.version === other.version ? claim.owner < other.owner : claim.version > other.version
}

function isSameSender(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((hash, i) => hash === b[i])
}
