// Finds the metric names that a misspelt or outdated one may stand for. The server and the web application share this
// file, so that they make the same suggestions.
import { editDistance } from '../../src/core/model/patterns/edit-distance.ts'

/** A name is near if at most one in this many letters differs. */
const lettersPerDifference = 6
const suggestionsMax = 3

/** The names that differ in at most a sixth of the letters, nearest first. */
export function nearNames(name: string, names: readonly string[]): string[] {
  const distanceMax = Math.ceil(name.length / lettersPerDifference)
  const row = new Int32Array(name.length + 1)
  return names
    .filter((candidate) => candidate !== name && Math.abs(candidate.length - name.length) <= distanceMax)
    .map((candidate) => ({ candidate, distance: editDistance(candidate, name, distanceMax, row) }))
    .filter(({ distance }) => distance <= distanceMax)
    .sort((a, b) => a.distance - b.distance)
    .map(({ candidate }) => candidate)
}

/** A sentence with up to three of the names, after a space; '' if there are none. */
export function suggestionOf(names: readonly string[]): string {
  return names.length === 0 ? '' : ` Did you mean ${names.slice(0, suggestionsMax).join(' or ')}?`
}
