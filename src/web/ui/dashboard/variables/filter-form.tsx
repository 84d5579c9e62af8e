// The form that adds a matcher to all queries of a dashboard.
import { useEffect, useId, useRef } from 'preact/hooks'
import type { VariableData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { operators, matchersOf, printFilter, withMatchers, type Filter } from './filters.ts'
import styles from './dashboard-values.module.css'
import { Button } from '../../design/button.tsx'
import { Choice } from '../../design/choices.tsx'
import { useApi } from '../../server/load.ts'
import { useForm } from '../../browser/drafts.ts'

const offeredMax = 500

/** Suggestions for label names, or for the values of a label. The variable's `fixed` filters narrow them. */
function useSuggestions(
  path: string,
  { isWanted }: Readonly<{ isWanted: boolean }>,
  { fixed = [] }: VariableData,
): readonly string[] {
  return (
    useApi<readonly string[]>(path, {
      parameters: {
        limit: String(offeredMax),
        ...(fixed.length > 0 && { 'match[]': withMatchers('{__name__!=""}', matchersOf(fixed)) }),
      },
      isEnabled: isWanted,
    }).answer?.data ?? []
  )
}

export function FilterForm({ variable, add }: Readonly<{ variable: VariableData; add: (filter: string) => void }>) {
  const id = useId()
  const [wanted, setWanted, discard] = useForm<Filter>(`filter ${variable.name}`, {
    label: '',
    operator: '=',
    value: '',
  })

  const labels = useSuggestions('api/v1/labels', { isWanted: true }, variable)
  const values = useSuggestions(
    `api/v1/label/${encodeURIComponent(wanted.label)}/values`,
    { isWanted: labels.includes(wanted.label) },
    variable,
  )
  const preferredLabels = variable.options.map(({ value }) => value)

  const labelField = useRef<HTMLInputElement>(null)
  useEffect(() => labelField.current?.focus({ preventScroll: true }), [])

  const submit = (event: Event): void => {
    event.preventDefault()
    if (wanted.label.trim() === '') return
    discard()
    add(printFilter({ ...wanted, label: wanted.label.trim() }))
  }
  return (
    <form class={styles.filter} onSubmit={submit}>
      <input
        ref={labelField}
        aria-label="Label"
        placeholder="Label"
        list={`${id}l`}
        value={wanted.label}
        onInput={(event) => setWanted({ label: event.currentTarget.value })}
      />
      <Choice
        aria-label="Comparison"
        value={wanted.operator}
        choose={(operator) => setWanted({ operator: operator as Filter['operator'] })}
        options={operators}
      />
      <input
        aria-label="Value"
        placeholder="Value"
        list={`${id}v`}
        value={wanted.value}
        onInput={(event) => setWanted({ value: event.currentTarget.value })}
      />
      <Button type="submit" kind="primary">
        Add
      </Button>
      <datalist id={`${id}l`}>
        {[...new Set([...preferredLabels, ...labels])].map((name) => (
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
