// Controls that choose among values, and the text filter of lists.
import { Search, type IconNode } from 'lucide'
import { countText } from '../text.ts'
import { Button } from './button.tsx'
import styles from './choices.module.css'
import { classes } from './classes.ts'
import { Icon } from './icon.tsx'

type ChoiceProps = Readonly<{
  value: string
  choose: (value: string) => void
  /** Values, or values with the text that is shown. */
  options: readonly (string | readonly [value: string, text: string])[]
  'aria-label'?: string
}>

/** A list from which one value is chosen. */
export const Choice = ({ value, choose, options, ...others }: ChoiceProps) => (
  <select value={value} onChange={(event) => choose(event.currentTarget.value)} {...others}>
    {options.map((option) => {
      const [optionValue, text] = typeof option === 'string' ? [option, option] : option
      return (
        <option key={optionValue} value={optionValue}>
          {text}
        </option>
      )
    })}
  </select>
)

type SegmentsProps<T> = Readonly<{
  label: string
  value: T
  choose: (value: T) => void
  options: readonly (readonly [value: T, text: string, icon?: IconNode])[]
  /** The choice switches between views of the page. */
  isTabs?: boolean
}>

/** A few values side by side, of which one is chosen. */
export const Segments = <T extends string>({ label, value, choose, options, isTabs = false }: SegmentsProps<T>) => (
  <span class={styles.segments} role={isTabs ? 'tablist' : 'group'} aria-label={label}>
    {options.map(([optionValue, text, icon]) => {
      const state = isTabs
        ? ({ role: 'tab', 'aria-selected': optionValue === value } as const)
        : { 'aria-pressed': optionValue === value }
      return (
        <Button key={optionValue} kind="plain" icon={icon} {...state} onClick={() => choose(optionValue)}>
          {text}
        </Button>
      )
    })}
  </span>
)

/** A button that filters a list by one state. */
export type Chip = Readonly<{
  value: string
  name: string
  /** Null if it is not known. */
  count: number | null
}>

/** A chip for each state in `names`, with the number of items that are in this state. */
export const stateChips = (names: Readonly<Record<string, string>>, states: readonly string[]): readonly Chip[] =>
  Object.entries(names).map(([value, name]) => ({
    value,
    name,
    count: states.filter((state) => state === value).length,
  }))

type ChipsProps = Readonly<{
  chips: readonly Chip[]
  chosen: readonly string[]
  choose: (value: string) => void
  /** True while the counts are being loaded. They are then hidden, because a 0 would be misunderstood. */
  waits?: boolean
}>

/** Buttons for states, with their counts. If none is chosen, all states are shown. A second click cancels a choice. */
export const Chips = ({ chips, chosen, choose, waits = false }: ChipsProps) => (
  <span class={styles.chips} role="group" aria-label="Filter by state">
    {chips.map(({ value, name, count }) => (
      <Button key={value} aria-pressed={chosen.includes(value)} onClick={() => choose(value)}>
        {name} <b>{waits || count === null ? null : countText(count)}</b>
      </Button>
    ))}
  </span>
)

type FilterProps = Readonly<{
  value: string
  set: (value: string) => void
  /** What the list contains, in the plural, such as "targets". */
  what: string
  placeholder?: string
  isWide?: boolean
}>

export const Filter = ({ value, set, what, placeholder = `Filter ${what}`, isWide = false }: FilterProps) => (
  <span class={classes(styles.filter, isWide && styles.wide)}>
    <Icon of={Search} />
    <input
      type="search"
      value={value}
      placeholder={placeholder}
      aria-label={`Filter ${what}`}
      onInput={(event) => set(event.currentTarget.value)}
    />
  </span>
)
