// The queue of messages to be gossiped. Each is sent in several rounds, because packets may get lost, and those sent
// least often go first. A message about a member replaces an earlier one about the same member.

/** `memberName` names the member that the message is about, or is `aboutNoMember`. */
type QueuedMessage = { memberName: string; bytes: Uint8Array; timesSent: number }

/** Takes the place of a member's name for a message that replaces no other message, such as a changed silence. */
export const aboutNoMember = ''

const roundsPerMessage = 3
/** A packet counts its messages in one byte. */
const messagesPerPacketMax = 255

const emptyQueues = (): QueuedMessage[][] => Array.from({ length: roundsPerMessage }, () => [])

export class Broadcasts {
  /** The queue at index n has the messages that were sent n times. */
  #queues = emptyQueues()
  /** The newest message about each member. Older ones stay queued, but are skipped. */
  readonly #latestByMember = new Map<string, QueuedMessage>()

  get size(): number {
    return this.#queues.reduce((sum, queue) => sum + queue.length, 0)
  }

  /** @param memberName the member that the message is about, or `aboutNoMember`. */
  add(memberName: string, bytes: Uint8Array): void {
    const message = { memberName, bytes, timesSent: 0 }
    if (memberName !== aboutNoMember) this.#latestByMember.set(memberName, message)
    this.#queues[0]!.push(message)
  }

  /**
   * Returns the messages of one round, in packets of limited size. Messages that do not fit wait for the next round.
   * @param overheadBytes what each message needs in a packet in addition to its own bytes
   */
  take(packetsMax: number, packetBytesMax: number, overheadBytes: number): Uint8Array[][] {
    const packets: Uint8Array[][] = []
    let packet: Uint8Array[] = []
    let freeBytes = packetBytesMax
    const nextQueues = emptyQueues()

    for (const queue of this.#queues) {
      for (const message of queue) {
        const isAboutMember = message.memberName !== aboutNoMember
        const isReplaced = isAboutMember && this.#latestByMember.get(message.memberName) !== message
        if (isReplaced) continue

        const neededBytes = message.bytes.length + overheadBytes
        const isPacketFull = packet.length > 0 && (neededBytes > freeBytes || packet.length === messagesPerPacketMax)
        if (isPacketFull && packets.length < packetsMax) {
          packets.push(packet)
          packet = []
          freeBytes = packetBytesMax
        }

        const isRoundFull = packets.length === packetsMax
        if (isRoundFull) {
          nextQueues[message.timesSent]!.push(message)
          continue
        }

        packet.push(message.bytes)
        freeBytes -= neededBytes
        message.timesSent++
        if (message.timesSent < roundsPerMessage) nextQueues[message.timesSent]!.push(message)
        else if (isAboutMember) this.#latestByMember.delete(message.memberName)
      }
    }

    if (packet.length > 0) packets.push(packet)
    this.#queues = nextQueues
    return packets
  }

  /** Cuts the queue down to `sizeMax` messages, dropping the most often sent ones first. Returns the number dropped. */
  prune(sizeMax: number): number {
    let surplus = this.size - sizeMax
    const droppedCount = Math.max(0, surplus)
    for (const queue of this.#queues.toReversed()) {
      if (surplus <= 0) break
      const dropped = queue.splice(0, surplus)
      surplus -= dropped.length
    }
    return droppedCount
  }
}
