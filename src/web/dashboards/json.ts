// Reads values from JSON files that may have any content.
// Each function returns a value of its type, or a harmless default if the JSON has another type there.

export type Json = Readonly<Record<string, unknown>>

export const recordOf = (value: unknown): Json =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Json) : {}
export const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [])
export const recordsOf = (value: unknown): readonly Json[] =>
  listOf(value)
    .filter((item) => typeof item === 'object' && item !== null)
    .map(recordOf)
export const textsOf = (value: unknown): readonly string[] => listOf(value).map((item) => textOf(item))

/** Converts numbers and booleans to text, because some files have `"value": 5` and others `"5"`. */
export function textOf(value: unknown, fallback = ''): string {
  if (typeof value === 'string') return value
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : fallback
}

/** A number, also from text such as `"3"`; null if there is none. */
export function numberOf(value: unknown): number | null {
  if (typeof value === 'number') return Number.isFinite(value) ? value : null
  if (typeof value !== 'string' || value.trim() === '') return null
  const number = Number(value)
  return Number.isFinite(number) ? number : null
}

/** Removes undefined members, so that responses stay short. */
export function defined<T extends object>(value: { readonly [K in keyof T]: T[K] | undefined }): T {
  return Object.fromEntries(Object.entries(value).filter(([, member]) => member !== undefined)) as T
}

/** Null if the bytes are not JSON, such as the login page of a proxy. */
export function jsonOrNull(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(bytes))
  } catch {
    return null
  }
}
