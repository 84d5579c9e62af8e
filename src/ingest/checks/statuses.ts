// Reads and prints the HTTP statuses that a check expects.

/** Shorter runs are printed as lists, which are easier to read. */
const rangeLengthMin = 10

/** Reads statuses such as `200,401`, `200 or 401`, `200-299`, `200 to 299` and `2xx`. Null if the text has others. */
export function parseStatuses(text: string): number[] | null {
  const items = text
    .trim()
    .toLowerCase()
    .replace(/\s+/g, ' ')
    .replace(/\b(\d)xx\b/g, (_, hundreds: string) => `${hundreds}00-${hundreds}99`)
    .replace(/ ?(?:-|–|to) ?/g, '-')
    .split(/ ?, ?| or | /)

  const statuses = new Set<number>()
  for (const item of items) {
    const [, first, last = first] = /^([2-5]\d\d)(?:-([2-5]\d\d))?$/.exec(item) ?? []
    if (first === undefined || Number(last) < Number(first)) return null
    for (let status = Number(first); status <= Number(last); status++) statuses.add(status)
  }
  return [...statuses]
}

/** Each item is a status, or a range such as `200-299`. */
export function statusItems(statuses: readonly number[]): string[] {
  const runs: number[][] = []
  for (const status of statuses) {
    const run = runs.at(-1)
    if (run?.at(-1) === status - 1) run.push(status)
    else runs.push([status])
  }
  return runs.flatMap((run) => (run.length < rangeLengthMin ? run.map(String) : `${run[0]}-${run.at(-1)}`))
}
