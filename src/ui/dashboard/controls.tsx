// The controls of a dashboard: time range, refresh interval, and variables.
import { useEffect, useState } from 'preact/hooks'
import { useAway } from '../design/away.ts'
import { nowMs } from '../server/clock.ts'
import { FilterControl } from './variables/filter-control.tsx'
import { readTime, timeText } from '../text.ts'
import type { Shown } from './queries.ts'
import { timeOf } from '../time/times.ts'
import { allValue, shownText, valuesOf, type Held } from './variables/variables.ts'
import { Button } from '../design/button.tsx'
import { Choice } from '../design/choices.tsx'

const ranges = ['5m', '15m', '30m', '1h', '3h', '6h', '12h', '24h', '2d', '7d', '30d', '90d']
const refreshes = ['', '5s', '10s', '30s', '1m', '5m', '15m', '30m', '1h']

type TimeProps = Readonly<{
  from: string
  to: string
  refresh: string
  shown: Shown
  /** Sets values in the address; null: the value of the file is used. */
  set: (values: Readonly<Record<string, string | null>>) => void
  again: () => void
}>

/** Shows `now-6h` unchanged, and other times in a readable form. */
const fieldText = (text: string): string => {
  const ms = text.startsWith('now') ? null : timeOf(text, 0, false)
  return ms === null ? text : timeText(ms)
}

export function TimeControls({ from, to, refresh, shown, set, again }: TimeProps) {
  const lengthMs = shown.endMs - shown.startMs
  const move = (startMs: number, endMs: number): void => set({ from: String(Math.round(startMs)), to: String(Math.round(endMs)) })
  const type = (name: 'from' | 'to', input: HTMLInputElement): void => {
    const text = input.value.trim()
    const ms = timeOf(text, nowMs(), name === 'to')
    const read = text.startsWith('now') && ms !== null ? text : (readTime(text) ?? ms)
    input.setAttribute('aria-invalid', String(read === null))
    if (read !== null) set({ [name]: String(read) })
  }
  const quick = to === 'now' && ranges.includes(from.replace('now-', '')) ? from.replace('now-', '') : ''
  return (
    <span class="times">
      <Choice
        aria-label="Time shown"
        value={quick}
        choose={(range) => range !== '' && set({ from: `now-${range}`, to: 'now' })}
        options={[['', 'other time'], ...ranges.map((range) => [range, `last ${range}`] as const)]}
      />
      <span class="joined">
        <Button aria-label="Earlier" onClick={() => move(shown.startMs - lengthMs / 2, shown.endMs - lengthMs / 2)}>
          ‹
        </Button>
        <input
          class="time"
          aria-label="From"
          title="now-6h, or a day and a time"
          value={fieldText(from)}
          onChange={(event) => type('from', event.currentTarget)}
        />
        <input
          class="time"
          aria-label="Until"
          title="now, or a day and a time"
          value={fieldText(to)}
          onChange={(event) => type('to', event.currentTarget)}
        />
        <Button
          aria-label="Later"
          disabled={shown.isRelative}
          onClick={() => move(shown.startMs + lengthMs / 2, shown.endMs + lengthMs / 2)}
        >
          ›
        </Button>
        <Button
          title="Twice as long"
          aria-label="Show twice as long a time"
          onClick={() => move(shown.startMs - lengthMs / 2, Math.min(nowMs(), shown.endMs + lengthMs / 2))}
        >
          −
        </Button>
      </span>
      <span class="joined">
        <Button onClick={again}>Refresh</Button>
        <Choice
          aria-label="Refresh by itself"
          value={refresh}
          choose={(every) => set({ refresh: every })}
          options={[...new Set([...refreshes, refresh])].map((every) => [every, every || 'off'])}
        />
      </span>
    </span>
  )
}

/** A variable with more options than this gets a search field. */
const listedMax = 15

type VariableProps = Readonly<{ held: Held; choose: (values: readonly string[]) => void }>

