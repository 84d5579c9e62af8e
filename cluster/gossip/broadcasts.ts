// The queue of messages to be gossiped. Each is sent in several rounds, because packets may get lost, and those sent
// least often go first. A message about a member replaces an earlier one about the same member.
/** `about` is the member that the message is about, or ''. `sent` counts the rounds in which it was sent. */
type Item = { about: string; bytes: Uint8Array; sent: number }

/** The number of rounds in which each message is sent. */
const rounds = 3

export class Broadcasts {
  /** `#tiers[n]` has the messages that were sent n times. */
  #tiers: Item[][] = Array.from({ length: rounds }, () => [])
  /** By member name: the newest message about that member. Older ones are skipped. */
  readonly #latest = new Map<string, Item>()

  get size(): number {
    return this.#tiers.reduce((sum, tier) => sum + tier.length, 0)
  }

  /** @param about the name of the member that the message is about; '' for a message that replaces no other. */
  add(about: string, bytes: Uint8Array): void {
    const item = { about, bytes, sent: 0 }
    if (about !== '') this.#latest.set(about, item)
    this.#tiers[0]!.push(item)
  }

  /**
   * Returns the messages of one round, in packets of limited size. Messages that do not fit wait for the next round.
   * @param overhead the bytes that a message needs in addition to its own
   */
  take(packetsMax: number, packetBytes: number, overhead: number): Uint8Array[][] {
    const packets: Uint8Array[][] = []
    let packet: Uint8Array[] = []
    let free = packetBytes
    const next: Item[][] = Array.from({ length: rounds }, () => [])
    for (const tier of this.#tiers) {
      for (const item of tier) {
        if (item.about !== '' && this.#latest.get(item.about) !== item) continue
        const size = item.bytes.length + overhead
        // A packet counts its messages in one byte, so it holds at most 255
        if (packets.length < packetsMax && (size > free || packet.length === 255) && packet.length > 0) {
          packets.push(packet)
          packet = []
          free = packetBytes
        }
        if (packets.length === packetsMax) {
          next[item.sent]!.push(item)
          continue
        }
        packet.push(item.bytes)
        free -= size
        if (++item.sent < rounds) next[item.sent]!.push(item)
        else if (item.about !== '') this.#latest.delete(item.about)
      }
    }
    if (packet.length > 0) packets.push(packet)
    this.#tiers = next
    return packets
  }

  /** Cuts the queue down to `most` messages, dropping the most often sent ones first. Returns the number dropped. */
  prune(most: number): number {
    let surplus = this.size - most
    const pruned = Math.max(0, surplus)
    for (const tier of this.#tiers.toReversed()) {
      if (surplus <= 0) break
      surplus -= tier.splice(0, surplus).length
    }
    return pruned
  }
}
