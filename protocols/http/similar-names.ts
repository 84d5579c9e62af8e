// Finds the metric names that a misspelt or outdated one may stand for. The server and the web application suggest the same.

/** The names that differ in at most a sixth of the letters, nearest first. */
export function nearNames(name: string, names: readonly string[]): string[] {
  const most = Math.ceil(name.length / 6)
  const letters = lettersOf(name)
  // Comparing the letters in any order is much quicker than the distance, and excludes nearly all names
  const mayBeNear = (other: string): boolean =>
    lettersOf(other).reduce((lacking, count, i) => lacking + Math.max(0, letters[i]! - count), 0) <= most
  return names
    .filter((one) => one !== name && Math.abs(one.length - name.length) <= most && mayBeNear(one))
    .map((one) => [distanceOf(name, one), one] as const)
    .filter(([distance]) => distance <= most)
    .sort((a, b) => a[0] - b[0])
    .map(([, one]) => one)
}

/** How often each letter occurs. Other characters share the counts of letters. */
function lettersOf(text: string): number[] {
  const counts = new Array<number>(32).fill(0)
  for (let i = 0; i < text.length; i++) counts[text.charCodeAt(i) & 31]!++
  return counts
}

/** Number of letters that have to be inserted, removed or changed to make one text from the other. */
function distanceOf(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i)
  for (let i = 1; i <= a.length; i++) {
    const next = [i]
    for (let j = 1; j <= b.length; j++) next.push(Math.min(next[j - 1]! + 1, row[j]! + 1, row[j - 1]! + Number(a[i - 1] !== b[j - 1])))
    row = next
  }
  return row[b.length]!
}

/** A sentence with up to three of the names, after a space; '' if there are none. */
export function suggestionOf(names: readonly string[]): string {
  return names.length === 0 ? '' : ` Did you mean ${names.slice(0, 3).join(' or ')}?`
}
