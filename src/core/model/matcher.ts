/** Operators of label matchers. compileMatcher (src/core/model/matching.ts) makes matchers executable. */
export type MatchKind = '=' | '!=' | '=~' | '!~'
export type Matcher = Readonly<{ name: string; kind: MatchKind; value: string }>

export function equals(name: string, value: string): Matcher {
  return { name, kind: '=', value }
}

/** The selectors of a request in which none means all series. A selector without matchers selects every series. */
export function selectorsOrAll<M>(selectors: readonly (readonly M[])[]): readonly (readonly M[])[] {
  return selectors.length === 0 ? [[]] : selectors
}

/** Caches the last key, because a query needs it for each block. Reusing the string also saves hashing it again. */
let last: Readonly<{ matchers: readonly Matcher[]; key: string }> | null = null

/** A key that is equal only for the same matchers in the same order. The list must never change. */
export function matchersKey(matchers: readonly Matcher[]): string {
  if (last?.matchers === matchers) return last.key
  let key = ''
  for (const { name, kind, value } of matchers) key += `${name.length} ${name}${kind}${value.length} ${value}`
  last = { matchers, key }
  return key
}
