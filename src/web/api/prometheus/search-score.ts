// Scores how well a name matches a search text, from 0 (no match) to 1. Texts are compared by code points.
// Source: prometheus web/api/v1 search_filters.go, util/strutil.

/** Returns null for a value that does not match. */
export type Scorer = (value: string) => number | null
export type SearchTerms = Readonly<{
  terms: readonly string[]
  algorithm: 'subsequence' | 'jarowinkler'
  /** From 0 to 1. The lowest score at which a fuzzy match counts. */
  threshold: number
  caseSensitive: boolean
}>

/** Returns the best score over all terms, null if no term matches. Without terms, every value scores 1. */
export function scorerOf(search: SearchTerms): Scorer {
  const terms = search.terms
    .filter((term) => term !== '')
    .map((term) => (search.caseSensitive ? term : term.toLowerCase()))
  if (terms.length === 0) return () => 1
  const scorers = terms.map((term) => termScorer(term, search))
  return (value) => {
    const folded = search.caseSensitive ? value : value.toLowerCase()
    let best: number | null = null
    for (const scorer of scorers) {
      const score = scorer(folded)
      if (score !== null && (best === null || score > best)) best = score
      if (best === 1) break
    }
    return best
  }
}

/** Scores values for one term. If the search ignores case, both must be in lower case. */
export function termScorer(
  term: string,
  { algorithm, threshold }: Pick<SearchTerms, 'algorithm' | 'threshold'>,
): Scorer {
  const termCodePoints = Array.from(term)
  if (algorithm === 'subsequence') {
    return (value) => {
      if (value.startsWith(term)) return 1
      const score = subsequenceScore(termCodePoints, value, Array.from(value))
      return score > 0 && score >= threshold ? score : null
    }
  }
  return (value) => {
    const exactScore = substringScore(term, value)
    // With this algorithm, a threshold of 0 turns fuzzy matching off
    if (exactScore !== null || threshold === 0) return exactScore
    const score = jaroWinkler(termCodePoints, Array.from(value))
    return score >= threshold ? score : null
  }
}

/** 1 for a match at the start, down to 0.1 at the end; null if the value does not contain the term. */
function substringScore(term: string, value: string): number | null {
  const index = value.indexOf(term)
  if (index < 0) return null
  if (index === 0) return 1
  const position = Array.from(value.slice(0, index)).length
  const lastPosition = Array.from(value).length - Array.from(term).length
  return lastPosition <= 0 ? 1 : 1 - (0.9 * position) / lastPosition
}

/** Keeps the scores of all other texts below that of an equal text. */
const inexactFactor = 0.999

/**
 * Scores texts that contain all characters of the pattern in order. Each run of consecutive matches adds the square of
 * its length. Each gap subtracts its share of the text, and the text after the last run subtracts half of its share.
 * Matches greedily from each possible start. Only an equal text scores 1.
 * @param pattern the code points of the search term.
 * @param text the code points of `value`.
 */
export function subsequenceScore(pattern: readonly string[], value: string, text: readonly string[]): number {
  if (pattern.length === 0) return 1
  if (pattern.length > text.length) return 0
  if (pattern.length === text.length) return pattern.join('') === value ? 1 : 0

  let best = -Infinity
  for (let start = 0; start <= text.length - pattern.length; start++) {
    if (text[start] !== pattern[0]) continue
    const score = scoreFrom(pattern, text, start)
    if (score === null) break // later starts leave fewer characters
    if (score > best) best = score
  }
  // The score of a single run without gaps
  const perfectScore = pattern.length ** 2
  return best < 0 ? 0 : (best / perfectScore) * inexactFactor
}

/** The unscaled score of a greedy match that begins at `start`; null if the rest of the text lacks the pattern. */
function scoreFrom(pattern: readonly string[], text: readonly string[], start: number): number | null {
  let score = 0
  let matched = 0
  let previousRunEnd = 0
  let i = start
  while (matched < pattern.length) {
    while (i < text.length && text[i] !== pattern[matched]) i++
    if (i === text.length) return null
    const runStart = i
    while (matched < pattern.length && i < text.length && text[i] === pattern[matched]) {
      matched++
      i++
    }
    const gapShare = (runStart - previousRunEnd) / text.length
    score += (i - runStart) ** 2 - gapShare
    previousRunEnd = i
  }
  const trailingShare = (text.length - previousRunEnd) / text.length
  return score - trailingShare * 0.5
}

const winklerPrefixMax = 4
const winklerPrefixWeight = 0.1

/** The Jaro similarity with Winkler's bonus for a common prefix of up to four characters. */
export function jaroWinkler(a: readonly string[], b: readonly string[]): number {
  const [short, long] = a.length <= b.length ? [a, b] : [b, a]
  if (short.length === 0) return long.length === 0 ? 1 : 0

  // Equal characters match only if their positions differ by at most this
  const matchDistance = Math.max(Math.floor(long.length / 2) - 1, 0)
  const isMatchedInLong = new Uint8Array(long.length)
  const matches: string[] = []
  for (let i = 0; i < short.length; i++) {
    for (let j = Math.max(i - matchDistance, 0); j < Math.min(i + matchDistance + 1, long.length); j++) {
      if (isMatchedInLong[j] === 1 || short[i] !== long[j]) continue
      isMatchedInLong[j] = 1
      matches.push(short[i]!)
      break
    }
  }
  const matchCount = matches.length
  if (matchCount === 0) return 0

  // Counts the matching characters that are in a different order in the two texts
  let outOfOrderCount = 0
  let matchIndex = 0
  for (let j = 0; j < long.length; j++) {
    if (isMatchedInLong[j] !== 1) continue
    if (long[j] !== matches[matchIndex]) outOfOrderCount++
    matchIndex++
  }
  const jaro =
    (matchCount / short.length + matchCount / long.length + (matchCount - outOfOrderCount / 2) / matchCount) / 3

  let prefixLength = 0
  while (prefixLength < Math.min(winklerPrefixMax, short.length) && short[prefixLength] === long[prefixLength])
    prefixLength++
  return jaro + prefixLength * winklerPrefixWeight * (1 - jaro)
}
