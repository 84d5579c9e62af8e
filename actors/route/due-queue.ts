// The priority queue in which a route keeps its alert groups, so that one timer serves all of them.

/** Groups sorted by the time at which they are due, in a binary heap. */
export class DueQueue<T extends { readonly dueMs: number }> {
  readonly #heap: T[] = []

  get first(): T | undefined {
    return this.#heap[0]
  }

  add(entry: T): void {
    const heap = this.#heap
    let at = heap.push(entry) - 1
    while (at > 0) {
      const above = (at - 1) >> 1
      if (heap[above]!.dueMs <= entry.dueMs) break
      heap[at] = heap[above]!
      at = above
    }
    heap[at] = entry
  }

  /** Rebuilds the heap without the entry, which takes time in proportion to the number of entries. */
  remove(entry: T): void {
    for (const other of this.#heap.splice(0)) if (other !== entry) this.add(other)
  }

  /** Removes and returns the entry that is due first. */
  take(): T | undefined {
    const heap = this.#heap
    const first = heap[0]
    const last = heap.pop()
    if (heap.length === 0 || last === undefined) return first
    let at = 0
    for (;;) {
      let below = 2 * at + 1
      if (below + 1 < heap.length && heap[below + 1]!.dueMs < heap[below]!.dueMs) below++
      if (below >= heap.length || heap[below]!.dueMs >= last.dueMs) break
      heap[at] = heap[below]!
      at = below
    }
    heap[at] = last
    return first
  }
}
