// Suggests the new name of a metric that a rule no longer finds, for example after an upgrade of its exporter.
import { nearNames } from '../../../../protocols/http/similar-names.ts'

const namesMax = 10
/** Comparing two names takes time in proportion to the product of their lengths, so longer ones are left out. */
const nameLengthMax = 256
// A reworded name must share this many words with the old one, and may have this many more or fewer
const sharedWordsMin = 2
const extraWordsMax = 2

/**
 * The names that a metric may have been given: those with nearly its spelling, and then those that only add or omit a
 * few words.
 */
export function renamedNames(name: string, currentNames: readonly string[]): string[] {
  if (name.length > nameLengthMax) return []
  const names = currentNames.filter(({ length }) => length <= nameLengthMax)

  const words = splitWords(name)
  // Only names that contain the longest word are compared word by word
  const longestWord = [...words].reduce((a, b) => (b.length > a.length ? b : a), '')
  const reworded = names.filter((other) => {
    if (other === name || !other.includes(longestWord)) return false

    const otherWords = splitWords(other)
    const sharedCount = words.intersection(otherWords).size
    const isSubset = sharedCount === Math.min(words.size, otherWords.size)
    const extraCount = Math.abs(words.size - otherWords.size)
    return isSubset && sharedCount >= sharedWordsMin && extraCount <= extraWordsMax
  })
  return [...new Set([...nearNames(name, names), ...reworded])].slice(0, namesMax)
}

const splitWords = (name: string): Set<string> => new Set(name.split(/[_.]/))
