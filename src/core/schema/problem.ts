// Problems with their position in a file. Every parser in this folder returns a list of problems and never throws
// because of invalid text.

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

/** `prometheus.yml:12:5: scrape_configs[0].scrape_interval: not a valid duration string: "abc"`. */
export function printProblem(problem: ConfigProblem): string {
  const place = problem.line > 0 ? `${problem.file}:${problem.line}:${problem.column}` : problem.file
  return showHidden(
    problem.path === '' ? `${place}: ${problem.message}` : `${place}: ${problem.path}: ${problem.message}`,
  )
}

/** The line of `printProblem`, followed by indented ones for a person who edits the file. */
export function explainProblem(problem: ConfigProblem): string {
  const { excerpt, hint } = problem
  return [
    printProblem(problem),
    ...(excerpt === undefined ? [] : [`    ${excerpt.line} | ${showHidden(excerpt.text)}`]),
    ...(hint === undefined ? [] : [`    hint: ${showHidden(hint)}`]),
  ].join('\n')
}

/** Whether `explainProblem` has added this line. Such a line has no secrets. */
export const isExplanation = (line: string): boolean => /^ {4}(\d+ \| |hint: )/.test(line)

/** A hint for a misspelt name; undefined if no known name is similar. */
export function spellingHint(name: string, known: Iterable<string>): string | undefined {
  const near = nearestName(name, known)
  return near === null ? undefined : `did you mean ${near}?`
}

/** The known name that is most similar to a misspelt one, or null if none is similar. */
export function nearestName(name: string, known: Iterable<string>): string | null {
  let best: string | null = null
  let bestDistance = Math.min(4, Math.floor(name.length / 3) + 1)
  for (const candidate of known) {
    if (Math.abs(candidate.length - name.length) > bestDistance) continue
    const distance = editDistance(name, candidate)
    if (distance <= bestDistance && (best === null || distance < bestDistance)) {
      best = candidate
      bestDistance = distance
    }
  }
  return best
}

/** The number of insertions, deletions, replacements and swaps of neighbours that convert one text to the other. */
function editDistance(a: string, b: string): number {
  if (a.length > 100 || b.length > 100) return a === b ? 0 : 100
  // Rows of the usual table: entry j of row i is the distance between the first i of `a` and the first j of `b`
  let beforeLast: number[] = []
  let last = Array.from({ length: b.length + 1 }, (_, j) => j)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    for (let j = 1; j <= b.length; j++) {
      const same = a[i - 1] === b[j - 1]
      let cost = Math.min(last[j]! + 1, row[j - 1]! + 1, last[j - 1]! + (same ? 0 : 1))
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1])
        cost = Math.min(cost, beforeLast[j - 2]! + 1)
      row.push(cost)
    }
    beforeLast = last
    last = row
  }
  return last[b.length]!
}
