// The priority queue in which a route keeps its alert groups, so that one timer serves all of them.

/** Groups sorted by the time at which they are due, in a binary heap. */
export class DueQueue<T extends { readonly dueMs: number }> {
  readonly #heap: T[] = []

  get first(): T | undefined {
    return this.#heap[0]
  }

  add(entry: T): void {
    const heap = this.#heap
    let index = heap.length
    heap.push(entry)
    // Move the entry up until its parent is not due later
    while (index > 0) {
      const parent = (index - 1) >> 1
      if (heap[parent]!.dueMs <= entry.dueMs) break
      heap[index] = heap[parent]!
      index = parent
    }
    heap[index] = entry
  }

  /** Rebuilds the heap without the entry, which takes time in proportion to the number of entries. */
  remove(entry: T): void {
    const entries = this.#heap.splice(0)
    for (const other of entries) if (other !== entry) this.add(other)
  }

  /** Removes and returns the entry that is due first. */
  take(): T | undefined {
    const heap = this.#heap
    const first = heap[0]
    const last = heap.pop()
    if (heap.length === 0 || last === undefined) return first

    // Move the last entry down from the root until no child is due earlier
    let index = 0
    for (;;) {
      let child = 2 * index + 1
      const sibling = child + 1
      if (sibling < heap.length && heap[sibling]!.dueMs < heap[child]!.dueMs) child = sibling
      if (child >= heap.length || heap[child]!.dueMs >= last.dueMs) break
      heap[index] = heap[child]!
      index = child
    }
    heap[index] = last
    return first
  }
}
