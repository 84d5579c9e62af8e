// A place is a line of the source that has the system do something with a certain kind of file, or connect to a certain
// service.
import { seededRng } from '../../../src/core/base/rng.ts'

/** Code that only passes a request on. The place is its caller. */
const passesOn =
  /^(test\/|src\/core\/ports\/(simulated\/|(node\/)?disk\.ts|node\/exists\.ts|state-file|foreign-files|read-only-disk)|src\/core\/base\/file-errors|src\/server\/simulation\/machine)/

/**
 * The index of the frame that names the place; -1 if there is none.
 * @param frames like `src/x.ts:12`, the innermost first.
 */
export const placeFrame = (frames: readonly string[]): number =>
  frames.findIndex((frame) => /^(src|actors|cluster)\//.test(frame) && !passesOn.test(frame))

/**
 * The places that a run tries: all with FAILURES=1, and otherwise those that match `always` and `count` others, drawn
 * from SEED. PLACE selects those whose name matches a regular expression, and PART=2/5 the second fifth.
 */
export function selected<T extends { name: string }>(places: readonly T[], count: number, always = /$^/): T[] {
  const { FAILURES: all, PLACE: pattern, PART: share = '1/1', SEED: seed = '1' } = process.env
  const sorted = places.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const [part, parts] = share.split('/').map(Number)
  if (all !== undefined || pattern !== undefined)
    return sorted.filter(({ name }) => new RegExp(pattern ?? '').test(name)).filter((_, i) => i % parts === part - 1)
  const rng = seededRng(Number(seed))
  const others = sorted.filter(({ name }) => !always.test(name))
  const drawn = Array.from(
    { length: Math.min(count, others.length) },
    () => others.splice(rng.below(others.length), 1)[0],
  )
  return [...sorted.filter(({ name }) => always.test(name)), ...drawn]
}
