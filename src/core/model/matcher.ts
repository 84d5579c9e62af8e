/** Operators of label matchers. compileMatcher (src/core/model/matching.ts) makes matchers executable. */
export type MatchKind = '=' | '!=' | '=~' | '!~'
export type Matcher = Readonly<{ name: string; kind: MatchKind; value: string }>

export function equals(name: string, value: string): Matcher {
  return { name, kind: '=', value }
}

/** For requests that cover all series unless they have selectors: replaces an empty list by a selector for all. */
export function selectorsOrAll<M>(selectors: readonly (readonly M[])[]): readonly (readonly M[])[] {
  if (selectors.length > 0) return selectors
  const selectorWithoutMatchers: readonly M[] = []
  return [selectorWithoutMatchers]
}

/** Caches the last key, because a query needs it for each block. Reusing the string also saves hashing it again. */
let lastKey: Readonly<{ matchers: readonly Matcher[]; key: string }> | null = null

/** A key that is equal only for the same matchers in the same order. The list must never change. */
export function matchersKey(matchers: readonly Matcher[]): string {
  if (lastKey?.matchers === matchers) return lastKey.key
  let key = ''
  for (const { name, kind, value } of matchers) key += `${name.length} ${name}${kind}${value.length} ${value}`
  lastKey = { matchers, key }
  return key
}
