// Gives every node of a hive the same incidents (records of one alert from its start to its end). Each change is pushed
// to the other nodes at once. To make up for lost pushes, nodes also regularly send each other a digest of two or three
// KiB, and then pull the incidents of the buckets that differ.
//
//   digest ─▶ for each bucket with another sum: pull with the known checksums ─▶ up to 1 MiB of other incidents ─▶ merge ─▶ again
//
// A bucket here is a subset of the incidents, chosen by the hash of their labels. A digest has the sum of the checksums
// in each bucket. A frame is one encoded message: an incident, a digest, a pull, or the bounds of what a store keeps.
import { HivePeer, type GossipHive } from '../../../cluster/shared-state/hive-peer.ts'
import {
  checksumOf,
  decodeFrame,
  encodeFrame,
  framesIn,
  type IncidentDigest,
  type IncidentPull,
} from '../../../protocols/bus/incident-records.ts'
import type { GossipRequest, GossipResponse } from '../../../protocols/bus/peer-message.ts'
import type { GossipedState } from '../../alerting/alertmanager/state-options.ts'
import { messageOf } from '../../core/base/errors.ts'
import { takeSlices } from '../../core/base/slices.ts'
import type { IncidentStore } from './store.ts'
import type { Steps } from '../../core/base/steps.ts'
import type { NodeId } from '../../core/model/ids.ts'

/** The key of the part of a request that carries a pull. */
const pullKey = 'pull'
/** A node's peer has this name if the node has an embedded Alertmanager, which is how other nodes learn of that. */
const nameWithAlertmanager = 'alertmanager'
const pullBytesMax = 1 << 20
const pullTimeoutMs = 10_000
/** A node that falls further behind drops pushed changes, and pulls them after the next digest. */
const receivedBytesMax = 16 << 20

export class IncidentExchange implements GossipedState {
  /** Names the incidents in messages between nodes. */
  readonly key = 'inc'
  /** Pushes a frame to the other nodes. `HivePeer` replaces this function when it is constructed. */
  broadcast: (data: Uint8Array) => void = () => {}
  /** The transport, which calls `encode` and `merge`. Its `isMember` is false once this node has left the hive. */
  readonly peer: HivePeer
  readonly #store: IncidentStore
  readonly #hive: GossipHive
  /** The latest digest of each node that has yet to be compared. */
  readonly #digests = new Map<NodeId, IncidentDigest>()
  readonly #received: Uint8Array[] = []
  #receivedBytes = 0
  #pulling: Promise<void> | null = null
  #merging: Promise<void> | null = null
  #isClosed = false

