// Applies a regular expression to a text. Input and result are plain data, which can be sent to another thread.

/** `source` and `flags` are those of the expression. `replacement` is null if the text is only searched. */
export type Job = Readonly<{ source: string; flags: string; text: string; replacement: string | null }>
export type Outcome = Readonly<{
  /** The matches. `parts` has the whole match and then the numbered groups, and `groups` has the named ones. */
  finds: readonly Readonly<{
    parts: readonly (string | undefined)[]
    groups: Readonly<Record<string, string | undefined>>
  }>[]
  /** The text after the replacement; null if the job has none. */
  replaced: string | null
}>

/** All matches if the expression has the flag `g`, and otherwise at most one. */
function findMatches(regex: RegExp, text: string): RegExpExecArray[] {
  if (regex.global) return [...text.matchAll(regex)]
  const match = regex.exec(text)
  return match === null ? [] : [match]
}

export function outcomeOf({ source, flags, text, replacement }: Job): Outcome {
  const regex = new RegExp(source, flags)
  const finds = findMatches(regex, text).map((match) => ({ parts: [...match], groups: { ...match.groups } }))
  return { finds, replaced: replacement === null ? null : text.replace(regex, replacement) }
}
