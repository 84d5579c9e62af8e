// Shows the filters that users have added to all queries of a dashboard, and a form for adding another one.
import { useId, useState } from 'preact/hooks'
import { operators, printFilter, readFilter, type Filter } from './filters.ts'
import type { Held } from './variables.ts'
import { Button } from '../../design/button.tsx'
import { Choice } from '../../design/choices.tsx'
import { useApi } from '../../server/load.ts'
import { useForm } from '../../browser/drafts.ts'

const offeredMax = 500

/** Suggestions for label names, or for the values of a label. They are requested when the field gets the focus. */
function useOffers(path: string, isWanted: boolean): readonly string[] {
  return useApi<readonly string[]>(isWanted ? path : '', { limit: String(offeredMax) }).answer?.data ?? []
}

type Props = Readonly<{ held: Held; label: string; choose: (values: readonly string[]) => void }>

export function FilterControl({ held: { chosen, variable }, label, choose }: Props) {
  const id = useId()
  const [isOpen, setOpen] = useState(false)
  const [wanted, setWanted, discard] = useForm<Filter>(`filter ${variable.name}`, { label: '', operator: '=', value: '' })
  const labels = useOffers('api/v1/labels', isOpen)
  const values = useOffers(`api/v1/label/${encodeURIComponent(wanted.label)}/values`, isOpen && labels.includes(wanted.label))
  const first = variable.options.map(({ value }) => value)
  const add = (event: Event): void => {
    event.preventDefault()
    if (wanted.label.trim() === '') return
    choose([...chosen, printFilter({ ...wanted, label: wanted.label.trim() })])
    discard()
    setOpen(false)
  }
  const shown = chosen.flatMap((text) => {
    const filter = readFilter(text)
    return filter === null ? [] : [{ text, name: `${filter.label} ${filter.operator} ${filter.value}`.slice(0, 200) }]
  })
  return (
    <form class="filters" onSubmit={add} aria-label={label}>
      {label}{' '}
      {shown.map(({ text, name }) => (
        <Button
          key={text}
          title="Remove this filter"
          aria-label={`Remove ${name}`}
          onClick={() => choose(chosen.filter((one) => one !== text))}
        >
          {name} ×
        </Button>
      ))}
      {isOpen ? (
        <span class="joined">
          <input
            aria-label="Label"
            placeholder="label"
            list={`${id}l`}
            value={wanted.label}
            onInput={(event) => setWanted({ label: event.currentTarget.value })}
            ref={(input) => void (wanted.label === '' && wanted.value === '' && input?.focus())}
          />
          <Choice
            aria-label="Comparison"
            value={wanted.operator}
            choose={(operator) => setWanted({ operator: operator as Filter['operator'] })}
            options={operators}
          />
          <input
            aria-label="Value"
            placeholder="value"
            list={`${id}v`}
            value={wanted.value}
            onInput={(event) => setWanted({ value: event.currentTarget.value })}
          />
          <button type="submit">Add</button>
        </span>
      ) : (
        <Button onClick={() => setOpen(true)} aria-label={`Add a filter to ${label}`}>
          + filter
        </Button>
      )}
      <datalist id={`${id}l`}>
        {[...new Set([...first, ...labels])].map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <datalist id={`${id}v`}>
        {values.map((value) => (
          <option key={value} value={value} />
        ))}
      </datalist>
    </form>
  )
}
