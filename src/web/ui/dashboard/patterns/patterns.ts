// Regular expressions in a dashboard's file must not block the page. A pattern that may take long runs in a worker,
// which is stopped after a second. The first call then returns no result. `settlePatterns` waits for the worker, and
// the next call has the result.
import { outcomeOf, type Job, type Outcome } from './outcome.ts'

/** The matches of a pattern in a text. Only a pattern with the flag `g` can have several. */
export type Finds = Outcome['finds']

const betweenSlashes = /^\/(.*)\/([a-z]*)$/s
const compiled = new Map<string, RegExp | null>()
/** Results by pattern and text. */
const workerOutcomes = new Map<string, Outcome>()
/** Jobs that wait for the next call of `settlePatterns`, by the same keys. */
const postponedJobs = new Map<string, Job>()
const noMatch: Outcome = { finds: [], replaced: null }

/**
 * Compiles a pattern: `/a part/i` with slashes, or any other text between `^` and `$`, as in Grafana. Null if it is
 * invalid.
 */
export function compile(pattern: string): RegExp | null {
  let regex = compiled.get(pattern)
  if (regex === undefined) {
    const [, source, flags = ''] = betweenSlashes.exec(pattern) ?? []
    try {
      regex = source === undefined ? new RegExp(`^${pattern}$`) : new RegExp(source, flags.replace(/[^gimsu]/g, ''))
    } catch {
      regex = null
    }
    compiled.set(pattern, regex)
  }
  return regex
}

/** Makes each alternative of a pattern match the whole text, unless the pattern is between slashes. */
export const wholePattern = (pattern: string): string => (betweenSlashes.test(pattern) ? pattern : `/^(?:${pattern})$/`)
/** Lets a pattern match any part of a text. */
export const partialPattern = (pattern: string): string => (betweenSlashes.test(pattern) ? pattern : `/${pattern}/`)

function run(pattern: string, text: string, replacement: string | null): Outcome {
  const regex = compile(pattern)
  if (regex === null) return noMatch

  const job = { source: regex.source, flags: regex.flags, text, replacement }
  if (isQuick(regex.source, text.length)) return outcomeOf(job)

  const key = `${pattern}\0${text}\0${replacement ?? ''}`
  const cached = workerOutcomes.get(key)
  if (cached === undefined) postponedJobs.set(key, job)
  return cached ?? noMatch
}

/** Whether the pattern matches the text. False while the worker's result is unknown. */
export const tests = (pattern: string, text: string): boolean => run(pattern, text, null).finds.length > 0
export const findsOf = (pattern: string, text: string): Finds => run(pattern, text, null).finds
/** Returns the text itself while the result is unknown, or if nothing is found. */
export const replacedBy = (pattern: string, text: string, replacement: string): string =>
  run(pattern, text, replacement).replaced ?? text

/** Runs the postponed patterns in the worker, and stores their results. @returns whether there were any. */
export async function settlePatterns(): Promise<boolean> {
  if (postponedJobs.size === 0) return false
  const jobs = [...postponedJobs]
  postponedJobs.clear()

  const { runAll } = await import('./worker.ts')
  const results = await runAll(jobs.map(([, job]) => job))
  for (const [i, [key]] of jobs.entries()) workerOutcomes.set(key, results[i] ?? noMatch)
  return true
}

/** Number of steps that a browser can take without a noticeable delay, even a thousand times. */
const stepsMax = 100_000

const escapeSequence = /\\./gs
const characterClass = /\[[^\]]*\]/g
/** The start of a group that does not capture, looks ahead or behind, or has a name. */
const specialGroupStart = /\(\?(?:[:=!]|<[=!]|<\w+>)/g
/** `*`, `+`, `{2,}` or `{2,5}` at the start of a text. */
const leadingRepetition = /^(?:[*+]|\{\d+,\d*\})/

/** A group whose closing parenthesis `isQuick` has not reached yet. */
type Group = {
  /** Whether it contains a quantifier or an alternative. */
  canBacktrack: boolean
  /** The number of repetitions from the start of the pattern up to the group. */
  repeatsBefore: number
  /** The number of repetitions from the start of the pattern to the end of the group's slowest alternative so far. */
  repeatsMax: number
}

/**
 * Whether a pattern is certainly fast. If a repeated group has a repetition or an alternative in it, the time may
 * double with each letter. Several unlimited repetitions in a row take a power of the length.
 * @param isAnchored true if the pattern is only tried at the start of the text.
 */
export function isQuick(source: string, length: number, { isAnchored = false } = {}): boolean {
  // Keeps only the structure: escapes and character classes become one letter, and special groups become plain ones
  const structure = source.replace(escapeSequence, 'x').replace(characterClass, 'x').replace(specialGroupStart, '(')
  // A repetition count of two or more digits may be slow
  if (/\{\d{2,}/.test(structure)) return false

  const groups: Group[] = []
  let repeats = 0
  for (let position = 0; position < structure.length; position++) {
    const character = structure[position]!
    const isRepeated = leadingRepetition.test(structure.slice(position + 1, position + 1 + '{1,9}'.length))
    const closedGroup = character === ')' ? groups.pop() : undefined
    if (isRepeated && closedGroup?.canBacktrack) return false
    if (character === '(') groups.push({ canBacktrack: false, repeatsBefore: repeats, repeatsMax: 0 })

    const openGroup = groups.at(-1)
    const isQuantifierOrAlternative = '*+?|{'.includes(character)
    if (openGroup && (isQuantifierOrAlternative || closedGroup?.canBacktrack)) openGroup.canBacktrack = true

    // The alternatives of a group are tried one after the other, so only the slowest counts
    if (openGroup && character === '|') {
      openGroup.repeatsMax = Math.max(openGroup.repeatsMax, repeats)
      repeats = openGroup.repeatsBefore
    }
    if (closedGroup) repeats = Math.max(closedGroup.repeatsMax, repeats)
    if (isRepeated) repeats++
  }

  // Each repetition multiplies the steps by the length, and so does trying the pattern at each position
  return length ** (isAnchored ? repeats : repeats + 1) <= stepsMax
}
