// Splits PromQL and YAML into pieces for highlighting. The pieces of any text, also of an invalid one, add up to that
// text.

export type TokenKind = 'keyword' | 'string' | 'number' | 'comment'
/** The kind is null for plain text. */
export type Token = readonly [text: string, kind: TokenKind | null]

const string = String.raw`(?<string>"(?:[^"\\\n]|\\.)*"?|'(?:[^'\\\n]|\\.)*'?|\x60[^\x60]*\x60?)`
const promqlWords = 'and|or|unless|by|without|on|ignoring|group_left|group_right|offset|bool'

/** Each named group is a kind of token. */
const patterns = {
  promql: new RegExp(
    String.raw`${string}|(?<comment>#.*)|(?<keyword>(?:${promqlWords})\b(?![:=!])|[a-z_]\w*(?=\(| (?:by|without) ?\())|[a-z_][\w:]*|(?<number>\d[\w.]*)`,
    'gi',
  ),
  // Only keys, comments and whole values are marked, so that quotes within a plain value have no effect
  yaml: /(?<comment>(?<=^| )#.*)|(?<keyword>\b(?<=^[ -]*)\w[\w.-]*(?=:(?: |$)))|(?<=[:-] )(?:(?<string>["'].*)|(?<number>(?:\d[\d.a-z]*|true|false|null)$))/gm,
}
export type SourceLanguage = keyof typeof patterns

export function sourceTokens(text: string, language: SourceLanguage): readonly Token[] {
  const tokens: Token[] = []
  let end = 0
  for (const { 0: found, index, groups } of text.matchAll(patterns[language])) {
    const kind = Object.keys(groups!).find((name) => groups![name] !== undefined) as TokenKind | undefined
    if (kind === undefined) continue
    if (index > end) tokens.push([text.slice(end, index), null])
    tokens.push([found, kind])
    end = index + found.length
  }
  return end < text.length ? [...tokens, [text.slice(end), null]] : tokens
}
