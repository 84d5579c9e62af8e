// The locks that one node has granted to saves of documents, such as dashboards or rule groups (documents.ts). A lock's
// `uid` is its name, `token` identifies the save, and `holder` is the node that runs it.
import type { DocumentLock } from '../../protocols/bus/document-messages.ts'
import type { NodeId } from '../core/model/ids.ts'
import type { Clock } from '../core/ports/clock.ts'

/** A lock ends by itself after this time, in case its release is lost. */
const leaseMs = 30_000

export class DocumentLocks {
  readonly #clock: Clock
  readonly #isLiveMember: (node: NodeId) => boolean
  readonly #byName = new Map<string, DocumentLock & Readonly<{ untilMs: number }>>()

  constructor(clock: Clock, isLiveMember: (node: NodeId) => boolean) {
    this.#clock = clock
    this.#isLiveMember = isLiveMember
  }

  /** Grants a lock unless another save holds it. First drops expired locks, and those of dead nodes. */
  grant(lock: DocumentLock): boolean {
    const nowMs = this.#clock.monotonicMs()
    for (const [name, { holder, untilMs }] of this.#byName)
      if (untilMs < nowMs || !this.#isLiveMember(holder)) this.#byName.delete(name)

    const existing = this.#byName.get(lock.uid)
    if (existing !== undefined && existing.token !== lock.token) return false
    this.#byName.set(lock.uid, { ...lock, untilMs: nowMs + leaseMs })
    return true
  }

  release({ uid: name, token }: DocumentLock): void {
    if (this.#byName.get(name)?.token === token) this.#byName.delete(name)
  }
}
