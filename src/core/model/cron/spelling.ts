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

/**
 * Rewrites `Sunday`, `0/15`, steps beyond a field's end, and ranges that wrap around, such as `22-6` and `FRI-MON`.
 * The result may be invalid.
 */
export function respell(expression: string): string {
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

/** `Sunday` becomes `SUN`. An item is one of the comma-separated parts of a field. */
function shortenNames(item: string, { names }: Field): string {
  const isName = (word: string): boolean => names.some((name) => name.startsWith(word.toLowerCase()))
  return item.replace(/[a-z]{4,}/gi, (word) => (isName(word) ? shortName(word) : word))
}

function respellItem(item: string, { first, last, names }: Field): string {
  // For cron, a step beyond the field's end leaves only the first value: with 90 for the minutes, a job runs hourly
  const [, range, rangeStep] = /^(\*|\w+-\w+)\/(\d+)$/.exec(item) ?? []
  if (range !== undefined) return `${range}/${Math.min(Number(rangeStep), last - first + 1)}`

  // A step needs a range: for minutes, `0/15` becomes `*/15`, and `5/15` becomes `5-59/15`
  const [, stepStart, step] = /^(\d*)\/(\d+)$/.exec(item) ?? []
  if (stepStart !== undefined) {
    const stepRange = Number(stepStart) <= first ? '*' : `${stepStart}-${last}`
    return `${stepRange}/${step}`
  }

  // A range that wraps around is split in two: for hours, `22-6` becomes `22-23,0-6`
  const [, from, to] = /^(\w+)-(\w+)$/.exec(item) ?? []
  if (from === undefined || to === undefined) return item
  const parseValue = (text: string): number => {
    const index = names.map(shortName).indexOf(text.toUpperCase())
    return index < 0 ? Number(text) : first + index
  }
  const wrapsAround = parseValue(from) > parseValue(to)
  if (!wrapsAround) return item

  const hasNames = Number.isNaN(Number(from))
  const printValue = (value: number): string => (hasNames ? shortName(names[value - first]!) : String(value))
  const printRange = (start: number, end: number): string =>
    start >= end ? printValue(start) : `${printValue(start)}-${printValue(end)}`
  return `${printRange(parseValue(from), last)},${printRange(first, parseValue(to))}`
}
