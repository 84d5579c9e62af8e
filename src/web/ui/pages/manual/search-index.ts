// Searches the sections of the manual. The browser builds the index, which would be larger to download than the text.
import MiniSearch, { type SearchOptions } from 'minisearch'
import { manualPageKinds, type ManualSection } from '../../../../../protocols/http/manual.ts'

export type Hit = Readonly<{
  /** The page and anchor, for `manualLink`. */
  target: string
  title: string
  /** Pieces of the text. Those at odd indexes match the query, and are highlighted. */
  excerpt: readonly string[]
}>

export type Search = (query: string, options: Readonly<{ hitsMax: number; needsAllWords: boolean }>) => Hit[]

const queryLengthMax = 300
const excerptLength = 220
const excerptLeadLength = 60

/** Factors of a section's score. `verbatim` applies to a section that contains the whole query as it was typed. */
const weights = { heading: 4, title: 2, verbatim: 3 }
/** A flag, a metric or a path. */
const namePattern = /^(--\S+|\S*[_./]\S+)$/
const fillerWords = new Set('a an and are can do does how i in is it my of the to what'.split(' '))

const wordsOf = (text: string): string[] => text.match(/[\p{L}\p{N}]+/gu) ?? []

/** Common English endings, after at least four letters. */
const endingPattern = /(?<=.{4})(ing|ed|es|e|(?<!s)s)$/

/** Drops endings, so that "delete" finds "deleting", and "backups" finds "backup". Null for a word to ignore. */
function stem(word: string): string | null {
  const lower = word.toLowerCase()
  return fillerWords.has(lower) ? null : lower.replace(endingPattern, '')
}

export async function createSearch(sections: readonly ManualSection[]): Promise<Search> {
  const index = new MiniSearch({ fields: ['title', 'heading', 'text'], tokenize: wordsOf, processTerm: stem })
  // A page's title is the heading of its introduction, so that a search for the title leads to the top of the page
  const documents = sections.map((section, id) => ({ ...section, heading: section.heading || section.title, id }))
  // Indexes in chunks, so that the page stays responsive while the user types
  await index.addAllAsync(documents, { chunkSize: 50 })
  const lowerTexts = documents.map(({ heading, text }) => `${heading} ${text}`.toLowerCase())

  return (typed, { hitsMax, needsAllWords }) => {
    const query = typed.trim().slice(0, queryLengthMax).toLowerCase()
    const isVerbatim = lowerTexts.map((text) => text.includes(query))
    const options: SearchOptions = {
      boost: { heading: weights.heading, title: weights.title },
      boostDocument: (id: number) => (isVerbatim[id] ? weights.verbatim : 1),
      prefix: true,
      combineWith: 'AND',
    }

    // Without results, tolerates typos, and then missing words
    let results = index.search(query, options)
    if (results.length === 0) results = index.search(query, { ...options, fuzzy: 0.2 })
    if (results.length === 0 && !needsAllWords) results = index.search(query, { ...options, combineWith: 'OR' })

    // If the query is the name of a flag or metric, sections with that exact name come first. A name consists of common
    // words, so a guide that merely has these words could otherwise outrank the name's reference entry
    const isName = namePattern.test(query)
    const lacksName = (id: number): number => Number(isName && !isVerbatim[id])
    // The kind of a page ranks before the score, in the order of `manualPageKinds`
    const kindRank = (id: number): number => manualPageKinds.indexOf(sections[id]!.kind)
    results.sort((a, b) => lacksName(a.id) - lacksName(b.id) || kindRank(a.id) - kindRank(b.id) || b.score - a.score)

    return results.slice(0, hitsMax).map(({ id, terms }) => {
      const { target, title, heading, text } = sections[id as number]!
      return { target, title: heading === '' ? title : `${title}: ${heading}`, excerpt: excerptOf(text, query, terms) }
    })
  }
}

/**
 * The text around the first match, cut at spaces.
 * @param terms consist of letters and digits, so they need no escaping.
 */
function excerptOf(text: string, query: string, terms: readonly string[]): string[] {
  // A word that begins with one of the terms
  const matchingWord = new RegExp(`(?<![a-z0-9])((?:${terms.join('|')})[a-z]*)`, 'i')
  const verbatimAt = text.toLowerCase().indexOf(query)
  const matchAt = verbatimAt >= 0 ? verbatimAt : text.search(matchingWord)

  const start = text.lastIndexOf(' ', matchAt - excerptLeadLength) + 1
  const end = text.indexOf(' ', start + excerptLength)
  const excerpt = end < 0 ? text.slice(start) : `${text.slice(start, end)} …`

  // Splitting by a pattern with a group keeps the matches, at the odd indexes
  return (start > 0 ? `… ${excerpt}` : excerpt).split(matchingWord)
}
