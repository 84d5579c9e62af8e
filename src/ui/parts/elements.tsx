// Elements that several pages use.
import { Fragment, type ComponentChildren, type ComponentProps } from 'preact'
import { useState } from 'preact/hooks'
import { unreachable } from '../server/api.ts'
import { countText, webLink, type LabelSet } from '../text.ts'

/** Shows an error. @param waits true while the first answer is missing, which is shown if it takes long. */
export function Problem({ text, waits = false }: { text: string; waits?: boolean }) {
  if (text === '') return waits ? <p class="hint late">Loading …</p> : null
  return (
    <p class={`problem ${text === unreachable ? 'outage' : ''}`} role="alert">
      {text}
    </p>
  )
}

/** A button that does not send the form around it. */
export const Button = (props: ComponentProps<'button'>) => <button type="button" {...props} />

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
    {options.map((one) => {
      const [own, text] = typeof one === 'string' ? [one, one] : one
      return (
        <option key={own} value={own}>
          {text}
        </option>
      )
    })}
  </select>
)

/** A state as a word with a shape, because colour alone must not distinguish states. */
export function State({ of, children }: { of: 'good' | 'bad' | 'warning' | 'waiting' | 'off'; children: ComponentChildren }) {
  const shape = { good: '●', bad: '▲', warning: '▲', waiting: '◐', off: '○' }[of]
  return (
    <span class={`state ${of}`}>
      <span aria-hidden="true">{shape}</span> {children}
    </span>
  )
}

/** The name of a metric or flag. Long names can break between their words. */
export const MetricName = ({ name }: { name: string }) =>
  name.split(/(?<=[_.]|\w-)/).map((word, i) => (
    <Fragment key={i}>
      {word}
      <wbr />
    </Fragment>
  ))

/**
 * Shows a text from outside. Of a long text only the beginning is shown, with a button for the rest.
 * @param most number of characters at the beginning.
 */
export function Long({ text, most = 300 }: { text: string; most?: number }) {
  const [isOpen, setOpen] = useState(false)
  // If only a few more characters are missing, they take no more room than the button
  if (isOpen || text.length < most * 1.5) return <>{text}</>
  return (
    <>
      {text.slice(0, most)}
      {' … '}
      <Button class="link" onClick={() => setOpen(true)}>
        {countText(text.length - most)} more
      </Button>
    </>
  )
}

/** Length at which label values are cut, so that each row of a list stays one line. */
const labelMost = 80

export function Labels({ labels, without = [] }: { labels: LabelSet; without?: readonly string[] }) {
  return (
    <span class="labels">
      {Object.entries(labels)
        .filter(([name]) => !without.includes(name))
        .map(([name, value]) => (
          <span key={name} class="label">
            {name}=
            <b>
              <Long text={value} most={labelMost} />
            </b>
          </span>
        ))}
    </span>
  )
}

/** Labels that all series have in common, so that they are not repeated for each of them. */
export function CommonLabels({ labels }: { labels: LabelSet }) {
  if (Object.keys(labels).length === 0) return null
  return (
    <p class="hint">
      In all series: <Labels labels={labels} />
    </p>
  )
}

/** A link to another program; nothing if the text is not a web address. */
export function WebLink({ to, children, style = '' }: { to: string | undefined; children: ComponentChildren; style?: string }) {
  const href = webLink(to)
  if (href === null) return null
  return (
    <a class={style || undefined} href={href} target="_blank" rel="noopener noreferrer">
      {children}
    </a>
  )
}

export type Chip = Readonly<{ value: string; name: string; /** Null: not known. */ count: number | null }>

/** A chip for each state in `names`, with the number of items that are in this state. */
export const stateChips = (names: Readonly<Record<string, string>>, states: readonly string[]): readonly Chip[] =>
  Object.entries(names).map(([value, name]) => ({ value, name, count: states.filter((state) => state === value).length }))

type ChipsProps = Readonly<{
  chips: readonly Chip[]
  chosen: readonly string[]
  choose: (value: string) => void
  /** True while the counts are being loaded, because a 0 would be misunderstood. */
  waits?: boolean
}>

/** Buttons for states, with their counts. If none is chosen, all states are shown. A second click cancels a choice. */
export function Chips({ chips, chosen, choose, waits = false }: ChipsProps) {
  return (
    <span class="chips" role="group" aria-label="Filter by state">
      {chips.map(({ value, name, count }) => (
        <Button key={value} aria-pressed={chosen.includes(value)} onClick={() => choose(value)}>
          {name} <b>{waits ? null : count}</b>
        </Button>
      ))}
    </span>
  )
}

export function Filter({ value, set, what }: { value: string; set: (value: string) => void; what: string }) {
  return (
    <input
      type="search"
      class="filter"
      value={value}
      placeholder={`Filter ${what}`}
      aria-label={`Filter ${what}`}
      onInput={(event) => set(event.currentTarget.value)}
    />
  )
}

/** Whether the text has all words of the filter. */
export function matches(filter: string, text: string): boolean {
  const lower = text.toLowerCase()
  return filter.toLowerCase().split(/\s+/).every((word) => lower.includes(word)) // prettier-ignore
}

/** A table of facts. @param columns titles; those of numbers begin with `#` */
export function Facts({
  columns,
  children,
  variant = 'wide',
}: {
  columns: readonly string[]
  children: ComponentChildren
  variant?: string
}) {
  return (
    // A table that is wider than the screen can only be scrolled by keys if it takes the focus
    <div class="scrolled" tabIndex={0}>
      <table class={`facts ${variant}`}>
        <thead>
          <tr>
            {columns.map((title) => (
              <th key={title} class={title.startsWith('#') ? 'number' : ''}>
                {title.replace('#', '')}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  )
}
