// Problems with their position in a file. Every parser in this folder returns a list of problems and never throws
// because of invalid text.

import { editDistance } from '../model/patterns/edit-distance.ts'
import { showHidden } from '../base/hidden-characters.ts'
import type { Excerpt } from '../yaml/excerpt.ts'

/**
 * Line and column count from 1; they are 0 if the problem concerns the whole file. `path` is '' or, for example,
 * `scrape_configs[0].job_name`.
 */
export type ConfigProblem = Readonly<{
  file: string
  line: number
  column: number
  path: string
  /** In the words of Prometheus, which scripts may rely on. */
  message: string
  /** The line to correct, without its secrets. */
  excerpt?: Excerpt
  /** What to do, in plain words. Never quotes a value that may be a secret. */
  hint?: string
}>

/**
 * `prometheus.yml:12:5: scrape_configs[0].scrape_interval: not a valid duration string: "abc"`. `showHidden` makes
 * invisible characters visible.
 */
export function printProblem(problem: ConfigProblem): string {
  const location = problem.line > 0 ? `${problem.file}:${problem.line}:${problem.column}` : problem.file
  return showHidden(
    problem.path === '' ? `${location}: ${problem.message}` : `${location}: ${problem.path}: ${problem.message}`,
  )
}

/** The line of `printProblem`, followed by indented ones for a person who edits the file. */
export function explainProblem(problem: ConfigProblem): string {
  const { excerpt, hint } = problem
  const lines = [printProblem(problem)]
  if (excerpt !== undefined) lines.push(`    ${excerpt.line} | ${showHidden(excerpt.text)}`)
  if (hint !== undefined) lines.push(`    hint: ${showHidden(hint)}`)
  return lines.join('\n')
}

/** Whether `explainProblem` has added this line. Such a line has no secrets. */
export const isExplanation = (line: string): boolean => /^ {4}(\d+ \| |hint: )/.test(line)

/** Names with a larger edit distance are never similar. For short names, the limit is lower. */
const similarDistanceMax = 4

/** A hint for a misspelt name; undefined if no known name is similar. */
export function spellingHint(name: string, validNames: Iterable<string>): string | undefined {
  const nearest = nearestName(name, validNames)
  return nearest === null ? undefined : `did you mean ${nearest}?`
}

/** The known name that is most similar to a misspelt one, or null if none is similar. */
export function nearestName(name: string, validNames: Iterable<string>): string | null {
  let best: string | null = null
  let bestDistance = Math.min(similarDistanceMax, Math.floor(name.length / 3) + 1)
  for (const candidate of validNames) {
    if (Math.abs(candidate.length - name.length) > bestDistance) continue
    const distance = editDistance(name, candidate, bestDistance)
    // The first match may be at the limit. A later one must be closer than the best so far
    const isBetter = best === null ? distance <= bestDistance : distance < bestDistance
    if (isBetter) {
      best = candidate
      bestDistance = distance
    }
  }
  return best
}