  /**
   * @param store must have been loaded. Until this object exists, the exchanges of other nodes treat this one as down.
   */
  constructor(store: IncidentStore, hive: GossipHive, hasAlertmanager = false) {
    this.#store = store
    this.#hive = hive

    const request: GossipHive['request'] = (...args) => hive.request(...args)
    // `peer` handles each request first. If the request is a pull, `#withPulled` then puts incidents in the response.
    const serve: GossipHive['serve'] = (respond) =>
      hive.serve((received) => this.#withPulled(received, respond(received)))

    const peerName = hasAlertmanager ? nameWithAlertmanager : this.key
    const sharedStates = [this]
    const transport = { membership: hive.membership, request, serve }
    this.peer = new HivePeer(peerName, transport, sharedStates, store.options.clock)
    store.onChange = (frame) => this.broadcast(frame)
  }

  /** Whether the store has the incidents of all nodes that respond. */
  get isCurrent(): boolean {
    return this.peer.isMember && !this.isCatchingUp && this.#merging === null
  }

  /** Whether any responding node has an embedded Alertmanager. */
  get hasAlertmanager(): boolean {
    return this.peer.members().some(({ name }) => name === nameWithAlertmanager)
  }

  /** Whether this node is pulling incidents, or has yet to compare its digest with some node. */
  get isCatchingUp(): boolean {
    return !this.peer.hasTriedAll || this.#pulling !== null
  }

  /**
   * The state that `peer` sends to other nodes: the bounds and the digest, but no incidents. The bounds say when
   * recording began, and which incidents were evicted.
   */
  encode(): Uint8Array {
    const sinceMs = this.#store.keptSinceMs
    const digest = encodeFrame({
      kind: 'digest',
      node: this.#hive.membership.number,
      sinceMs,
      sums: this.#store.index.sums(sinceMs),
    })
    return Buffer.concat([this.#store.boundsFrame(), digest])
  }

  /** Queues the frames that another node has sent. */
  merge(data: Uint8Array): void {
    if (this.#receivedBytes > receivedBytesMax) return
    this.#received.push(new Uint8Array(data))
    this.#receivedBytes += data.length
    this.#merging ??= this.#mergeReceived()
  }

  async #mergeReceived(): Promise<void> {
    // Yield, so that the response to the sender's request goes out first
    await this.#store.options.clock.sleep(0)
    while (this.#received.length > 0) {
      const data = Buffer.concat(this.#received.splice(0))
      this.#receivedBytes = 0
      await this.#mergeInSlices(data).catch((thrown: unknown) =>
        this.#store.options.logger.error({ err: messageOf(thrown) }, 'Cannot store the incidents of another node'),
      )
    }
    if (this.#digests.size > 0) this.#pulling ??= this.#pullAll()
    this.#merging = null
  }

  async #mergeInSlices(data: Uint8Array): Promise<void> {
    if (!this.#isClosed) await takeSlices(this.#mergeSteps(data), this.#store.options.clock, () => !this.#isClosed)
  }

  *#mergeSteps(data: Uint8Array): Steps {
    for (const { frame } of framesIn(data)) {
      const message = decodeFrame(frame)
      if (message.kind === 'incident') this.#store.put(message.record, 'peer')
      else if (message.kind === 'bounds') this.#store.mergeBounds(message)
      else if (message.kind === 'digest') this.#digests.set(message.node as NodeId, message)
      yield
    }
  }

  async #pullAll(): Promise<void> {
    // Lets the caller set `#pulling` before this method clears it
    await Promise.resolve()
    for (const [node, { sinceMs, sums }] of this.#digests) {
      this.#digests.delete(node)
      // Use the sender's retention limit, so that both sums leave out the same expired incidents
      const localSums = this.#store.index.sums(sinceMs)
      try {
        for (const [bucket, sum] of sums.entries()) if (sum !== localSums[bucket]) await this.#pull(node, bucket)
      } catch (thrown) {
        // The node's next digest causes another attempt
        this.#store.options.logger.debug({ node, err: messageOf(thrown) }, 'Cannot fetch the incidents of another node')
      }
    }
    this.#pulling = null
  }

  /** Fetches and merges a node's incidents in a bucket, except those whose checksums are known here. */
  async #pull(node: NodeId, bucket: number): Promise<void> {
    const knownChecksums = this.#store.index.inBucket(bucket).map(({ checksum }) => checksum)
    let hasMore = true
    while (hasMore && !this.#isClosed) {
      const pullFrame = encodeFrame({ kind: 'pull', bucket, sinceMs: this.#store.keptSinceMs, known: knownChecksums })
      const request: GossipRequest = {
        kind: 'gossip',
        from: this.#hive.membership.number,
        name: this.key,
        parts: [{ key: pullKey, data: pullFrame }],
        // This field has nothing to do with the pull of incidents. It would ask the node for its digest.
        pull: 'none',
      }
      const response = (await this.#hive.request(node, request, pullTimeoutMs)) as GossipResponse

      const data = Buffer.concat(response.parts.map((part) => part.data))
      await this.#mergeInSlices(data)
      await this.#store.whenWritten()

      // The next pull must skip what was received. The index cannot tell, because merging changes checksums, and
      // expired incidents are not kept.
      for (const { frame } of framesIn(data)) knownChecksums.push(checksumOf(frame))
      hasMore = data.length >= pullBytesMax
    }
  }

  /** Responds to a pull with the incidents of a bucket that the other node lacks. Other responses stay as they are. */
  #withPulled({ parts }: GossipRequest, response: GossipResponse): GossipResponse {
    const part = parts.find(({ key }) => key === pullKey)
    if (part === undefined || !this.peer.isMember) return response

    const { bucket, sinceMs, known: knownChecksums } = decodeFrame(part.data) as IncidentPull
    const checksums = new Set(knownChecksums)
    const frames: Uint8Array[] = []
    let bytes = 0
    for (const entry of this.#store.index.inBucket(bucket)) {
      const hasExpired = this.#store.hasExpired(entry) || (entry.endMs ?? Infinity) < sinceMs
      if (checksums.has(entry.checksum) || hasExpired) continue
      const frame = this.#store.frameOf(entry)
      if (frame === null) continue

      frames.push(frame)
      bytes += frame.length
      if (bytes >= pullBytesMax) break
    }
    return { ...response, parts: [{ key: this.key, data: Buffer.concat(frames) }] }
  }

  /** Sends the last changes. */
  async close(): Promise<void> {
    await this.#merging
    this.#isClosed = true
    await this.peer.close()
  }
}
