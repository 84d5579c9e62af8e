import { messageOf } from '../core/base/errors.ts'
import { isExplanation } from '../core/schema/problem.ts'

const problemsMax = 20
const lineLengthMax = 500

/**
 * The lines of a failed reload's error, for the web application. Messages quote the text at a mistake, which may be a
 * password without its key or its quotes, so such texts and URLs are left out. The log has the whole message.
 */
export function reloadProblems(thrown: unknown): string[] {
  const messageLines = messageOf(thrown).split('\n')
  // If there are several lines, the first one only gives the number of problems
  const lines = messageLines.length > 1 ? messageLines.slice(1) : messageLines

  // The index at which each problem begins. Its explanation (an excerpt or a hint) follows on further lines
  const problemStarts = lines.flatMap((line, i) => (isExplanation(line) ? [] : [i]))
  const firstOmittedLine = problemStarts[problemsMax] ?? lines.length
  const shown = lines.slice(0, firstOmittedLine).map((line) => (isExplanation(line) ? line : withoutValues(line)))

  const omittedCount = problemStarts.length - problemsMax
  return omittedCount > 0 ? [...shown, `${omittedCount} more problems are in the log`] : shown
}

/** Matches "cannot unmarshal !!str `secret` into", and captures the tag if it is a standard one such as `!!str`. */
const unmarshalError = /cannot unmarshal (?:(!!\w+)|\S+)(?: `.*`)? into/
const quotedAnchor = /anchor '.*'/
/** A URL up to its closing quote, or to the end of the line. */
const urls = /\b[\w+.-]+:\/\/[^"]*/g

/** Shortens a line, and removes the YAML values, anchor names and URLs that it quotes. A tag such as `!!str` stays. */
function withoutValues(line: string): string {
  return line
    .slice(0, lineLengthMax)
    .replace(unmarshalError, (_, tag = 'a value') => `cannot unmarshal ${tag} into`)
    .replace(quotedAnchor, 'anchor')
    .replace(urls, '<URL>')
}
