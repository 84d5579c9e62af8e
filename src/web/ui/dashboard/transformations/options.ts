// Reads options of transformations. They come unchecked from the file, so each function returns a value of the expected
// type.

export type Options = Readonly<Record<string, unknown>>

export const record = (value: unknown): Options =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Options) : {}
export const list = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [])
export const records = (value: unknown): readonly Options[] => list(value).map(record)
export const text = (value: unknown): string =>
  typeof value === 'string' ? value : typeof value === 'number' || typeof value === 'boolean' ? String(value) : ''
export const texts = (value: unknown): readonly string[] => list(value).map(text)
export const boolean = (value: unknown): boolean => value === true
export function number(value: unknown): number | null {
  const found = typeof value === 'number' ? value : typeof value === 'string' && value !== '' ? Number(value) : NaN
  return Number.isNaN(found) ? null : found
}
