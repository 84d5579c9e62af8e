// Appends lists of any length. `push(...items)` would put every item on the call stack, which overflows at some 100,000
// items.

/** Appends all items, in order. */
export function appendAll<T>(into: T[], items: Iterable<T>): void {
  for (const item of items) into.push(item)
}
