// Go writes the keys of a map in sorted order, so integrations sort theirs to send the same requests as Alertmanager.

/** Compares texts as JavaScript's `<` does, by their UTF-16 code units. */
export function compareCodeUnits(a: string, b: string): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}

export function sortedByKey<Value>(entries: Iterable<readonly [string, Value]>): (readonly [string, Value])[] {
  return [...entries].sort(([a], [b]) => compareCodeUnits(a, b))
}

export function objectWithSortedKeys<Value>(entries: Iterable<readonly [string, Value]>): Record<string, Value> {
  return Object.fromEntries(sortedByKey(entries))
}
