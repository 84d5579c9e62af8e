// Suggests the new name of a metric that a rule no longer finds, for example after an upgrade of its exporter.
import { nearNames } from '../../../../protocols/http/similar-names.ts'

const namesMax = 10
/** Comparing two names takes time in proportion to the product of their lengths, so longer ones are left out. */
const nameLengthMax = 256

/**
 * The names that a metric may have been given: those with nearly its spelling, and then those that only add or omit a
 * few words.
 */
export function renamedNames(name: string, all: readonly string[]): string[] {
  if (name.length > nameLengthMax) return []
  const names = all.filter(({ length }) => length <= nameLengthMax)

  const words = wordsOf(name)
  // Only names that contain the longest word are compared word by word
  const longest = [...words].reduce((a, b) => (b.length > a.length ? b : a), '')
  const reworded = names.filter((other) => {
    if (other === name || !other.includes(longest)) return false

    const others = wordsOf(other)
    const shared = words.intersection(others).size
    const isSubset = shared === Math.min(words.size, others.size)
    return shared >= 2 && isSubset && Math.abs(words.size - others.size) <= 2
  })
  return [...new Set([...nearNames(name, names), ...reworded])].slice(0, namesMax)
}

const wordsOf = (name: string): Set<string> => new Set(name.split(/[_.]/))
