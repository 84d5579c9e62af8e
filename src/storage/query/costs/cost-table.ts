// Totals by key in bounded memory. The totals of the most expensive keys stay accurate.
//
// This is the algorithm Space-Saving (Metwally, Agrawal and El Abbadi, 2005), but a full table drops its cheaper half
// at once, so that it needs no heap. A new key may have been dropped before, so its ranking includes the highest cost
// that a dropped key can have had (`missedMs`). Otherwise a flood of unique keys would displace a client with many
// quick queries again and again.
//
// An entry's time is too low by at most 2 / `entriesMax` of the total time of all keys. A key with more time than that
// is always listed.
import { unlistedKey, type CostEntry } from '../../../../protocols/bus/query-costs.ts'

type Entry = { -readonly [Field in keyof CostEntry]: CostEntry[Field] }

/**
 * The lower bound of `#unlistedMs` after a drop. It marks the table as approximate even if the dropped queries were too
 * quick to measure.
 */
const missedMsMin = 0.001

export class CostTable {
  readonly #entriesMax: number
  readonly #entries = new Map<string, Entry>()
  /** The most that a key without an entry can have cost. */
  #unlistedMs = 0

  constructor(entriesMax: number) {
    this.#entriesMax = entriesMax
  }

  /** Counts one query. The entry keeps its previous title if `title` is ''. */
  add(key: string, title: string, ms: number, samples: number): void {
    let entry = this.#entries.get(key)
    if (entry === undefined) {
      if (this.#entries.size === this.#entriesMax) this.#dropCheaperHalf()
      entry = emptyEntry(key, this.#unlistedMs)
      this.#entries.set(key, entry)
    }

    if (title !== '') entry.title = title
    entry.queries++
    entry.ms += ms
    entry.samples += samples
  }

  /** After a drop, the list ends with an entry for `unlistedKey`, whose `missedMs` applies to all missing keys. */
  list(): readonly CostEntry[] {
    const entries = [...this.#entries.values()]
    const hasDropped = this.#unlistedMs !== 0
    return hasDropped ? [...entries, emptyEntry(unlistedKey, this.#unlistedMs)] : entries
  }

  #dropCheaperHalf(): void {
    const sorted = [...this.#entries.values()].sort((a, b) => upperBoundMs(b) - upperBoundMs(a))
    const dropped = sorted.slice(this.#entriesMax / 2)
    for (const { key } of dropped) this.#entries.delete(key)
    this.#unlistedMs = Math.max(upperBoundMs(dropped[0]!), missedMsMin)
  }
}

/** Adds up the lists of several periods or nodes. The title of a later list wins. */
export function mergeCosts(lists: readonly (readonly CostEntry[])[]): CostEntry[] {
  const tables = lists.map((list) => new Map(list.map((entry) => [entry.key, entry])))
  const keys = new Set(tables.flatMap((table) => [...table.keys()]))

  return Array.from(keys, (key) => {
    const sum = emptyEntry(key)
    for (const table of tables) {
      // A table without the key may have dropped it, so the most that it can have cost there counts as missed
      const entry = table.get(key) ?? table.get(unlistedKey)
      if (entry === undefined) continue
      if (entry.title !== '') sum.title = entry.title
      sum.queries += entry.queries
      sum.ms += entry.ms
      sum.samples += entry.samples
      sum.missedMs += entry.missedMs
    }
    return sum
  })
}

const emptyEntry = (key: string, missedMs = 0): Entry => ({
  key,
  title: '',
  queries: 0,
  ms: 0,
  samples: 0,
  missedMs,
})

const upperBoundMs = ({ ms, missedMs }: CostEntry): number => ms + missedMs
