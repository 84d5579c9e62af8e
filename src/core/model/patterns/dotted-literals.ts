// Tests alternatives of a regular expression that are literals except for single dots, such as
// `ip-10-0-1-7.ec2.internal`. Programs put thousands of host names into a pattern without escaping them, and RE2 would
// spend most of a query's time on compiling it.
//
// Alternatives with their dots at the same positions form a group. To test a value, each group of the value's length
// removes the characters at these positions, and looks up the rest in a set.

/** The texts around the dots of an alternative: `a.b..` is ['a', 'b', '', '']. */
export type DottedLiteral = readonly string[]

/** `lengths`: the lengths of the texts around the dots. `keys`: each alternative without its dots. */
export type DottedGroup = Readonly<{ lengths: readonly number[]; keys: readonly string[] }>

export function groupByDots(alternatives: readonly DottedLiteral[]): DottedGroup[] {
  const lengthsOf = (texts: DottedLiteral): number[] => texts.map(({ length }) => length)
  const groups = Map.groupBy(alternatives, (texts) => lengthsOf(texts).join())
  return Array.from(groups.values(), (group) => ({
    lengths: lengthsOf(group[0]!),
    keys: group.map((texts) => texts.join('')),
  }))
}

/** The text before the first dot of each alternative. */
export function dottedPrefixes(groups: readonly DottedGroup[]): string[] {
  return groups.flatMap(({ lengths, keys }) => keys.map((key) => key.slice(0, lengths[0])))
}

const surrogate = /[\ud800-\udfff]/

export function dottedTest(groups: readonly DottedGroup[]): (value: string) => boolean {
  const allGroups = groups.map(({ lengths, keys }) => ({
    lengths,
    keys: new Set(keys),
    // The characters of a key, and one for each dot
    valueLength: keys[0]!.length + lengths.length - 1,
  }))
  const byLength = Map.groupBy(allGroups, ({ valueLength }) => valueLength)

  return (value) => {
    // A dot matches both halves of a surrogate pair, so the length of such a value does not tell its group
    const candidates = surrogate.test(value) ? allGroups : byLength.get(value.length)
    if (candidates === undefined) return false
    for (const { lengths, keys } of candidates) {
      const key = removeDotPositions(value, lengths)
      if (key !== null && keys.has(key)) return true
    }
    return false
  }
}

/** The value without the characters that the dots match; null if it is too short or too long. */
function removeDotPositions(value: string, lengths: readonly number[]): string | null {
  let offset = lengths[0]!
  let key = value.slice(0, offset)
  for (let i = 1; i < lengths.length; i++) {
    if (offset >= value.length) return null
    const dotLength = value.codePointAt(offset)! > 0xffff ? 2 : 1
    const start = offset + dotLength
    offset = start + lengths[i]!
    key += value.slice(start, offset)
  }
  return offset === value.length ? key : null
}
