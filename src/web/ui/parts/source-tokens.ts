// Splits PromQL and YAML into pieces for highlighting. The pieces of any text, also of an invalid one, add up to that
// text.

export type TokenKind = 'keyword' | 'string' | 'number' | 'comment'
/** The kind is null for plain text. */
export type Token = readonly [text: string, kind: TokenKind | null]

/** In double quotes, single quotes or backticks (`\x60`). The closing quote may be missing. */
const promqlString = String.raw`"(?:[^"\\\n]|\\.)*"?|'(?:[^'\\\n]|\\.)*'?|\x60[^\x60]*\x60?`
/** An operator or modifier, unless it begins a longer name or is the label of a matcher. */
const promqlKeyword = /(?:and|or|unless|by|without|on|ignoring|group_left|group_right|offset|bool)\b(?![:=!])/.source
/** The name of a function or an aggregation. */
const promqlCall = /[a-z_]\w*(?=\(| (?:by|without) ?\()/.source

const promqlAlternatives = [
  `(?<string>${promqlString})`,
  /(?<comment>#.*)/.source,
  `(?<keyword>${promqlKeyword}|${promqlCall})`,
  // Any other name is skipped whole, so that no keyword or number is found inside it
  /[a-z_][\w:]*/.source,
  /(?<number>\d[\w.]*)/.source,
]

/** Only keys, comments and whole values are marked, so that quotes within a plain value have no effect. */
const yamlAlternatives = [
  /(?<comment>(?<=^| )#.*)/.source,
  // A key, which only indentation and dashes precede
  /(?<keyword>\b(?<=^[ -]*)\w[\w.-]*(?=:(?: |$)))/.source,
  // A value, after a key or a dash
  /(?<=[:-] )(?:(?<string>["'].*)|(?<number>(?:\d[\d.a-z]*|true|false|null)$))/.source,
]

/** Each named group is a kind of token. */
const patterns = {
  promql: new RegExp(promqlAlternatives.join('|'), 'gi'),
  yaml: new RegExp(yamlAlternatives.join('|'), 'gm'),
}
export type SourceLanguage = keyof typeof patterns

export function sourceTokens(text: string, language: SourceLanguage): readonly Token[] {
  const tokens: Token[] = []
  let previousEnd = 0
  for (const { 0: matchedText, index, groups } of text.matchAll(patterns[language])) {
    const kind = Object.keys(groups!).find((name) => groups![name] !== undefined) as TokenKind | undefined
    if (kind === undefined) continue
    if (index > previousEnd) tokens.push([text.slice(previousEnd, index), null])
    tokens.push([matchedText, kind])
    previousEnd = index + matchedText.length
  }
  return previousEnd < text.length ? [...tokens, [text.slice(previousEnd), null]] : tokens
}
