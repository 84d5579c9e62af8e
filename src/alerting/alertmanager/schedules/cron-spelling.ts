// Rewrites cron spellings that other schedulers accept, so that an error message can suggest the supported form. They
// are not simply accepted, because peers of earlier releases could not read such a schedule.

/** A field of a cron expression: its lowest and highest value, and the names of its values in order. */
type Field = Readonly<{ first: number; last: number; names: readonly string[] }>

const months = 'january february march april may june july august september october november december'.split(' ')
const weekdays = 'sunday monday tuesday wednesday thursday friday saturday'.split(' ')
/** Minute, hour, day of the month, month and weekday. */
const fields: readonly Field[] = [
  { first: 0, last: 59, names: [] },
  { first: 0, last: 23, names: [] },
  { first: 1, last: 31, names: [] },
  { first: 1, last: 12, names: months },
  { first: 0, last: 6, names: weekdays },
]

/** Rewrites `Sunday`, `0/15`, and ranges that wrap around, such as `22-6` and `FRI-MON`. The result may be invalid. */
export function respelled(expression: string): string {
  const respellField = (text: string, field: Field): string =>
    text
      .split(',')
      .map((item) => respellItem(shortenNames(item, field), field))
      .join(',')
  return expression
    .split(/\s+/)
    .map((text, i) => respellField(text, fields[i]!))
    .join(' ')
}

const shortName = (name: string): string => name.slice(0, 3).toUpperCase()

function shortenNames(item: string, { names }: Field): string {
  const isName = (word: string): boolean => names.some((name) => name.startsWith(word.toLowerCase()))
  return item.replace(/[a-z]{4,}/gi, (word) => (isName(word) ? shortName(word) : word))
}

function respellItem(item: string, { first, last, names }: Field): string {
  const [, stepStart, step] = /^(\d*)\/(\d+)$/.exec(item) ?? []
  if (stepStart !== undefined) return `${Number(stepStart) <= first ? '*' : `${stepStart}-${last}`}/${step}`

  const [, from, to] = /^(\w+)-(\w+)$/.exec(item) ?? []
  if (from === undefined || to === undefined) return item
  const numberOf = (text: string): number => {
    const index = names.map(shortName).indexOf(text.toUpperCase())
    return index < 0 ? Number(text) : first + index
  }
  const wrapsAround = numberOf(from) > numberOf(to)
  if (!wrapsAround) return item

  const hasNames = Number.isNaN(Number(from))
  const textOf = (value: number): string => (hasNames ? shortName(names[value - first]!) : String(value))
  const range = (start: number, end: number): string =>
    start >= end ? textOf(start) : `${textOf(start)}-${textOf(end)}`
  return `${range(numberOf(from), last)},${range(first, numberOf(to))}`
}
