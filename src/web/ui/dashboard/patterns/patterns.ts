// Regular expressions in a dashboard's file must not block the page. A pattern that may take long runs in a worker,
// which is stopped after a second. The first call then returns no result. `settlePatterns` waits for the worker, and
// the next call has the result.
import { outcomeOf, type Job, type Outcome } from './outcome.ts'

/** Found parts of a text; a pattern with the flag `g` may find several. */
export type Finds = Outcome['finds']

const betweenSlashes = /^\/(.*)\/([a-z]*)$/s
const compiled = new Map<string, RegExp | null>()
/** Results by pattern and text. */
const outcomes = new Map<string, Outcome>()
/** Jobs that wait for the next call of `settlePatterns`, by the same keys. */
const wanted = new Map<string, Job>()
const nothing: Outcome = { finds: [], replaced: null }

/**
 * Compiles a pattern: `/a part/i` with slashes, or any other text between `^` and `$`, as in Grafana. Null if it is
 * invalid.
 */
export function compile(pattern: string): RegExp | null {
  let found = compiled.get(pattern)
  if (found === undefined) {
    const between = betweenSlashes.exec(pattern)
    try {
      found =
        between === null ? new RegExp(`^${pattern}$`) : new RegExp(between[1]!, between[2]!.replace(/[^gimsu]/g, ''))
    } catch {
      found = null
    }
    compiled.set(pattern, found)
  }
  return found
}

/** Makes each alternative of a pattern match the whole text, unless the pattern is between slashes. */
export const wholePattern = (pattern: string): string => (betweenSlashes.test(pattern) ? pattern : `/^(?:${pattern})$/`)
/** Lets a pattern match any part of a text. */
export const partialPattern = (pattern: string): string => (betweenSlashes.test(pattern) ? pattern : `/${pattern}/`)

function run(pattern: string, text: string, replacement: string | null): Outcome {
  const regex = compile(pattern)
  if (regex === null) return nothing
  const job = { source: regex.source, flags: regex.flags, text, replacement }
  if (isQuick(regex.source, text.length)) return outcomeOf(job)
  const key = `${pattern}\0${text}\0${replacement ?? ''}`
  const known = outcomes.get(key)
  if (known === undefined) wanted.set(key, job)
  return known ?? nothing
}

export const tests = (pattern: string, text: string): boolean => run(pattern, text, null).finds.length > 0
export const findsOf = (pattern: string, text: string): Finds => run(pattern, text, null).finds
/** Returns the text itself while the result is unknown, or if nothing is found. */
export const replacedBy = (pattern: string, text: string, replacement: string): string =>
  run(pattern, text, replacement).replaced ?? text

/** Runs the postponed patterns in the worker, and stores their results. @returns whether there were any. */
export async function settlePatterns(): Promise<boolean> {
  if (wanted.size === 0) return false
  const jobs = [...wanted]
  wanted.clear()
  const { runAll } = await import('./worker.ts')
  const found = await runAll(jobs.map(([, job]) => job))
  for (const [i, [key]] of jobs.entries()) outcomes.set(key, found[i] ?? nothing)
  return true
}

/** Number of steps that a browser can take without a noticeable delay, even a thousand times. */
const stepsMax = 100_000

/**
 * A group whose closing parenthesis `isQuick` has not reached yet. `isBusy`: it contains a quantifier or an
 * alternative. The numbers count repetitions from the start of the pattern: up to the group (`repeatsBefore`), and up
 * to the end of its slowest alternative so far (`repeatsMax`).
 */
type Group = { isBusy: boolean; repeatsBefore: number; repeatsMax: number }

/**
 * Whether a pattern is certainly fast. If a repeated group has a repetition or an alternative in it, the time may
 * double with each letter. Several unlimited repetitions in a row take a power of the length.
 * @param isAnchored true if the pattern is only tried at the start of the text.
 */
export function isQuick(source: string, length: number, { isAnchored = false } = {}): boolean {
  // Keeps only the structure: escapes and character classes become one letter, and special groups become plain ones
  const bare = source
    .replace(/\\./gs, 'x')
    .replace(/\[[^\]]*\]/g, 'x')
    .replace(/\(\?(?:[:=!]|<[=!]|<\w+>)/g, '(')
  // A repetition count of two or more digits may be slow
  if (/\{\d{2,}/.test(bare)) return false
  const repeated = /^(?:[*+]|\{\d+,\d*\})/
  const groups: Group[] = []
  let repeats = 0
  for (let at = 0; at < bare.length; at++) {
    const sign = bare[at]!
    const isRepeated = repeated.test(bare.slice(at + 1, at + 6))
    const closed = sign === ')' ? groups.pop() : undefined
    if (isRepeated && closed?.isBusy) return false
    if (sign === '(') groups.push({ isBusy: false, repeatsBefore: repeats, repeatsMax: 0 })

    const open = groups.at(-1)
    if (open && (closed?.isBusy || '*+?|{'.includes(sign))) open.isBusy = true

    // The alternatives of a group are tried one after the other, so only the slowest counts
    if (open && sign === '|') {
      open.repeatsMax = Math.max(open.repeatsMax, repeats)
      repeats = open.repeatsBefore
    }
    if (closed) repeats = Math.max(closed.repeatsMax, repeats)
    if (isRepeated) repeats++
  }
  // Each repetition multiplies the steps by the length, and so does trying the pattern at each position
  return length ** (isAnchored ? repeats : repeats + 1) <= stepsMax
}
