/** Operators of label matchers. compileMatcher (src/model/matching.ts) makes matchers executable. */
export type MatchKind = '=' | '!=' | '=~' | '!~'
export type Matcher = Readonly<{ name: string; kind: MatchKind; value: string }>

export function equals(name: string, value: string): Matcher {
  return { name, kind: '=', value }
}

/** Equal only for the same matchers in the same order. */
export function matchersKey(matchers: readonly Matcher[]): string {
  let key = ''
  for (const { name, kind, value } of matchers) key += `${name.length} ${name}${kind}${value.length} ${value}`
  return key
}
