// Announces to the other peers which notifications this peer is still sending. The notification log shows a
// notification only once the receiver has responded. Without announcements, the next peer would send a duplicate
// whenever a receiver takes longer than the peer timeout. But the request may hang, so a peer waits longer than
// Alertmanager only for a receiver that it has found to be slow itself.
//
//   a request is slow ─▶ announced every second ─▶ other peers wait until the announcements have stopped
//
// Announcements are leases: they are neither stored nor revoked, so a peer that dies holds nothing back. Peers that do
// not know this state ignore it. A message is the JSON text [‹name of the peer›, [‹hash of receiver and group›, …]],
// preceded by its length.
import { encodeDelimited, splitDelimited } from '../../../../protocols/alertmanager/delimited.ts'
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { xxhash64 } from '../../../core/base/xxhash64.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { GossipedState } from '../state-options.ts'

const announceEveryMs = 1_000
/** A request is announced only after it has run this long, so that quick requests cause no messages. */
const slowMs = 500
/** How long other peers wait after the last announcement. */
const leaseMs = 4 * announceEveryMs
/** A request that takes longer probably hangs, perhaps only for its sender. It is no longer announced. */
const sendMsMax = 45_000
/** Expired leases are removed after this time. */
const leaseKeptMs = 60_000

type Send = Readonly<{ key: string; sinceMs: number; takesLease: boolean }>

const hashOf = (key: string): string => xxhash64(utf8Bytes(key)).toString(36)

export class RunningSends implements GossipedState {
  /** The name of this state in messages between peers. */
  readonly key = 'snd'
  /** The state consists only of announcements, so exchanges of all states leave it out, and `encode` is empty. */
  readonly isTransient = true
  /** Sends a message to the other peers. The cluster replaces this function. */
  broadcast: (data: Uint8Array) => void = () => {}
  readonly #clock: Clock
  readonly #peerName: () => string
  /** The running requests of this peer. */
  readonly #localSends = new Set<Send>()
  /** When each lease ends on the monotonic clock, by hash and peer. Hashes are ordered by their latest announcement. */
  readonly #leases = new Map<string, Map<string, number>>()
  #isScheduled = false

  constructor(clock: Clock, peerName: () => string) {
    this.#clock = clock
    this.#peerName = peerName
  }

  /** Whether any request of this peer is running. */
  get isSending(): boolean {
    return this.#localSends.size > 0
  }

  /**
   * Keeps track of a request for as long as it runs, and announces it if it takes a lease.
   * @param key identifies the receiver and the group.
   */
  async track<T>(key: string, request: Promise<T>, takesLease: boolean): Promise<T> {
    const send = { key, sinceMs: this.#clock.monotonicMs(), takesLease }
    this.#localSends.add(send)
    this.#announceLater()
    try {
      return await request
    } finally {
      this.#localSends.delete(send)
    }
  }

  #announceLater(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#clock.after(announceEveryMs, () => {
      this.#isScheduled = false
      const nowMs = this.#clock.monotonicMs()
      const needsLease = ({ sinceMs, takesLease }: Send): boolean =>
        takesLease && nowMs - sinceMs >= slowMs && nowMs - sinceMs < sendMsMax
      const hashes = [...this.#localSends].filter(needsLease).map(({ key }) => hashOf(key))
      if (hashes.length > 0) {
        const json = JSON.stringify([this.#peerName(), hashes])
        this.broadcast(encodeDelimited(utf8Bytes(json)))
      }
      if (this.#localSends.size > 0) this.#announceLater()
    })
  }

  /** The other peers that have announced this notification, with the ends of their leases on the monotonic clock. */
  leasesOf(key: string): ReadonlyMap<string, number> {
    // Usually there are no leases, and the hash is not needed
    if (this.#leases.size === 0) return noLeases
    return this.#leases.get(hashOf(key)) ?? noLeases
  }

  encode(): Uint8Array {
    return new Uint8Array()
  }

  /** Takes the announcements of another peer, and removes old leases. */
  merge(data: Uint8Array): void {
    const nowMs = this.#clock.monotonicMs()
    const isRecent = (untilMs: number): boolean => untilMs > nowMs - leaseKeptMs
    splitDelimited(data, ({ message }) => {
      const [peer, hashes] = JSON.parse(new TextDecoder().decode(message)) as [string, string[]]
      for (const hash of hashes) {
        const earlierLeases = this.#leases.get(hash) ?? noLeases
        const leases = new Map([...earlierLeases].filter(([, untilMs]) => isRecent(untilMs)))
        leases.set(peer, nowMs + leaseMs)
        // Deleting the hash first moves it to the end of the map
        this.#leases.delete(hash)
        this.#leases.set(hash, leases)
      }
    })

    // The hashes that were announced longest ago come first
    for (const [hash, leases] of this.#leases) {
      if (leases.values().some(isRecent)) break
      this.#leases.delete(hash)
    }
  }
}

const noLeases: ReadonlyMap<string, number> = new Map()