export function VariableControl({ held, choose }: VariableProps) {
  const { variable, options, chosen, isAuto = false } = held
  const label = variable.label || variable.name
  if (variable.kind === 'text') {
    return (
      <label>
        {label} <input value={chosen[0] ?? ''} onChange={(event) => choose([event.currentTarget.value])} />
      </label>
    )
  }
  if (variable.kind === 'filters') return <FilterControl held={held} label={label} choose={choose} />
  if (variable.isMulti || (options.length > listedMax && variable.auto === null))
    return <ManyValues held={held} label={label} choose={choose} />
  const value = isAuto ? '$__auto' : (chosen[0] ?? '')
  const isOther = value !== '' && !isAuto && value !== allValue && !options.some((one) => one.value === value)
  return (
    <label>
      {label}{' '}
      <select value={value} onChange={(event) => choose([event.currentTarget.value])}>
        {options.length === 0 && !variable.hasAll && <option value="">none</option>}
        {variable.auto !== null && <option value="$__auto">auto ({chosen[0]})</option>}
        {variable.hasAll && <option value={allValue}>All</option>}
        {isOther && <option>{value}</option>}
        {options.map((one) => (
          <option key={one.value} value={one.value}>
            {one.text.slice(0, 200)}
          </option>
        ))}
      </select>
    </label>
  )
}

/** Switches a kind of marks on or off. */
export function MarksControl({ name, isOn, set }: { name: string; isOn: boolean; set: (isOn: boolean) => void }) {
  return (
    <label>
      <input type="checkbox" checked={isOn} onChange={() => set(!isOn)} /> {name.slice(0, 200) || 'Marks'}
    </label>
  )
}

const shownMax = 200

/** Selects one or several values, which can be searched. The text itself may also be used as a value or pattern, such as `web-.*`. */
function ManyValues({ held, label, choose }: VariableProps & { label: string }) {
  const { variable, options, chosen } = held
  const [isOpen, setOpen] = useState(false)
  const [typed, setTyped] = useState('')
  /** Applied when the list is closed, because each change makes all panels send their queries again. */
  const [wanted, setWanted] = useState<readonly string[]>(chosen)
  useEffect(() => setWanted(chosen), [chosen.join('\0')])
  const close = (): void => {
    setOpen(false)
    setTyped('')
    if (wanted.join('\0') !== chosen.join('\0')) choose(wanted.length === 0 && variable.hasAll ? [allValue] : wanted)
  }
  const place = useAway<HTMLSpanElement>(isOpen, close)
  const isAll = wanted[0] === allValue
  const kind = variable.isMulti ? 'checkbox' : 'radio'
  useEffect(() => place.current?.querySelector('input')?.focus(), [isOpen])
  const toggle = (value: string): void => {
    if (!variable.isMulti) {
      setOpen(false)
      setTyped('')
      place.current?.querySelector('button')?.focus()
      return choose([value])
    }
    const without = wanted.filter((one) => one !== value && one !== allValue)
    setWanted(wanted.includes(value) ? without : [...without, value])
  }
  const matching = options.filter(({ text }) => text.toLowerCase().includes(typed.toLowerCase()))
  const others = wanted.filter((value) => value !== allValue && !options.some((one) => one.value === value))
  return (
    <span ref={place} class="many">
      {label}{' '}
      <Button aria-expanded={isOpen} aria-label={`${label}: ${shownText(held)}`} onClick={() => (isOpen ? close() : setOpen(true))}>
        {shownText(held).slice(0, 60) || 'none'} ▾
      </Button>
      {isOpen && (
        <span class="choices" role="group" aria-label={label}>
          <input
            type="search"
            aria-label={`Find or type a value of ${label}`}
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
            onKeyDown={(event) => {
              if (event.key !== 'Enter' || typed.trim() === '') return
              // The key would also press the button that gets the focus
              event.preventDefault()
              toggle((matching.length === 1 ? matching[0] : matching.find(({ text }) => text === typed.trim()))?.value ?? typed.trim())
              setTyped('')
            }}
          />
          {variable.hasAll && typed === '' && (
            <label>
              <input
                type={kind}
                checked={isAll}
                onChange={() => (variable.isMulti ? setWanted(isAll ? valuesOf(held).slice(0, 1) : [allValue]) : toggle(allValue))}
              />{' '}
              All
            </label>
          )}
          {[...others.map((value) => ({ text: value, value })), ...matching.slice(0, shownMax)].map((one) => (
            <label key={one.value}>
              <input type={kind} checked={wanted.includes(one.value)} onChange={() => toggle(one.value)} /> {one.text.slice(0, 200)}
            </label>
          ))}
          {matching.length > shownMax && <span class="quiet small">{matching.length - shownMax} more: type to find them</span>}
          <Button onClick={close}>Done</Button>
        </span>
      )}
    </span>
  )
}
