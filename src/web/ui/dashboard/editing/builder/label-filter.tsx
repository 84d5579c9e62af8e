// Chooses the values of a label that a query keeps or excludes.
import { Square, SquareCheck } from 'lucide'
import { useState } from 'preact/hooks'
import { escapedRegex, type Matcher } from '../../../alerts/matchers.ts'
import { Filter, Segments } from '../../../design/choices.tsx'
import { MenuItem, MenuItems } from '../../../design/menu.tsx'
import { LoadBoundary } from '../../../parts/load-boundary.tsx'
import { useApiState } from '../../../server/load.ts'
import { matches } from '../../../text.ts'
import { Picker } from './picker.tsx'
import { isOutcome } from './recipe.ts'

/** Patterns for classes of HTTP status codes, with their texts. */
const statusClasses = Object.entries({
  '5..': '5xx (server errors)',
  '4..': '4xx (client errors)',
  '2..': '2xx (successes)',
})
const loadedMax = 5_000
const listedMax = 100
const shownCharsMax = 200
/** A longer list gets a search field. */
const unfilteredMax = 10

/** The alternatives of a matcher, each as a regular expression. */
const patternsOf = ({ value, isRegex }: Matcher): readonly string[] =>
  isRegex ? (value.match(/(?:\\.|[^|\\])+/gs) ?? []) : [escapedRegex(value)]

/** Null without patterns. A single plain value needs no regular expression. */
function matcherOf(name: string, patterns: readonly string[], isEqual: boolean): Matcher | null {
  if (patterns.length === 0) return null
  const unescaped = patterns[0]!.replace(/\\(.)/gs, '$1')
  const isRegex = patterns.length > 1 || escapedRegex(unescaped) !== patterns[0]
  return { name, value: isRegex ? patterns.join('|') : unescaped, isRegex, isEqual }
}

type Props = Readonly<{
  label: string
  /** Finds the series whose values are offered. */
  selector: string
  /** The names of the dashboard's variables. */
  variables: readonly string[]
  /** Null if the query does not restrict this label. */
  filter: Matcher | null
  set: (filter: Matcher | null) => void
}>

export function LabelFilter({ label, selector, variables, filter, set }: Props) {
  const [search, setSearch] = useState('')
  const parameters = { 'match[]': selector, limit: String(loadedMax) }
  const loaded = useApiState<readonly string[]>(`api/v1/label/${encodeURIComponent(label)}/values`, { parameters })
  const values = loaded.answer?.data ?? []

  const chosen = filter === null ? [] : patternsOf(filter)
  const isEqual = filter?.isEqual ?? true
  const hasStatusCodes = isOutcome(label) && values.some((value) => /^[1-5]\d\d$/.test(value))

  // The dashboard's variable of the same name comes first, then classes of status codes, and then the values
  const textByPattern = new Map<string, string>()
  if (variables.includes(label)) textByPattern.set(`$${label}`, `$${label} (variable)`)
  if (hasStatusCodes) for (const [pattern, text] of statusClasses) textByPattern.set(pattern, text)
  for (const value of values) textByPattern.set(escapedRegex(value), value)

  // Chosen patterns stay in the list even if no series has them, so that they can be deselected
  const onlyChosen = chosen.filter((pattern) => !textByPattern.has(pattern))
  const entries = [...onlyChosen.map((pattern) => [pattern, pattern] as const), ...textByPattern]

  const found = loaded.answer === null ? [] : entries.filter(([, text]) => matches(search, text))
  // Enter chooses the first entry, so an exact match comes first
  const rankOf = (text: string): number => (text === search.trim() ? 0 : 1)
  found.sort(([, a], [, b]) => rankOf(a) - rankOf(b))

  const toggle = (pattern: string): void => {
    const patterns = chosen.includes(pattern) ? chosen.filter((other) => other !== pattern) : [...chosen, pattern]
    set(matcherOf(label, patterns, isEqual))
  }

  return (
    <Picker>
      {filter !== null && (
        <Segments
          label={`Series with these values of ${label}`}
          value={isEqual ? 'keep' : 'exclude'}
          options={[
            ['keep', 'Keep'],
            ['exclude', 'Exclude'],
          ]}
          choose={(mode) => set({ ...filter, isEqual: mode === 'keep' })}
        />
      )}
      {entries.length > unfilteredMax && <Filter value={search} set={setSearch} what="values" isWide />}
      <LoadBoundary of={[loaded]} />
      <MenuItems>
        {found.slice(0, listedMax).map(([pattern, text]) => (
          <MenuItem
            key={pattern}
            icon={chosen.includes(pattern) ? SquareCheck : Square}
            isChosen={chosen.includes(pattern)}
            onClick={() => toggle(pattern)}
          >
            {text.slice(0, shownCharsMax)}
          </MenuItem>
        ))}
      </MenuItems>
      {found.length > listedMax && <p class="hint small">There are more values. Filter the list to find them.</p>}
    </Picker>
  )
}
