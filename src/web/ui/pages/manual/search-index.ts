// Searches the sections of the manual. The browser builds the index, which would be larger to download than the text.
import MiniSearch, { type SearchOptions } from 'minisearch'
import type { ManualSection } from '../../../../../protocols/http/manual.ts'

export type Hit = Readonly<{
  /** The page and anchor, for `manualLink`. */
  target: string
  title: string
  /** Plain and matching pieces in turn, beginning with a plain one. */
  excerpt: readonly string[]
}>

export type Search = (query: string, options: Readonly<{ hitsMax: number; needsAllWords: boolean }>) => Hit[]

const queryLengthMax = 300
const excerptLength = 220
const excerptLeadLength = 60

/** Factors of a section's score. */
const weights = { heading: 4, title: 2, verbatim: 3, notGuide: 0.3 }
const fillerWords = new Set('a an and are can do does how i in is it my of the to what'.split(' '))

const wordsOf = (text: string): string[] => text.match(/[\p{L}\p{N}]+/gu) ?? []

/** Drops common endings, so that "delete" finds "deleting", and "backups" finds "backup". */
function termOf(word: string): string | null {
  const lower = word.toLowerCase()
  return fillerWords.has(lower) ? null : lower.replace(/(?<=.{4})(ing|ed|es|e|(?<!s)s)$/, '')
}

export async function searchOf(sections: readonly ManualSection[]): Promise<Search> {
  const index = new MiniSearch({ fields: ['title', 'heading', 'text'], tokenize: wordsOf, processTerm: termOf })
  // In steps, because the user is typing meanwhile
  const documents = sections.map((section, id) => ({ ...section, id }))
  await index.addAllAsync(documents, { chunkSize: 50 })
  const lowerTexts = sections.map(({ heading, text }) => `${heading} ${text}`.toLowerCase())

  return (typed, { hitsMax, needsAllWords }) => {
    const query = typed.trim().slice(0, queryLengthMax).toLowerCase()
    // The names of flags and metrics consist of common words, so a section with the exact query ranks higher
    const boosts = sections.map(
      ({ isGuide }, id) => (isGuide ? 1 : weights.notGuide) * (lowerTexts[id]!.includes(query) ? weights.verbatim : 1),
    )
    const options: SearchOptions = {
      boost: { heading: weights.heading, title: weights.title },
      boostDocument: (id: number) => boosts[id]!,
      prefix: true,
      combineWith: 'AND',
    }

    // Without results, tolerates typos, and then missing words
    let results = index.search(query, options)
    if (results.length === 0) results = index.search(query, { ...options, fuzzy: 0.2 })
    if (results.length === 0 && !needsAllWords) results = index.search(query, { ...options, combineWith: 'OR' })

    return results.slice(0, hitsMax).map(({ id, terms }) => {
      const { target, title, heading, text } = sections[id as number]!
      return { target, title: heading === '' ? title : `${title}: ${heading}`, excerpt: excerptOf(text, query, terms) }
    })
  }
}

/** @param terms consist of letters and digits, so they need no escaping. */
function excerptOf(text: string, query: string, terms: readonly string[]): string[] {
  const match = new RegExp(`(?<![a-z0-9])((?:${terms.join('|')})[a-z]*)`, 'i')
  const verbatimAt = text.toLowerCase().indexOf(query)
  const matchAt = verbatimAt >= 0 ? verbatimAt : text.search(match)

  const start = text.lastIndexOf(' ', matchAt - excerptLeadLength) + 1
  const end = text.indexOf(' ', start + excerptLength)
  const excerpt = end < 0 ? text.slice(start) : `${text.slice(start, end)} …`

  // Splitting by a pattern with a group keeps the matches, at the odd indexes
  return (start > 0 ? `… ${excerpt}` : excerpt).split(match)
}
