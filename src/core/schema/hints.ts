// Hints in plain words for the usual mistakes in a file. They follow Prometheus' error messages, which name Go's types.
import { nearestName } from './problem.ts'

/** The parts of a schema that lead to the sections within it: a section's `fields`, or a list's or map's `item`. */
type Section = Readonly<{ fields?: Keys; item?: object }>
type Keys = Readonly<Record<string, Readonly<{ schema: object }>>>

const namedSubsectionsMax = 3

/** For a value of the wrong type. */
export const expected = {
  text: 'expected a single value. Put quotes around a text that begins with { or [',
  bool: 'expected true or false',
  number: 'expected a number, without quotes or a unit',
  duration: 'expected a whole number with a unit, such as 15s, 5m or 1h30m',
  size: 'expected a number with a unit, such as 512MB',
  list: "expected a list: put brackets around the value, as in ['a', 'b'], or begin each item with a dash",
  settings: 'expected indented lines of the form `name: value`, with a space after the colon',
} as const

const otherFiles = [
  {
    keys: ['route', 'receivers', 'inhibit_rules', 'time_intervals'],
    hint: 'this is a setting of an Alertmanager file. Check such a file with `promhive amtool check-config`',
  },
  {
    keys: ['scrape_configs', 'rule_files'],
    hint: 'this is a setting of prometheus.yml. Check such a file with `promhive tool check config`',
  },
  {
    keys: ['groups'],
    hint: 'this is a setting of a rule file. List such a file in rule_files, and check it with `promhive tool check rules`',
  },
]

/**
 * For a key that a section does not have: it may be from another kind of file, indented too little, or misspelt.
 * @param path of the section; '' for the top of the file.
 */
export function unknownKeyHint(name: string, keys: Keys, path: string): string {
  const otherFile = path === '' ? otherFiles.find((file) => file.keys.includes(name)) : undefined
  if (otherFile !== undefined) return otherFile.hint

  // The subsections that have such a key
  const subsections = Object.entries(keys).flatMap(([key, { schema }]) => {
    const { fields, item } = schema as Section
    if (Object.hasOwn(fields ?? {}, name)) return [key]
    const itemFields = (item as Section | undefined)?.fields ?? {}
    return Object.hasOwn(itemFields, name) ? [`an item of ${key}`] : []
  })
  if (subsections.length > 0)
    return `${name} belongs in ${subsections.slice(0, namedSubsectionsMax).join(' or ')}: move it there, and indent it`

  const similarName = nearestName(name, Object.keys(keys))
  if (similarName !== null) return `there is no such setting: did you mean ${similarName}?`
  return 'there is no such setting here: check its spelling and its indentation'
}
