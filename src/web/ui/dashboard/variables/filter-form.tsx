// The form that adds a matcher to all queries of a dashboard.
import { useEffect, useId, useRef } from 'preact/hooks'
import type { VariableData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { withMatchers } from './filtered-expressions.ts'
import { operators, matchersOf, printFilter, type Filter } from './filters.ts'
import styles from './dashboard-values.module.css'
import { Button } from '../../design/button.tsx'
import { Choice } from '../../design/choices.tsx'
import { useApi } from '../../server/load.ts'
import { useForm } from '../../browser/drafts.ts'

const suggestionsMax = 500
const allSeries = '{__name__!=""}'

/** Suggestions for label names, or for the values of a label. The variable's `fixed` filters narrow them. */
function useSuggestions(
  path: string,
  { isWanted }: Readonly<{ isWanted: boolean }>,
  { fixed = [] }: VariableData,
): readonly string[] {
  const parameters = {
    limit: String(suggestionsMax),
    ...(fixed.length > 0 && { 'match[]': withMatchers(allSeries, matchersOf(fixed)) }),
  }
  const { answer } = useApi<readonly string[]>(path, { parameters, isEnabled: isWanted })
  return answer?.data ?? []
}

export function FilterForm({ variable, add }: Readonly<{ variable: VariableData; add: (filter: string) => void }>) {
  const id = useId()
  const labelListId = `${id}l`
  const valueListId = `${id}v`
  const [filter, changeFilter, discard] = useForm<Filter>(`filter ${variable.name}`, {
    label: '',
    operator: '=',
    value: '',
  })

  const labels = useSuggestions('api/v1/labels', { isWanted: true }, variable)
  const values = useSuggestions(
    `api/v1/label/${encodeURIComponent(filter.label)}/values`,
    { isWanted: labels.includes(filter.label) },
    variable,
  )
  const preferredLabels = variable.options.map(({ value }) => value)

  const labelField = useRef<HTMLInputElement>(null)
  useEffect(() => labelField.current?.focus({ preventScroll: true }), [])

  const submit = (event: Event): void => {
    event.preventDefault()
    if (filter.label.trim() === '') return
    discard()
    add(printFilter({ ...filter, label: filter.label.trim() }))
  }
  return (
    <form class={styles.filter} onSubmit={submit}>
      <input
        ref={labelField}
        aria-label="Label"
        placeholder="Label"
        list={labelListId}
        value={filter.label}
        onInput={(event) => changeFilter({ label: event.currentTarget.value })}
      />
      <Choice
        aria-label="Comparison"
        value={filter.operator}
        choose={(operator) => changeFilter({ operator: operator as Filter['operator'] })}
        options={operators}
      />
      <input
        aria-label="Value"
        placeholder="Value"
        list={valueListId}
        value={filter.value}
        onInput={(event) => changeFilter({ value: event.currentTarget.value })}
      />
      <Button type="submit" kind="primary">
        Add
      </Button>
      <datalist id={labelListId}>
        {[...new Set([...preferredLabels, ...labels])].map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <datalist id={valueListId}>
        {values.map((value) => (
          <option key={value} value={value} />
        ))}
      </datalist>
    </form>
  )
}
