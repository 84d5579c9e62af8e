// Concurrency control for documents that users save through the server (kinds.ts): a queue that runs changes one after
// the other, and the message for a change whose author saw an older version.
import type { VersionData } from '../../../protocols/http/dashboards/edits.ts'
import type { Version } from '../../../protocols/bus/document-messages.ts'
import { deletionHash } from './history.ts'

/** Coordinates changes with the other nodes of a hive. */
export interface Sharing {
  /**
   * Runs a change after fetching the newest version of the document. Resolves when another node has the result.
   * @param lock the name of a lock. No other node runs a change with the same lock meanwhile.
   */
  exclusively<T>(uid: string, change: () => Promise<T>, lock: string): Promise<T>
}

/** Runs changes with the same lock one after the other, on this node and in its hive. */
export class ChangeQueue {
  readonly #sharing: Sharing | null
  /** By lock: the end of the change that was queued last. These promises never reject. */
  readonly #lastChangeByLock = new Map<string, Promise<unknown>>()

  /** @param sharing null outside a hive. */
  constructor(sharing: Sharing | null) {
    this.#sharing = sharing
  }

  /** Runs a change of the document `uid`, after all earlier changes with this `lock` have ended. */
  async run<T>(uid: string, lock: string, change: () => Promise<T>): Promise<T> {
    const previousChange = Promise.resolve(this.#lastChangeByLock.get(lock))
    const result = previousChange.then(() => this.#sharing?.exclusively(uid, change, lock) ?? change())
    const ended = result.catch(() => {})
    this.#lastChangeByLock.set(lock, ended)

    await ended
    // Forget the lock, unless another change was queued meanwhile
    if (this.#lastChangeByLock.get(lock) === ended) this.#lastChangeByLock.delete(lock)
    return result
  }
}

export const versionData = ({ hash, author, isFromFile, timeMs }: Version): VersionData => ({
  version: hash,
  author,
  isFromFile,
  timeMs,
})

/**
 * Says who has replaced the version that an author expected.
 * @param current the hash of the document's current version; null if it was deleted or has never existed.
 */
export function whoChanged(versions: readonly VersionData[], current: string | null): string {
  if (current === null && versions.length === 0) return 'there is none of this name to replace'
  const currentVersion = versions.find(({ version }) => version === (current ?? deletionHash))
  return `${currentVersion?.author || 'somebody'} has ${current === null ? 'deleted' : 'changed'} it in the meantime`
}
