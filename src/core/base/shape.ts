/**
 * Checks small JSON files that the program has written itself: meta.json of a block, the layout of a data directory.
 * Existing schema libraries take some 20 MB and 30 ms in every thread that loads them.
 */

/** The first problem of a value: `stats.numSeries: not an integer ≥ 0`. */
class ShapeError extends Error {
  override readonly name = 'ShapeError'
}

/** Returns the value as a T, or throws. `path` names the value in the error; it is '' for the whole document. */
export type Shape<T> = (value: unknown, path: string) => T

export function fail(path: string, why: string): never {
  throw new ShapeError(path === '' ? why : `${path}: ${why}`)
}

export const integer: Shape<number> = (value, path) =>
  Number.isSafeInteger(value) ? (value as number) : fail(path, 'not an integer')

export const count: Shape<number> = (value, path) =>
  Number.isSafeInteger(value) && (value as number) >= 0 ? (value as number) : fail(path, 'not an integer ≥ 0')

export const flag: Shape<boolean> = (value, path) =>
  typeof value === 'boolean' ? value : fail(path, 'not true or false')

export const text: Shape<string> = (value, path) => (typeof value === 'string' ? value : fail(path, 'not a string'))

/** A string that passes a test. `description` says in the error what was expected, such as `an operator`. */
export function textOf(isValid: (value: string) => boolean, description: string): Shape<string> {
  return (value, path) => (typeof value === 'string' && isValid(value) ? value : fail(path, `not ${description}`))
}

export function oneOf<const T extends string>(values: readonly T[]): Shape<T> {
  return textOf((value) => values.includes(value as T), `one of ${values.join(', ')}`) as Shape<T>
}

/** Replaces a missing member by a default. */
export function withDefault<T>(shape: Shape<T>, defaultValue: T): Shape<T> {
  return (value, path) => (value === undefined ? defaultValue : shape(value, path))
}

export function list<T>(item: Shape<T>): Shape<T[]> {
  return (value, path) =>
    Array.isArray(value) ? value.map((element: unknown, i) => item(element, `${path}[${i}]`)) : fail(path, 'not a list')
}

/** Ignores members that are not listed. */
export function object<T extends Record<string, Shape<unknown>>>(
  members: T,
): Shape<{ [K in keyof T]: ReturnType<T[K]> }> {
  return (value, path) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) fail(path, 'not an object')
    const given = value as Record<string, unknown>
    const checked: Record<string, unknown> = {}
    for (const [name, shape] of Object.entries(members)) {
      const member = Object.hasOwn(given, name) ? given[name] : undefined
      const memberPath = path === '' ? name : `${path}.${name}`
      checked[name] = shape(member, memberPath)
    }
    return checked as { [K in keyof T]: ReturnType<T[K]> }
  }
}
