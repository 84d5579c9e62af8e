// Detects that a foreign block is imported a second time, for example to undo a deletion. A foreign block has series of
// all shards, from which each replica imports its own. Its key is the same for all its copies. Replicas remember the
// key of an imported block for a while, so they would skip the new copy, and its node would remove it unread.
//
// A new copy is a repeat if some replica had already imported its key before that replica could know of the copy. A
// node's `ImportState` lists the keys that its replicas have imported, and only one state of each node is checked: the
// last that arrived before the copy was found or, after a restart of this node, the first that arrives.
import type { ForeignBlock, ImportState } from '../../../protocols/bus/repair-messages.ts'
import type { NodeId } from '../../core/model/ids.ts'

/**
 * The check of one copy. `open`: no node so far has imported its key. `repeat`: the copy needs a new key. `decided`: it
 * is no repeat, or is being imported under a new key.
 */
type Check = {
  verdict: 'open' | 'repeat' | 'decided'
  readonly checkedNodes: Set<NodeId>
  /** Distinguishes the copy from an earlier one with the same ULID. */
  readonly arrivedMs: number | undefined
}

export class RepeatedImports {
  /** By ULID of each new copy on this node. */
  #checks = new Map<string, Check>()

  /** To be called with each state of any node, and with this node's blocks before they are announced. */
  check(localBlocks: readonly ForeignBlock[], states: ReadonlyMap<NodeId, ImportState>): void {
    const previous = this.#checks
    this.#checks = new Map()
    for (const { ulid, key, arrivedMs, isNew = false } of localBlocks) {
      // `isNew`: the copy has arrived since this node started
      if (!isNew) continue
      const previousCheck = previous.get(ulid)
      const isSameCopy = previousCheck !== undefined && previousCheck.arrivedMs === arrivedMs
      const check: Check = isSameCopy ? previousCheck : { verdict: 'open', checkedNodes: new Set(), arrivedMs }
      this.#checks.set(ulid, check)

      for (const [node, { imported }] of states) {
        if (check.verdict !== 'open' || check.checkedNodes.has(node)) continue
        check.checkedNodes.add(node)
        // `imported` has a pair of shard and keys for each replica of the node
        if (imported.some(([, keys]) => keys.includes(key))) check.verdict = 'repeat'
      }
    }
  }

  /**
   * Ends each open check that has seen the states of all members. A node that joins later must not be checked: it may
   * download a replica that has imported this very copy, which would look like a repeat.
   */
  endChecks(members: readonly NodeId[]): void {
    for (const check of this.#checks.values())
      if (check.verdict === 'open' && members.every((node) => check.checkedNodes.has(node))) check.verdict = 'decided'
  }

  /** The ULIDs of the repeats that have no new key yet. */
  get repeats(): string[] {
    const repeats = [...this.#checks].filter(([, { verdict }]) => verdict === 'repeat')
    return repeats.map(([ulid]) => ulid)
  }

  noteNewKey(ulid: string): void {
    const check = this.#checks.get(ulid)
    if (check !== undefined) check.verdict = 'decided'
  }
}
