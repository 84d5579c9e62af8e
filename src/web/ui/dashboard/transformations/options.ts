// Reads the options of transformations. They are unchecked JSON from the dashboard's file, so each function returns an
// empty value of the expected type if an option is missing or has another type.

export type Options = Readonly<Record<string, unknown>>

export function readRecord(value: unknown): Options {
  const isRecord = typeof value === 'object' && value !== null && !Array.isArray(value)
  return isRecord ? (value as Options) : {}
}

/** Numbers and booleans are converted to text. */
export function readText(value: unknown): string {
  if (typeof value === 'string') return value
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : ''
}

/** Also accepts a number that is written as text. Null for anything else, and for NaN. */
export function readNumber(value: unknown): number | null {
  const isNonEmptyText = typeof value === 'string' && value !== ''
  if (typeof value !== 'number' && !isNonEmptyText) return null

  const number = Number(value)
  return Number.isNaN(number) ? null : number
}

export const readBoolean = (value: unknown): boolean => value === true

const readList = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [])
export const readRecords = (value: unknown): readonly Options[] => readList(value).map(readRecord)
export const readTexts = (value: unknown): readonly string[] => readList(value).map(readText)
