// Keeps saved documents on the disks of all nodes of a hive. NATS carries the messages but stores nothing, so losing
// the data of NATS loses no document.
//
//   a save:  lock each live node, in the order of their numbers ─▶ pull their versions ─▶ compare and write
//            ─▶ make them pull the new version ─▶ unlock
//   a poll:  compare digests with each live node ─▶ pull the versions that this node lacks
//
// Two saves wait for each other if they lock a common node; the second one then sees the first. If they share no node,
// because the hive is partitioned, both succeed. Their histories are merged later: both versions are kept, and the page
// reports the conflict.
//
// Only members save. A drained node (one that was removed from the hive) still follows the others, and cannot bring a
// deleted document back when it rejoins, because a hive keeps each deletion for ever. Versions are ordered by their
// parents; their times only decide between conflicting versions.
//
// A document is a dashboard, rule group or route, identified by its `uid`. Each of its versions names a text by a hash.
// A document's digest is a hash of the ids of its versions.
import { currentNodes } from '../../protocols/http/node-states.ts'
import type { Bus } from '../../cluster/ports.ts'
import { documentSubjects } from '../../protocols/bus/subjects.ts'
import type { DocumentDigests, DocumentLock } from '../../protocols/bus/document-messages.ts'
import { decodeJsonBytes, encodeJsonBytes, type StreamSubject } from '../../protocols/bus/subject.ts'
import { requestBytes, serveBytes } from '../../cluster/messaging.ts'
import { utf8Bytes } from '../base/bytes.ts'
import { messageOf, PromhiveError } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import type { DocumentFolder } from '../documents/folder.ts'
import { hashOf, versionsShape } from '../documents/history.ts'
import type { Sharing } from '../documents/changes.ts'
import type { NodeId } from '../model/ids.ts'
import type { Clock, Timer } from '../ports/clock.ts'
import { randomId, type Random } from '../ports/random.ts'
import type { Membership } from '../../actors/membership/membership.ts'

export type ReplicationDependencies = Readonly<{
  /** This node's documents of one kind. Its `repair` reconciles files and history after a crash or a full disk. */
  folder: DocumentFolder
  bus: Bus
  membership: Pick<Membership, 'number' | 'table' | 'isAlive' | 'onChange'>
  clock: Clock
  random: Random
  logger: Logger
}>

const pollEveryMs = 30_000
/** After a change of the membership, a node that has just started needs a moment until it responds. */
const pollSoonMs = 2_000
const deadlineMs = 5_000
const pullDeadlineMs = 15_000
/** A lock ends by itself after this time, in case its release is lost. */
const leaseMs = 30_000
const lockWaitMs = 10_000
const lockRetryMs = 50

export class DocumentReplication implements Sharing {
  readonly folder: DocumentFolder
  readonly #deps: ReplicationDependencies
  /**
   * The locks that this node has granted, by their names. A lock's `uid` is its name, and `token` identifies a save.
   */
  readonly #locks = new Map<string, DocumentLock & Readonly<{ untilMs: number }>>()
  readonly #unsubscribers: readonly (() => void)[]
  #timer: Timer | null = null
  /** When the next poll is due; Infinity if none is scheduled. */
  #pollAtMs = Infinity
  #isStopped = false

  constructor(deps: ReplicationDependencies) {
    const { folder, membership } = deps
    this.#deps = deps
    this.folder = folder
    this.#unsubscribers = [...this.#serveRequests(), membership.onChange(() => this.#pollWithin(pollSoonMs))]
    folder.repair()
    this.#pollWithin(0)
  }

