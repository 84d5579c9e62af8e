import { messageOf } from '../core/base/errors.ts'
import { isExplanation } from '../core/schema/problem.ts'

const problemsMax = 20
const lineLengthMax = 500

/**
 * The lines of a failed reload's error, for the web application. Messages quote the text at a mistake, which may be a
 * password without its key or its quotes, so such texts and URLs are left out. The log has the whole message.
 */
export function reloadProblems(thrown: unknown): string[] {
  const all = messageOf(thrown).split('\n')
  // If there are several lines, the first one only gives the number of problems
  const lines = all.length > 1 ? all.slice(1) : all

  // The index at which each problem begins. Its explanation (an excerpt or a hint) follows on further lines
  const starts = lines.flatMap((line, i) => (isExplanation(line) ? [] : i))
  const shown = lines.slice(0, starts[problemsMax]).map((line) => (isExplanation(line) ? line : withoutValues(line)))
  return starts.length > problemsMax ? [...shown, `${starts.length - problemsMax} more problems are in the log`] : shown
}

/** Shortens a line, and removes the YAML values, anchor names and URLs that it quotes. A tag such as `!!str` stays. */
function withoutValues(line: string): string {
  return line
    .slice(0, lineLengthMax)
    .replace(
      /(cannot unmarshal) (?:(!!\w+)|\S+)(?: `.*`)? into/,
      (_, verb: string, tag = 'a value') => `${verb} ${tag} into`,
    )
    .replace(/anchor '.*'/, 'anchor')
    .replace(/\b[\w+.-]+:\/\/[^"]*/g, '<URL>')
}
