/**
 * Reports a bug with a message that starts with `BUG:`. The actor that throws it is restarted. Must not be used for
 * invalid input.
 */
export function assert(condition: boolean, why: string): asserts condition {
  if (!condition) throw new Error(`BUG: ${why}`)
}