  /** Responds to the other nodes. Returns the functions that unsubscribe. */
  #serveRequests(): (() => void)[] {
    const { folder, membership, bus } = this.#deps
    const own = this.#subjectsOf(membership.number)
    return [
      // The request has a hash of all the caller's digests. If this node has the same, the list is not needed
      serveBytes(bus, own.digests, (all) => encodeJsonBytes(all === digestOf(this.#digests()) ? [] : this.#digests())),
      serveBytes(bus, own.versions, (uid) => encodeJsonBytes(folder.history.versions(uid))),
      serveBytes(bus, own.text, ({ uid, hash }) => folder.history.read(uid, hash)),
      serveBytes(bus, own.lock, (lock) => encodeJsonBytes(this.#grant(lock))),
      serveBytes(bus, own.unlock, (lock) => {
        this.#release(lock)
        return encodeJsonBytes(null)
      }),
      serveBytes(bus, own.pull, async ({ uid, from }) => {
        this.#checkMember(from)
        await this.#pull(uid, from)
        return encodeJsonBytes(null)
      }),
    ]
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (const end of this.#unsubscribers) end()
  }

  /**
   * Runs `change` on the document `uid` as a save (see the head of this file). Throws UNAVAILABLE.
   * @param lockName saves with the same name exclude each other, even if they change different documents.
   */
  async exclusively<T>(uid: string, change: () => Promise<T>, lockName: string): Promise<T> {
    const { membership, random } = this.#deps
    const lock = { uid: lockName, token: randomId(random), holder: membership.number }
    this.#checkMember(membership.number)
    const nodes = this.#liveNodes()
    try {
      // Nodes that do not respond are left out of the save, and get the new version by a later poll
      const others: NodeId[] = []
      for (const node of nodes) {
        const isLocked = await this.#lock(node, lock)
        if (isLocked && node !== membership.number) others.push(node)
      }
      if (others.length === 0 && this.#members().length > 1)
        throw new PromhiveError(
          'UNAVAILABLE',
          `cannot change the ${this.folder.kind.noun}: no other node of the hive responds, and two nodes must store it`,
        )

      await Promise.all(others.map((node) => this.#pull(uid, node)))
      const result = await change()

      // The save succeeds if at least one other node has pulled the new version
      const acks = await Promise.allSettled(
        others.map((node) =>
          this.#request(this.#subjectsOf(node).pull, { uid, from: membership.number }, pullDeadlineMs),
        ),
      )
      if (others.length > 0 && acks.every(({ status }) => status === 'rejected'))
        throw new PromhiveError(
          'UNAVAILABLE',
          `cannot confirm the change of the ${this.folder.kind.noun}: so far only this node has stored it. Try again`,
        )
      return result
    } finally {
      this.#release(lock)
      for (const node of nodes)
        if (node !== membership.number) this.#request(this.#subjectsOf(node).unlock, lock).catch(() => {})
    }
  }

  /** Waits for the lock of a node. False if the node does not respond. Throws if another save keeps the lock. */
  async #lock(node: NodeId, lock: DocumentLock): Promise<boolean> {
    const { clock, membership } = this.#deps
    const untilMs = clock.monotonicMs() + lockWaitMs
    while (clock.monotonicMs() < untilMs) {
      // False: another save holds the lock. Null: no response
      const isGranted =
        node === membership.number
          ? this.#grant(lock)
          : await this.#request(this.#subjectsOf(node).lock, lock)
              .then(decodeJsonBytes)
              .catch(() => null)
      if (isGranted !== false) return isGranted === true
      await clock.sleep(lockRetryMs)
    }
    throw new PromhiveError(
      'UNAVAILABLE',
      `cannot change the ${this.folder.kind.noun}: another node is changing it. Try again`,
    )
  }

  /** Grants this node's lock unless another save holds it. First drops expired locks, and those of dead nodes. */
  #grant(lock: DocumentLock): boolean {
    const nowMs = this.#deps.clock.monotonicMs()
    for (const [uid, { holder, untilMs }] of this.#locks)
      if (untilMs < nowMs || !this.#liveNodes().includes(holder)) this.#locks.delete(uid)

    const held = this.#locks.get(lock.uid)
    if (held !== undefined && held.token !== lock.token) return false
    this.#locks.set(lock.uid, { ...lock, untilMs: nowMs + leaseMs })
    return true
  }

  #release({ uid, token }: DocumentLock): void {
    if (this.#locks.get(uid)?.token === token) this.#locks.delete(uid)
  }

  /** Fetches the versions and texts of a document that this node lacks, and merges them into its history. */
  async #pull(uid: string, node: NodeId): Promise<void> {
    const { history } = this.folder
    const response = await this.#request(this.#subjectsOf(node).versions, uid)
    const versions = history.lacking(uid, versionsShape(decodeJsonBytes(response), 'versions'))

    const texts = new Map<string, Uint8Array>()
    for (const { hash } of versions) {
      // A deletion has no text, and the hash ''
      if (hash === '' || texts.has(hash) || history.hasText(uid, hash)) continue
      try {
        texts.set(hash, await this.#request(this.#subjectsOf(node).text, { uid, hash }))
      } catch (thrown) {
        // One damaged or just removed text must not prevent the replication of the other texts
        if (!(thrown instanceof PromhiveError) || !['NOT_FOUND', 'STORAGE_CORRUPT'].includes(thrown.code)) throw thrown
      }
    }

    if (this.#isStopped) throw new PromhiveError('UNAVAILABLE', 'cannot store a document: this node is stopping')
    this.folder.merge(uid, versions, texts)
  }

  /** Schedules a poll, unless one is due sooner. */
  #pollWithin(delayMs: number): void {
    const { clock } = this.#deps
    if (this.#isStopped || this.#pollAtMs <= clock.monotonicMs() + delayMs) return
    this.#timer?.cancel()
    this.#pollAtMs = clock.monotonicMs() + delayMs
    this.#timer = clock.after(delayMs, () => {
      this.#pollAtMs = Infinity
      void this.#poll().then(() => this.#pollWithin(pollEveryMs))
    })
  }

  async #poll(): Promise<void> {
    const { membership, logger } = this.#deps
    this.folder.repair()
    for (const node of this.#liveNodes()) {
      if (node === membership.number) continue
      const own = this.#digests()
      // Nodes of older releases, and nodes that are starting, do not respond
      const theirs = await this.#request(this.#subjectsOf(node).digests, digestOf(own))
        .then(decodeJsonBytes)
        .catch(() => [])
      const known = new Map(own)
      try {
        for (const [uid, digest] of theirs) if (known.get(uid) !== digest) await this.#pull(uid, node)
      } catch (thrown) {
        if (!this.#isStopped)
          logger.warn({ node, err: messageOf(thrown) }, 'Cannot fetch saved documents from another node')
      }
    }
  }

  #digests(): DocumentDigests {
    const { history } = this.folder
    return history.uids().map((uid) => [uid, digestOf(history.versions(uid).map(({ id }) => id))])
  }

  #members(): readonly NodeId[] {
    return currentNodes(this.#deps.membership.table).map(({ number }) => number)
  }

  /** Members do not poll a drained node, so a change that is stored only there would be lost. */
  #checkMember(node: NodeId): void {
    if (!this.#members().includes(node))
      throw new PromhiveError(
        'UNAVAILABLE',
        `cannot change the ${this.folder.kind.noun} on a node that was drained: use a member of the hive`,
      )
  }

  #liveNodes(): readonly NodeId[] {
    const { membership } = this.#deps
    return this.#members()
      .filter((node) => node === membership.number || membership.isAlive(node))
      .sort((a, b) => a - b)
  }

  #subjectsOf(node: NodeId): ReturnType<typeof documentSubjects> {
    return documentSubjects(this.folder.kind.subject, node)
  }

  #request<Q, Bytes extends Uint8Array>(
    subject: StreamSubject<Q, Bytes>,
    request: NoInfer<Q>,
    timeoutMs = deadlineMs,
  ): Promise<Bytes> {
    return requestBytes(this.#deps.bus, subject, request, timeoutMs)
  }
}

const digestOf = (value: unknown): string => hashOf(utf8Bytes(JSON.stringify(value)))
