// A reducer turns a series of a dashboard into one value, such as its mean. These are the reducers of Grafana that the
// web application supports. If a panel uses another one, the server adds a notice to that panel.

/** Titles by id. Later transformations and overrides refer to calculated columns by these titles. */
const titles = {
  lastNotNull: 'Last *', last: 'Last', firstNotNull: 'First *', first: 'First', min: 'Min', max: 'Max', mean: 'Mean',
  median: 'Median', variance: 'Variance', stdDev: 'StdDev', sum: 'Total', count: 'Count', countAll: 'Count all',
  range: 'Range', delta: 'Delta', step: 'Step', diff: 'Difference', diffperc: 'Difference percent',
  logmin: 'Min (above zero)', allIsZero: 'All Zeros', allIsNull: 'All Nulls', changeCount: 'Change Count',
  distinctCount: 'Distinct Count', allValues: 'All values', uniqueValues: 'All unique values',
} // prettier-ignore
export type ReducerId = keyof typeof titles

/** The names that older dashboards use. */
const aliases: ReadonlyMap<string, ReducerId> = new Map([['current', 'lastNotNull'], ['avg', 'mean'], ['total', 'sum']]) // prettier-ignore

/** The reducer's id, or the number of a percentile from `p1` to `p99`; null if the name is unknown. */
export function reducerNamed(name: string): ReducerId | number | null {
  if (/^p[1-9]\d?$/.test(name)) return Number(name.slice(1))
  return Object.hasOwn(titles, name) ? (name as ReducerId) : (aliases.get(name) ?? null)
}

/** 1st, 2nd, 3rd, 4th and so on. All from 4 to 20 end in "th". */
function ordinal(count: number): string {
  const lastTwoDigits = count % 100
  if (lastTwoDigits >= 4 && lastTwoDigits <= 20) return `${count}th`
  const suffix = ['th', 'st', 'nd', 'rd'][count % 10] ?? 'th'
  return `${count}${suffix}`
}

export function reducerTitle(name: string): string {
  const id = reducerNamed(name)
  if (id === null) return name
  return typeof id === 'number' ? `${ordinal(id)} %` : titles[id]
}
