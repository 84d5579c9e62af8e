// Minimum and maximum of lists of any length. `Math.min(...numbers)` would put every number on the call stack, which
// overflows at some 100,000 numbers.

/** Like `Math.min`: Infinity for an empty list, NaN if any number is NaN. */
export function smallest(numbers: Iterable<number>): number {
  let result = Infinity
  for (const number of numbers) result = Math.min(result, number)
  return result
}

/** Like `Math.max`: -Infinity for an empty list, NaN if any number is NaN. */
export function largest(numbers: Iterable<number>): number {
  let result = -Infinity
  for (const number of numbers) result = Math.max(result, number)
  return result
}

/** The value, or the nearer limit if it is outside of them. */
export const clamp = (value: number, min: number, max: number): number => Math.max(min, Math.min(max, value))
